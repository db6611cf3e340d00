// The planner's rule for shards with too many voters. It copies nothing, so all shrink at once.
//
// Thread-safety: functions without state. REQUIRES: the draft has rows.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_ROW_SHRINK_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_ROW_SHRINK_H_

#include "server/cluster/placement/placement_draft.h"

namespace holdfast {

// Keeps the voters that give the best spread over the zones and the most even counts. While a
// member is down, it removes only nodes that are leaving, lost, or both drained and down.
void ShrinkRows(PlacementDraft* draft);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_ROW_SHRINK_H_
