#include "server/cluster/shard_mover.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace holdfast {
namespace {

// A shard accepts nothing during a hand-over, so one that has failed is not repeated at once.
constexpr int64_t kSameStepApartMicros = 1'000'000;

}  // namespace

void ShardMover::Observe(const PlacementTable& table, const ClusterFacts& facts) {
  versions_.clear();
  is_outdated_ = false;
  for (const auto& [node, heard] : facts) {
    if (!heard.is_up || !heard.was_heard) continue;
    is_outdated_ |= heard.placement_version > table.version;
    if (table.is_placed()) versions_.emplace_hint(versions_.end(), node, heard.placement_version);
  }
  if (table.is_placed()) versions_[self_] = table.version;
}

bool ShardMover::Move(ShardId shard, Group* group, const raft::Status& status,
                      const PlacementRow& row, const MembersView& members, int64_t now_micros) {
  const std::optional<LogIndex> settled_at = group->settled_at();
  if (!settled_at.has_value()) return true;
  const MoveStep step = NextMoveStep({.status = status,
                                      .row = row,
                                      .members = members,
                                      .versions = versions_,
                                      .changed_at = *settled_at,
                                      .recent = group->standbys()->CommittedASecondAgo()});
  if (!step.change.has_value() && step.hand_over_to == ReplicaId()) {
    // Another leader would have to begin the copy again.
    return !step.is_settled && row.is_open();
  }
  Tried& tried = tried_[shard];
  if (tried.step == step && now_micros - tried.at_micros < kSameStepApartMicros) return true;
  tried = {.step = step, .at_micros = now_micros};
  if (step.change.has_value()) {
    group->ProposeConfigChange(*step.change);
  } else {
    group->TransferLeadership(step.hand_over_to);
  }
  return true;
}

std::vector<ClusterMember> EmptiedMembers(const PlacementTable& table, const MembersView& members) {
  std::vector<ClusterMember> emptied;
  for (const auto& [node, member] : members.members) {
    // The first rows do not name a member that was already leaving.
    const auto may_keep = [id = node](const PlacementRow& row) {
      return row.Names(id) || row.cause == MoveCause::kResize;
    };
    if (member.state == MemberState::kLeaving && std::ranges::none_of(table.rows, may_keep)) {
      emptied.push_back(member);
    }
  }
  return emptied;
}

}  // namespace holdfast
