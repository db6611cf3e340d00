// The planner's priorities 1 to 4, and the pins.
//
// Thread-safety: functions without state. REQUIRES: the draft has rows.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_NEEDED_MOVES_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_NEEDED_MOVES_H_

#include "base/types.h"
#include "server/cluster/placement/placement_draft.h"

namespace holdfast {

// Begins, in this order: repairs, drains, growth, and moves for pins, zones and disks.
void BeginNeededMoves(PlacementDraft* draft);

// Whether the shard has as many voters as it can get now, and all are up and may stay. Only such a
// shard moves for a pin, the zones, a disk or balance.
bool IsShardWhole(const PlacementDraft& draft, ShardId shard);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_NEEDED_MOVES_H_
