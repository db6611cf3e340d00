// What the placement table means for one replica of this node.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_REPLICA_ROLE_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_REPLICA_ROLE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/routing/shard_role.h"

namespace holdfast {

struct ReplicaCase {
  NodeId self = {};
  const PlacementRow& row;
  const std::vector<NodeId>& learners;  // the members that keep every shard
  // The node was a learner until a moment ago, so the leader may still count on its replica.
  bool was_learner = false;
  // Of its last applied entry. nullopt: it has applied nothing.
  std::optional<uint32_t> generation = std::nullopt;
  bool is_in_group = false;  // by its applied configuration
};

struct ReplicaRole {
  ShardRole role = {};
  bool is_welcome = true;
  bool drops = false;
};

// For a placed cluster.
ReplicaRole RoleOfReplica(const ReplicaCase& now);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_REPLICA_ROLE_H_
