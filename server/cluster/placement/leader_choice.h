// The planner's rule for the preferred leaders.
//
// Thread-safety: functions without state. REQUIRES: the draft has rows.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_LEADER_CHOICE_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_LEADER_CHOICE_H_

#include "server/cluster/placement/placement_draft.h"

namespace holdfast {

// Replaces the preferred leaders that are lost, draining or full. While all members are up, it also
// evens out the leaders with as few changes as it can.
void ChooseLeaders(PlacementDraft* draft);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_LEADER_CHOICE_H_
