// Decides which nodes are members of the groups that this node leads: brings each group to the
// table of members, and reports members that have left all groups.
//
// reconciler.h has the rules. This class adds when and how often a group may change.
//
// Thread-safety: loop-bound with the shards. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_RECONCILER_H_
#define HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_RECONCILER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/types.h"
#include "replication/node/group.h"
#include "replication/raft/core.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/members/replicas_in_use.h"

namespace holdfast {

class MemberReconciler {
 public:
  // The table says that the member is leaving, and no group has it any more.
  using OnLeft = std::function<void(const ClusterMember& member)>;

  // `loop`: index among the node's loops. `in_use`: of the node. `on_left` may be empty.
  MemberReconciler(size_t loop, ReplicasInUse* in_use, OnLeft on_left)
      : loop_(loop), in_use_(in_use), on_left_(std::move(on_left)) {}

  // Takes the next step towards the table. False: there is none to take. `status`: of `group`,
  // which leads. `up`: the nodes that are connected, this one among them.
  bool Reconcile(ShardId shard, Group* group, const raft::Status& status,
                 const MembersView& members, const std::set<NodeId>& up, int64_t now_micros);

  // Reports leaving members that are in no group any more, again and again until the table has
  // dropped them. `groups`: all of the loop.
  void ReportLeft(const std::map<ShardId, const Group*>& groups, const MembersView& members,
                  int64_t now_micros);

 private:
  const size_t loop_;
  ReplicasInUse* const in_use_;
  const OnLeft on_left_;
  std::map<ShardId, int64_t> changed_at_;  // when a change was proposed last
  std::map<ShardId, int64_t> handed_over_at_;
  int64_t reported_at_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_RECONCILER_H_
