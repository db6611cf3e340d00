#include "server/cluster/placement/open_rows.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

// A planner that has just started has not heard from any node, so a shorter silence means nothing.
constexpr int64_t kSurelyDownMicros = 5'000'000;

// The node's report, if it was made under this row and can tell about its move.
const ReplicaFacts* ReportUnderRow(const DraftNode& node, ShardId shard, const PlacementRow& row) {
  const ReplicaFacts* const report = node.Replica(shard);
  if (report == nullptr || node.facts->replicas_version < row.version) return nullptr;
  if (report->applied < row.closed_at) return nullptr;
  return GenerationOf(report->applied_term) == row.generation ? report : nullptr;
}

// The leader's report under the row, unless its configuration is changing.
const ReplicaFacts* SteadyLeaderReport(const PlacementDraft& draft, ShardId shard) {
  if (draft.shard(shard).report == nullptr) return nullptr;
  const ReplicaFacts* const report =
      ReportUnderRow(draft.nodes()[draft.shard(shard).leader], shard, draft.row(shard));
  return report == nullptr || report->is_changing || report->is_joint ? nullptr : report;
}

bool GroupHasArrived(const PlacementDraft& draft, ShardId shard, const ReplicaFacts& leader) {
  const PlacementRow& row = draft.row(shard);
  if (MutantIs(Mutant::kRowClosesEarly) && !row.incoming.empty() &&
      std::ranges::includes(leader.learners, row.incoming)) {
    return true;
  }
  const DraftNodes& nodes = draft.nodes();
  const auto is_learner = [&](NodeId id) { return nodes.Has(id) && nodes[id].is_learner; };
  const auto confirms = [&](NodeId id) {
    const ReplicaFacts* const report = ReportUnderRow(nodes[id], shard, row);
    return report != nullptr && report->term <= leader.term && !report->is_joint &&
           report->voters == row.voters && std::ranges::all_of(report->learners, is_learner);
  };
  const NodeId leads = draft.shard(shard).leader;
  return row.HasVoter(leads) && confirms(leads) &&
         2 * static_cast<size_t>(std::ranges::count_if(row.voters, confirms)) > row.voters.size();
}

bool IsGoneForMove(const DraftNode& node) {
  return !node.is_up && (node.is_lost || node.for_micros >= kCancelAfterMicros);
}

// Takes the row back to the voters that the group has, if the move cannot end. The row can then
// close, which lets a repair begin.
void CancelIfHopeless(PlacementDraft* draft, ShardId shard, const ReplicaFacts& leader) {
  const PlacementRow& row = draft->row(shard);
  const DraftNodes& nodes = draft->nodes();
  std::vector<NodeId> voters;
  size_t alive = 0;
  const bool needs_repair =
      std::ranges::any_of(row.voters, [&](NodeId id) { return nodes[id].is_lost; });
  for (const NodeId id : row.voters) {
    const DraftNode& node = nodes[id];
    if (!IsGoneForMove(node)) ++alive;
    // A target that keeps restarting is never down for a minute, and must not delay a repair.
    const bool is_unwanted = HasNode(row.incoming, id) &&
                             (node.drains || node.disk.is_full() || (needs_repair && !node.is_up));
    const bool can_join = node.is_voter && !IsGoneForMove(node) && !is_unwanted;
    if (can_join || HasNode(leader.voters, id)) voters.push_back(id);
  }
  if (voters == row.voters && 2 * alive > voters.size()) return;
  std::vector<NodeId> present = leader.voters;
  std::erase_if(present, [&](NodeId id) { return !nodes.Has(id); });
  voters = NodesWith(voters, present);
  // A source with a new disk is not among the group's voters, but can take its place again.
  for (const NodeId id : row.outgoing) {
    const DraftNode& node = nodes[id];
    if (voters.size() < leader.voters.size() && node.is_up && node.keeps() &&
        !node.disk.is_full()) {
      voters = NodesWith(voters, {id});
    }
  }
  const auto up = std::ranges::count_if(voters, [&](NodeId id) { return nodes[id].is_up; });
  if (voters != row.voters && 2 * up > std::ssize(voters)) {
    draft->SetVoters(shard, std::move(voters), MoveCause::kCancel);
  }
}

// Whether too few replicas are left for an election.
bool LacksQuorumToMove(const PlacementDraft& draft, ShardId shard) {
  const PlacementRow& row = draft.row(shard);
  const auto is_missing = [&](NodeId id) {
    const DraftNode& node = draft.nodes()[id];
    if (!node.is_up) return node.for_micros >= kSurelyDownMicros;
    return node.facts->replicas_version >= row.version && node.Replica(shard) == nullptr;
  };
  const auto lacks = [&](const std::vector<NodeId>& ids) {
    return 2 * static_cast<size_t>(std::ranges::count_if(ids, is_missing)) >= ids.size();
  };
  const auto is_joint = [&](NodeId id) {
    const ReplicaFacts* const report = draft.nodes()[id].Replica(shard);
    return report != nullptr && report->is_joint;
  };
  const std::vector<NodeId> former = row.FormerVoters();
  return lacks(former) || (lacks(row.voters) && (std::ranges::any_of(former, is_joint) ||
                                                 std::ranges::any_of(row.incoming, is_missing)));
}

