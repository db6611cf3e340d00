// This node's replica of one shard, as placement steers and observes it.
//
// Thread-safety: loop-bound with its shard. Ownership: ShardParts outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_LOCAL_REPLICA_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_LOCAL_REPLICA_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/leader_finder.h"

namespace holdfast {

struct PlacedShardParts {
  Executor* loop = nullptr;
  Group* group = nullptr;
  LeaderClient* leader_client = nullptr;
  LeaderFinder* finder = nullptr;
};

// Whether the two agree in all that opens or closes a row: the leader, terms and configuration.
bool HaveSameShape(const ReplicaFacts& a, const ReplicaFacts& b);

class LocalReplica {
 public:
  // Who this node is among the members.
  struct Standing {
    NodeId self = {};
    ReplicaId replica = {};
    std::vector<NodeId> learners = {};
    bool was_learner = false;

    bool operator==(const Standing&) const = default;
  };

  LocalReplica(ShardId shard, const PlacedShardParts& parts) : shard_(shard), parts_(parts) {}

  ShardId shard() const { return shard_; }
  bool is_vacant() const { return parts_.group->is_vacant(); }
  // Whether the role says that the replica is complete.
  bool has_copy() const { return parts_.leader_client->role().has_copy; }

  // Sets the role and the welcome, and returns true if it has begun a drop. It drops nothing before
  // the state is restored. `row` is nullptr in a cluster that is not placed.
  bool Follow(const PlacementRow* row, const Standing& standing);

  // Without the amounts. nullopt: it is vacant, or does not run.
  std::optional<ReplicaFacts> Describe(const MembersView& members) const;
  // Sets `bytes` and `commands_per_second`.
  void AddAmounts(ReplicaFacts* facts);
  // The term in which Raft has it as the leader, also during a transfer. 0: it does not lead.
  Term LedTerm() const;

 private:
  const ShardId shard_;
  const PlacedShardParts parts_;

  uint64_t bytes_ = 0;
  int64_t next_sum_micros_ = 0;
  uint64_t commands_per_second_ = 0;
  uint64_t commands_ = 0;
  std::optional<int64_t> counted_at_micros_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_LOCAL_REPLICA_H_
