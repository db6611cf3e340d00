#include "server/cluster/members/leader_balancer.h"

#include <cstddef>

#include "base/mutant.h"

namespace holdfast {

std::vector<ReplicaId> CaughtUpReplicas(const raft::Status& status,
                                        std::optional<LogIndex> recent) {
  LogIndex last;
  for (const auto& [replica, progress] : status.progress) last = std::max(last, progress.match);
  std::vector<ReplicaId> replicas;
  for (const auto& [replica, progress] : status.progress) {
    if (replica == status.id || IsCaughtUp(progress, last, recent)) {
      replicas.push_back(replica);
    }
  }
  return replicas;
}

ReplicaId PreferredLeader(ShardId shard, std::vector<Candidate> candidates) {
  if (MutantIs(Mutant::kBalanceByOwnView))
    std::erase_if(candidates, [](const Candidate& one) { return !one.up; });
  if (candidates.empty()) return ReplicaId();
  std::ranges::sort(candidates, {}, &Candidate::node);
  const size_t nodes = candidates.size();
  const auto at = [&candidates](size_t place) {
    return candidates.begin() + static_cast<ptrdiff_t>(place);
  };
  std::rotate(at(0), at(shard.value() % nodes), candidates.end());
  // The shards of one node have different deputies.
  if (nodes > 2) std::rotate(at(1), at(1 + shard.value() / nodes % (nodes - 1)), candidates.end());
  auto preferred =
      std::ranges::find_if(candidates, [](const Candidate& one) { return one.up && !one.full; });
  if (preferred == candidates.end()) preferred = std::ranges::find_if(candidates, &Candidate::up);
  return preferred != candidates.end() && preferred->caught_up ? preferred->replica : ReplicaId();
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
