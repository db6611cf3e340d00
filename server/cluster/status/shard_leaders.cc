#include "server/cluster/status/shard_leaders.h"

#include <algorithm>

namespace holdfast {

void ShardLeaders::Add(uint64_t node, const v1::NodeStatus& status) {
  for (const v1::ReplicaStatus& replica : status.replicas()) {
    if (!replica.leading() || replica.term() < Of(replica.shard()).replica.term()) continue;
    leaders_[replica.shard()] = {.node = node, .replica = replica};
  }
}

const ShardLeaders::Leader& ShardLeaders::Of(uint32_t shard) const {
  const auto found = leaders_.find(shard);
  return found == leaders_.end() ? none_ : found->second;
}

uint64_t ShardLeaders::LagOf(const v1::ReplicaStatus& replica) const {
  const uint64_t commit = Of(replica.shard()).replica.commit_index();
  return commit - std::min(commit, replica.applied_index());
}

bool ShardLeaders::IsBehind(uint64_t node, const v1::ReplicaStatus& replica) const {
  // After an election or a restart, the leader briefly does not know that a replica lacks nothing.
  return LagOf(replica) > 0 &&
         std::ranges::count(Of(replica.shard()).replica.nodes_behind(), node) > 0;
}

}  // namespace holdfast
