#include "server/cluster/status/replica_progress.h"

#include <algorithm>
#include <vector>

#include "server/cluster/members/leader_balancer.h"

namespace holdfast {
namespace {

std::vector<ReplicaId> ReplicasBehind(const raft::Status& status, Group* group) {
  std::vector<ReplicaId> behind;
  if (!group->leading()) return behind;
  const std::vector<ReplicaId> caught_up =
      CaughtUpReplicas(status, group->standbys()->CommittedASecondAgo());
  for (const auto& [replica, progress] : status.progress) {
    if (std::ranges::count(caught_up, replica) == 0) behind.push_back(replica);
  }
  return behind;
}

}  // namespace

std::optional<ReplicaProgress> ProgressOf(ShardId id, Group* group, const Shard& shard) {
  const std::optional<raft::Status> status = group->GetStatus();
  if (!status.has_value() || group->is_vacant()) return std::nullopt;
  const std::vector<ReplicaId>& voters = status->configuration.voters;
  const AppliedRow& applied = shard.applied();
  return ReplicaProgress{
      .shard = id,
      .leading = group->leading(),
      .votes = std::find(voters.begin(), voters.end(), status->id) != voters.end(),
      .term = status->hard_state.term,
      .applied = applied.index,
      .commit = status->hard_state.commit,
      .last = group->last_index(),
      .level = shard.machine().level(),
      .state_hash = applied.state_hash,
      .mark = shard.applier().mark(),
      .standbys = group->standbys()->Progress(),
      .behind = ReplicasBehind(*status, group)};
}

}  // namespace holdfast
