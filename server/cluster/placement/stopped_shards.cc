#include "server/cluster/placement/stopped_shards.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

// Unlike DraftNode::is_up, this includes a node with a sick disk, which may still vote.
bool MayStillVote(const DraftNode& node) {
  return node.has_disk && node.facts != nullptr && node.facts->is_up;
}

// nullopt: the voters have a majority.
std::optional<StoppedShard> JudgeMajority(const DraftNodes& nodes, ShardId shard,
                                          const std::vector<NodeId>& voters) {
  StoppedShard stopped = {.shard = shard, .voters = voters, .needed = voters.size() / 2 + 1};
  for (const NodeId id : voters) {
    if (!nodes.Has(id) || !nodes[id].has_disk) continue;
    if (!MayStillVote(nodes[id])) {
      stopped.awaited.push_back(id);
    } else if (--stopped.needed == 0) {
      return std::nullopt;
    }
  }
  for (const DraftNode& node : nodes.all()) {
    if (node.Replica(shard) != nullptr) stopped.copies.push_back(node.id);
  }
  return stopped;
}

std::optional<StoppedShard> JudgeStop(const PlacementDraft& draft, ShardId shard) {
  const DraftNodes& nodes = draft.nodes();
  const ReplicaFacts* const leader = draft.shard(shard).report;
  // The leader may reach voters that this node does not.
  if (leader != nullptr &&
      2 * NodesWithout(leader->voters, leader->caught_up).size() < leader->voters.size()) {
    return std::nullopt;
  }
  if (leader != nullptr || !draft.table().is_placed()) {
    return JudgeMajority(nodes, shard, PresentVotersOf(draft, shard));
  }
  // During a move, the former voters count until the swap ends, and the new ones once it begins.
  const PlacementRow& row = draft.row(shard);
  bool is_joint = false;
  bool has_swapped = false;
  for (const NodeId id : NodesWith(row.voters, row.outgoing)) {
    const ReplicaFacts* const report = nodes[id].Replica(shard);
    if (report == nullptr) continue;
    is_joint = is_joint || report->is_joint;
    has_swapped = has_swapped || (!report->is_joint && report->voters == row.voters);
  }
  if (has_swapped) return JudgeMajority(nodes, shard, row.voters);
  std::optional<StoppedShard> former = JudgeMajority(nodes, shard, row.FormerVoters());
  if (former.has_value() || !is_joint) return former;
  return JudgeMajority(nodes, shard, row.voters);
}

std::string NodesToStartInWords(const std::vector<StoppedShard>& stopped) {
  std::vector<NodeId> awaited;
  for (const StoppedShard& each : stopped) {
    if (each.needed <= each.awaited.size()) awaited = NodesWith(awaited, each.awaited);
  }
  if (awaited.empty()) return "";
  const size_t needed = stopped.front().needed;
  if (stopped.size() > 1 || needed == awaited.size()) return NodesInWords(awaited);
  return absl::StrCat("at least ", needed, " of ", NodesInWords(awaited));
}

}  // namespace

std::vector<NodeId> PresentVotersOf(const PlacementDraft& draft, ShardId shard) {
  if (draft.shard(shard).report != nullptr) return draft.shard(shard).report->voters;
  if (draft.table().is_placed()) {
    return NodesWith(draft.row(shard).voters, draft.row(shard).outgoing);
  }
  std::vector<NodeId> voters;
  for (const DraftNode& node : draft.nodes().all()) {
    if (node.is_voter) voters.push_back(node.id);
  }
  return voters;
}

std::vector<StoppedShard> FindStoppedShards(const PlacementDraft& draft) {
  std::vector<StoppedShard> found;
  for (const ShardId shard : draft.AllShards()) {
    if (std::optional<StoppedShard> stopped = JudgeStop(draft, shard)) {
      found.push_back(*std::move(stopped));
    }
  }
  return found;
}

std::string LostMajorityInWords(const std::vector<StoppedShard>& stopped) {
  std::vector<ShardId> shards(stopped.size());
  std::ranges::transform(stopped, shards.begin(), &StoppedShard::shard);
  return absl::StrCat(ShardsInWords(shards),
                      OneOrMany(shards.size(), " has lost its", " have lost their"), " majority");
}

std::string HowToRestartShards(const PlacementDraft& draft,
                               const std::vector<StoppedShard>& stopped) {
  const std::string nodes = NodesToStartInWords(stopped);
  std::string text = nodes.empty() ? "Too few of the disks are left for a majority, so "
                                   : absl::StrCat("Start ", nodes, ". If that is impossible, ");
  const std::vector<NodeId>& copies = stopped.front().copies;
  std::string flags = absl::StrCat(" --shard ", stopped.front().shard.value());
  if (!draft.table().is_placed()) {
    text += "recover the cluster";
    flags.clear();
  } else if (stopped.size() > 1) {
    text += "recover each shard";
  } else if (copies.empty()) {
    text += "recover it from a backup";
    flags += " --backup PATH";
  } else {
    absl::StrAppend(&text, "recover it from ", OneOrMany(copies.size(), "", "one of "),
                    NodesInWords(copies));
  }
  // No node knows the data directory of another.
  return absl::StrCat(text, " (on a stopped node, begin with holdfast cluster recover --dry-run",
                      flags, " --data-dir DIR), which can lose or repeat jobs");
}

}  // namespace holdfast