void TakeMoveSlots(PlacementDraft* draft, ShardId shard) {
  const PlacementRow& row = draft->row(shard);
  const DraftShard& state = draft->shard(shard);
  DraftNodes& nodes = draft->nodes();
  if (state.report == nullptr && LacksQuorumToMove(*draft, shard)) return;
  for (const NodeId id : row.outgoing) nodes[id].leaving_bytes += state.bytes;
  const bool runs = state.report != nullptr && !state.report->is_stalled;
  for (const NodeId id : row.incoming) {
    const bool votes = state.report != nullptr && HasNode(state.report->voters, id);
    if (row.cause == MoveCause::kCancel && (votes || state.report == nullptr)) continue;
    DraftNode& target = nodes[id];
    ++(runs ? target.running : target.halted).receives;
    if (state.report == nullptr) continue;
    DraftNode& sender = nodes[state.leader];
    ++(runs ? sender.running : sender.halted).sends;
    if (runs) draft->notes().has_running_moves = true;
  }
}

std::string DescribeCopy(const DraftNode& target, ShardId shard, const PlacementRow& row,
                         const DraftShard& state) {
  const std::string name = NodeInWords(target.id);
  if (!target.is_up) {
    const int64_t left = kCancelAfterMicros - std::min(target.for_micros, kCancelAfterMicros - 1);
    return absl::StrCat(name, " is down; unless it returns, the move is cancelled in ",
                        MicrosInWords(left));
  }
  if (target.facts->placement_version < row.version) {
    return absl::StrCat(name, " has not stored the new placement yet");
  }
  if (state.report->is_stalled) {
    return absl::StrCat(
        "the copy to ", name, " is stalled: the shard's log grows faster than ",
        "the node takes it in. Raise --snapshot-bytes-per-second, or lower the load");
  }
  if (HasNode(state.report->caught_up, target.id) && target.Replica(shard) != nullptr) {
    return absl::StrCat(name, " has caught up, and is about to become a voter");
  }
  return absl::StrCat(name, " is copying the shard from ", NodeInWords(state.leader));
}

}  // namespace

void AdoptRecoveries(PlacementDraft* draft) {
  const auto rank = [](const ReplicaFacts& report) {
    return std::tuple(GenerationOf(report.applied_term), report.applied);
  };
  std::map<ShardId, const ReplicaFacts*> best;
  std::vector<PlacementRow>& rows = draft->table().rows;
  for (const DraftNode& node : draft->nodes().all()) {
    if (!node.is_up) continue;
    for (const ReplicaFacts& report : node.facts->replicas) {
      if (report.shard.value() >= rows.size()) continue;
      if (GenerationOf(report.applied_term) <= rows[report.shard.value()].generation) continue;
      const ReplicaFacts*& kept = best[report.shard];
      if (kept == nullptr || rank(report) > rank(*kept)) kept = &report;
    }
  }
  for (const auto& [shard, recovered] : best) {
    PlacementRow& row = rows[shard.value()];
    row.generation = GenerationOf(recovered->applied_term);
    row.closed_at = LogIndex();
    // A group of several voters was recovered before its row was made.
    const std::vector<NodeId>& voters = recovered->voters;
    if (voters.size() != 1 || !draft->nodes().Has(voters.front())) continue;
    draft->SetVoters(shard, voters, MoveCause::kRepair);
    row.incoming.clear();
  }
}

void FollowOpenRows(PlacementDraft* draft) {
  for (const ShardId shard : draft->AllShards()) {
    if (!draft->row(shard).is_open()) continue;
    const ReplicaFacts* const leader = SteadyLeaderReport(*draft, shard);
    if (leader != nullptr && GroupHasArrived(*draft, shard, *leader)) {
      draft->Close(shard, leader->applied);
      continue;
    }
    if (leader != nullptr) CancelIfHopeless(draft, shard, *leader);
    TakeMoveSlots(draft, shard);
  }
}

std::string DescribeOpenRow(const PlacementDraft& draft, ShardId shard) {
  const PlacementRow& row = draft.row(shard);
  const DraftShard& state = draft.shard(shard);
  if (state.report == nullptr) return "the shard has no leader; the move goes on when it has one";
  const DraftNode& leader = draft.nodes()[state.leader];
  if (leader.facts->placement_version < row.version) {
    return absl::StrCat("its leader, ", NodeInWords(leader.id),
                        ", has not stored the new placement yet");
  }
  if (state.report->is_joint || state.report->is_changing) {
    return "the shard is changing its members";
  }
  const std::vector<NodeId> missing = NodesWithout(row.voters, state.report->voters);
  if (!missing.empty()) return DescribeCopy(draft.nodes()[missing.front()], shard, row, state);
  if (!draft.CanWork(shard, row.voters)) return draft.WhyUnworkable(shard);
  if (!row.HasVoter(leader.id)) {
    return absl::StrCat(NodeInWords(leader.id), " is handing over its leadership");
  }
  if (state.report->voters != row.voters) return "its leader is removing the former voters";
  return "a majority of its voters has yet to confirm the change";
}

}  // namespace holdfast
