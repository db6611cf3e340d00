// Brings each group that this node leads to its placement row. move_step.h has the rules; this
// class adds how often a step is tried.
//
// Thread-safety: loop-bound with the shards.

#ifndef HOLDFAST_SERVER_CLUSTER_SHARD_MOVER_H_
#define HOLDFAST_SERVER_CLUSTER_SHARD_MOVER_H_

#include <cstdint>
#include <map>
#include <vector>

#include "base/types.h"
#include "replication/node/group.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/cluster/placement/move_step.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

class ShardMover {
 public:
  explicit ShardMover(NodeId self) : self_(self) {}

  // Call it before each round over the shards.
  void Observe(const PlacementTable& table, const ClusterFacts& facts);
  // Another node follows a later table, so this one must change no group.
  bool is_outdated() const { return is_outdated_; }
  // Takes the next step. True while the leadership should stay here. `status`: of `group`, which
  // leads.
  bool Move(ShardId shard, Group* group, const raft::Status& status, const PlacementRow& row,
            const MembersView& members, int64_t now_micros);

 private:
  struct Tried {
    MoveStep step = {};
    int64_t at_micros = 0;
  };

  const NodeId self_;
  std::map<NodeId, uint64_t> versions_;
  bool is_outdated_ = false;
  std::map<ShardId, Tried> tried_;
};

// The leaving members that keep no shard any more.
std::vector<ClusterMember> EmptiedMembers(const PlacementTable& table, const MembersView& members);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_SHARD_MOVER_H_
