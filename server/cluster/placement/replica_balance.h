// The planner's rule that evens out the number of replicas on the nodes.
//
// A replica moves to a node with at least two fewer, so every move brings the end nearer. It comes
// from the fullest node that can give one, so hardly any replica moves twice.
//
// Thread-safety: functions without state. REQUIRES: the draft has rows.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_REPLICA_BALANCE_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_REPLICA_BALANCE_H_

#include "server/cluster/placement/placement_draft.h"

namespace holdfast {

void BalanceReplicas(PlacementDraft* draft);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_REPLICA_BALANCE_H_
