// The planner's rules for moves that have begun.
//
// Thread-safety: functions without state. REQUIRES: the draft has rows.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_OPEN_ROWS_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_OPEN_ROWS_H_

#include <string>

#include "base/types.h"
#include "server/cluster/placement/placement_draft.h"

namespace holdfast {

// Gives a row the later generation that a replica reports after a forced recovery.
void AdoptRecoveries(PlacementDraft* draft);

// Closes the rows whose groups have arrived, cancels the moves that cannot arrive, and gives the
// others their slots.
void FollowOpenRows(PlacementDraft* draft);

// What an open row waits for.
std::string DescribeOpenRow(const PlacementDraft& draft, ShardId shard);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_OPEN_ROWS_H_
