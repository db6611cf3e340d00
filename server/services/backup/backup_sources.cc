#include "server/services/backup/backup_sources.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace holdfast {
namespace {

// Lower is better. nullopt: the member has no copy.
std::optional<int> RankAsBackupSource(const BackupSourceCase& shard, const ClusterMember& member) {
  const bool is_voter = shard.row.HasVoter(member.node) &&
                        !std::ranges::binary_search(shard.row.incoming, member.node);
  const bool is_learner = member.state == MemberState::kLearner;
  if (member.node == shard.self && (is_voter || is_learner)) return 0;
  if (member.node == shard.leader) return 1;
  if (is_voter) return 2;
  if (is_learner) return 3;
  return shard.row.Names(member.node) ? std::optional(4) : std::nullopt;
}

}  // namespace

std::vector<NodeId> BackupSourcesOf(const BackupSourceCase& shard) {
  std::set<std::tuple<bool, int, NodeId>> ranked;
  for (const auto& [node, member] : shard.members.members) {
    const std::optional<int> rank = RankAsBackupSource(shard, member);
    if (rank.has_value()) ranked.emplace(!shard.up.contains(node), *rank, node);
  }
  std::vector<NodeId> sources;
  sources.reserve(ranked.size());
  for (const auto& [is_down, rank, node] : ranked) sources.push_back(node);
  return sources;
}

}  // namespace holdfast
