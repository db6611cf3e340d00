// How the leader of a shard brings its group to its placement row, one step at a time:
//
//   add the newcomers as learners ─▶ they catch up ─▶ hand over, if the leader is to go
//                                                  ─▶ swap the voters in one joint change
//
// Each step follows from the row and the group as they are, so any leader can resume a move. A node
// is added only once it follows the row, or it might drop the replica by an older one. Members that
// are learners stay in every group.
//
// If no voter that stays can take over, the leader enters the joint configuration and hands over to
// a new voter, which then leaves it by a change without steps.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_MOVE_STEP_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_MOVE_STEP_H_

#include <cstdint>
#include <map>
#include <optional>

#include "base/types.h"
#include "replication/raft/core.h"
#include "replication/raft/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

struct MoveStep {
  std::optional<raft::ConfigChange> change = std::nullopt;  // to be proposed
  ReplicaId hand_over_to = {};                              // else, if not 0: who is to lead
  bool is_settled = false;                                  // the group is as its row says

  bool operator==(const MoveStep&) const = default;
};

struct MoveCase {
  const raft::Status& status;  // of the leader
  const PlacementRow& row;
  const MembersView& members;
  // The placement version of each node that is connected and has pinged lately, this one included.
  // This node's version is no later than the table of `row`.
  const std::map<NodeId, uint64_t>& versions;
  // The leader has applied this entry, and it is no earlier than the last change of its
  // configuration. A learner must have it before it votes.
  LogIndex changed_at = {};
  std::optional<LogIndex> recent = std::nullopt;  // as in IsCaughtUp (members/leader_balancer.h)
};
MoveStep NextMoveStep(const MoveCase& now);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_MOVE_STEP_H_
