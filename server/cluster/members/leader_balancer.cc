#include "server/cluster/members/leader_balancer.h"

#include <cstddef>

namespace holdfast {

ReplicaId PreferredLeader(ShardId shard, std::vector<Candidate> candidates) {
  std::erase_if(candidates, [](const Candidate& candidate) { return !candidate.up; });
  if (candidates.empty()) return ReplicaId();
  std::sort(candidates.begin(), candidates.end(),
            [](const Candidate& a, const Candidate& b) { return a.node < b.node; });
  const size_t nodes = candidates.size();
  Candidate preferred = candidates[shard.value() % nodes];
  // Only the full node's shards move. A node that does not know of the full disk yet agrees about
  // all the others.
  if (preferred.full) {
    std::erase_if(candidates, [](const Candidate& candidate) { return candidate.full; });
    if (!candidates.empty()) preferred = candidates[shard.value() / nodes % candidates.size()];
  }
  return preferred.caught_up ? preferred.replica : ReplicaId();
}

ReplicaId Successor(ReplicaId self, const std::vector<Candidate>& candidates) {
  const auto better = [](const Candidate& a, const Candidate& b) {
    if (a.full != b.full) return b.full;
    return a.caught_up != b.caught_up ? a.caught_up : a.match > b.match;
  };
  const Candidate* best = nullptr;
  for (const Candidate& candidate : candidates) {
    if (!candidate.up || candidate.replica == self) continue;
    if (best == nullptr || better(candidate, *best)) best = &candidate;
  }
  return best == nullptr ? ReplicaId() : best->replica;
}

ReplicaId LeaderWithRoom(ShardId shard, std::vector<Candidate> candidates) {
  const ReplicaId preferred = PreferredLeader(shard, candidates);
  std::erase_if(candidates,
                [](const Candidate& candidate) { return candidate.full || !candidate.caught_up; });
  for (const Candidate& candidate : candidates) {
    if (candidate.replica == preferred) return preferred;
  }
  return Successor(ReplicaId(), candidates);
}

}  // namespace holdfast
