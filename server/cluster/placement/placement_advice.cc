#include "server/cluster/placement/placement_advice.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "server/cluster/placement/placement_draft.h"
#include "server/cluster/placement/placement_words.h"
#include "server/cluster/placement/stopped_shards.h"

namespace holdfast {
namespace {

using AdviceLines = std::vector<std::string>;

bool IsUpForAdvice(const PlacementDraft& draft, NodeId id) {
  return draft.nodes().Has(id) && draft.nodes()[id].is_up;
}

size_t CountUpToDate(const PlacementDraft& draft, const ReplicaFacts& leader,
                     const std::vector<NodeId>& voters, NodeId except) {
  return static_cast<size_t>(std::ranges::count_if(voters, [&](NodeId id) {
    return id != except && IsUpForAdvice(draft, id) && HasNode(leader.caught_up, id);
  }));
}

// Unlike the planner's goal, this does not shrink with the cluster.
size_t CountReplicasWanted(const PlacementCase& now, ShardId shard) {
  if (now.table.settings.replicas == kAllReplicas) {
    return static_cast<size_t>(std::ranges::count_if(now.members.members, [](const auto& member) {
      return member.second.state == MemberState::kVoter;
    }));
  }
  const size_t pins = now.table.is_placed() ? now.table.rows[shard.value()].pinned.size() : 0;
  return std::max<size_t>(now.table.settings.replicas, pins);
}

ShardSafety JudgeOneShard(const PlacementDraft& draft, ShardId shard, size_t wanted) {
  const ReplicaFacts* const leader = draft.shard(shard).report;
  if (leader == nullptr) return ShardSafety::kUnreachable;
  const std::vector<NodeId>& voters = leader->voters;
  const size_t quorum = voters.size() / 2 + 1;
  const auto up =
      std::ranges::count_if(voters, [&](NodeId id) { return IsUpForAdvice(draft, id); });
  if (static_cast<size_t>(up) < quorum) return ShardSafety::kUnreachable;
  const size_t healthy = CountUpToDate(draft, *leader, voters, NodeId());
  if (healthy >= std::max(voters.size(), wanted)) return ShardSafety::kSafe;
  return healthy > quorum ? ShardSafety::kDegraded : ShardSafety::kEndangered;
}

// REQUIRES: the shard has a leader.
bool MajorityNeedsNode(const PlacementDraft& draft, ShardId shard, NodeId node) {
  const ReplicaFacts& leader = *draft.shard(shard).report;
  const auto needs = [&](const std::vector<NodeId>& voters) {
    return HasNode(voters, node) && 2 * CountUpToDate(draft, leader, voters, node) <= voters.size();
  };
  if (needs(leader.voters)) return true;
  if (!draft.table().is_placed() || !(leader.is_joint || leader.is_changing)) return false;
  // A joint change needs majorities of the old and of the new voters.
  const PlacementRow& row = draft.row(shard);
  return needs(row.voters) ||
         needs(NodesWith(NodesWithout(row.voters, row.incoming), row.outgoing));
}

bool HaveWholeLink(const ClusterFacts& facts, NodeId one, NodeId other) {
  return !HasNode(facts.at(one).ailments.broken_links, other) &&
         !HasNode(facts.at(other).ailments.broken_links, one);
}

// Empty unless the node is the only one between the two ends of a broken link.
std::string DetourObstacle(const ClusterFacts& facts, NodeId node) {
  for (const auto& [from, of_from] : facts) {
    for (const NodeId to : of_from.ailments.broken_links) {
      if (from == node || to == node || !facts.contains(to)) continue;
      const auto is_other_way = [&facts, node, one = from, to](const auto& relay) {
        const NodeId via = relay.first;
        return relay.second.is_up && via != node && via != one && via != to &&
               HaveWholeLink(facts, one, via) && HaveWholeLink(facts, via, to);
      };
      if (std::ranges::any_of(facts, is_other_way)) continue;
      return absl::StrCat(NodeInWords(from), " has a broken link to ", NodeInWords(to),
                          ", and may need this node to reach it");
    }
  }
  return "";
}

void WarnOfOutages(const PlacementDraft& draft, AdviceLines* lines) {
  const std::vector<StoppedShard> stopped = FindStoppedShards(draft);
  if (!stopped.empty()) {
    const bool stops_planner = draft.table().is_placed() && stopped.front().shard == ShardId(0);
    lines->push_back(absl::StrCat(LostMajorityInWords(stopped), ", so ",
                                  OneOrMany(stopped.size(), "its", "their"),
                                  " queues do not serve. ",
                                  stops_planner ? "Without shard 0, no shard is moved or repaired. "
                                                : "The cluster cannot repair that by itself. ",
                                  HowToRestartShards(draft, stopped)));
    return;  // Advice to remove nodes would do harm now.
  }
  if (!draft.table().is_placed() || draft.table().settings.replicas == kAllReplicas) return;
  const auto targets = std::ranges::count_if(
      draft.nodes().all(), [](const DraftNode& node) { return node.keeps() && node.is_up; });
  for (const DraftZone& zone : draft.nodes().zones()) {
    if (!zone.is_down || zone.keepers == 0) continue;
    lines->push_back(absl::StrCat(
        "all of zone ", zone.name, " is down. ",
        targets < int64_t{draft.table().settings.replicas}
            ? "Too few other nodes are up to rebuild its replicas. Start its nodes, or add nodes"
            : "Its replicas are rebuilt only if you remove its nodes permanently (holdfast cluster "
              "remove)"));
  }
}

void WarnOfZoneMajorities(const PlacementDraft& draft, AdviceLines* lines) {
  const DraftNodes& nodes = draft.nodes();
  std::map<std::string, std::vector<ShardId>> by_zone;
  for (const ShardId shard : draft.AllShards()) {
    const std::vector<NodeId> voters =
        draft.table().is_placed() ? draft.row(shard).voters : PresentVotersOf(draft, shard);
    if (voters.size() < 2) continue;
    std::map<size_t, size_t> counts;
    for (const NodeId id : voters) {
      if (nodes.Has(id)) ++counts[nodes[id].zone];
    }
    for (const auto& [zone, count] : counts) {
      if (count > 1 && 2 * count >= voters.size())
        by_zone[nodes.zones()[zone].name].push_back(shard);
    }
  }
  for (const auto& [zone, shards] : by_zone) {
    lines->push_back(absl::StrCat(ShardsInWords(shards), " would lose ",
                                  OneOrMany(shards.size(), "its", "their"), " majority with zone ",
                                  zone, ". To survive the loss of a zone, spread the nodes evenly ",
                                  "over three zones"));
  }
}

template <class Matches>
std::vector<NodeId> VotersForAdvice(const PlacementDraft& draft, const Matches& matches) {
  std::vector<NodeId> found;
  for (const DraftNode& node : draft.nodes().all()) {
    if (node.is_voter && matches(node)) found.push_back(node.id);
  }
  return found;
}

void WarnOfMissingZones(const PlacementDraft& draft, AdviceLines* lines) {
  const auto has_zone = [&](const DraftNode& node) {
    return !draft.nodes().zones()[node.zone].name.empty();
  };
  const std::vector<NodeId> without =
      VotersForAdvice(draft, [&](const DraftNode& node) { return node.is_up && !has_zone(node); });
  if (without.empty() || VotersForAdvice(draft, has_zone).empty()) return;
  lines->push_back(absl::StrCat(NodesInWords(without), OneOrMany(without.size(), " has", " have"),
                                " no zone, though other nodes do. A node without one counts as a ",
                                "separate zone. Start all nodes with --zone"));
}

// One rack under two spellings can get two replicas of a shard, and no other warning shows that.
void WarnOfSimilarZones(const PlacementDraft& draft, AdviceLines* lines) {
  std::map<std::string, std::string> spellings;
  for (const DraftZone& zone : draft.nodes().zones()) {
    if (zone.name.empty()) continue;
    const auto [first, is_new] = spellings.emplace(
        absl::StrReplaceAll(absl::AsciiStrToLower(zone.name), {{"_", "-"}, {".", "-"}}), zone.name);
    if (is_new) continue;
    lines->push_back(absl::StrCat("zones ", first->second, " and ", zone.name, " count as two. If ",
                                  "they are one, restart its nodes with the same --zone"));
  }
}

void WarnOfSizes(const PlacementDraft& draft, AdviceLines* lines) {
  const uint32_t replicas = draft.table().settings.replicas;
  const size_t voters = draft.nodes().voters();
  if (voters < replicas) {
    lines->push_back(absl::StrCat(
        "each shard should have ", replicas, " replicas, but the cluster ", "has only ", voters,
        OneOrMany(voters, " voter", " voters"), ". Add nodes (holdfast cluster add)"));
  }
  const std::vector<NodeId> low = VotersForAdvice(draft, [](const DraftNode& node) {
    return node.is_up && node.keeps() && !node.HasRoomFor(0);
  });
  if (!low.empty()) {
    lines->push_back(absl::StrCat("no shard can move to ", NodesInWords(low), ": less than ",
                                  kReservesOfTarget, " disk reserves are free there"));
  }
  const size_t shards = draft.AllShards().size();
  if (shards < voters) {
    lines->push_back(absl::StrCat("the cluster has ", voters, " voters but only ", shards,
                                  OneOrMany(shards, " shard", " shards"), ", so some nodes lead ",
                                  "none. Four to eight shards per node spread the load best"));
  }
}

void WarnOfIdleNodes(const PlacementDraft& draft, AdviceLines* lines) {
  if (!draft.table().is_placed() || draft.table().settings.balances) return;
  const std::vector<NodeId> idle = VotersForAdvice(
      draft, [](const DraftNode& node) { return node.is_up && node.keeps() && node.load() == 0; });
  if (idle.empty()) return;
  lines->push_back(absl::StrCat(NodesInWords(idle), OneOrMany(idle.size(), " has", " have"),
                                " no shards, and none moves there just to even out the load, ",
                                "because balance is off (holdfast cluster set --balance on). Moves "
                                "use disk and network bandwidth"));
}

void WarnOfOverriddenPins(const PlacementDraft& draft, AdviceLines* lines) {
  if (!draft.table().is_placed()) return;
  const auto is_unfit = [&](NodeId id) {
    return !draft.nodes().Has(id) || !draft.nodes()[id].keeps();
  };
  std::vector<ShardId> shards = draft.AllShards();
  std::erase_if(shards,
                [&](ShardId s) { return std::ranges::none_of(draft.row(s).pinned, is_unfit); });
  if (shards.empty()) return;
  lines->push_back(absl::StrCat(ShardsInWords(shards), OneOrMany(shards.size(), " is", " are"),
                                " pinned to a node that is lost, drained or removed, so the pin ",
                                "cannot hold. Change it (holdfast cluster place)"));
}

}  // namespace

std::vector<ShardSafety> JudgeShards(const PlacementCase& now) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  std::vector<ShardSafety> verdicts;
  for (const ShardId shard : draft.AllShards()) {
    verdicts.push_back(JudgeOneShard(draft, shard, CountReplicasWanted(now, shard)));
  }
  return verdicts;
}

std::vector<uint32_t> MissingReplicas(const PlacementCase& now) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  std::vector<uint32_t> missing;
  for (const ShardId shard : draft.AllShards()) {
    const ReplicaFacts* const leader = draft.shard(shard).report;
    const size_t wanted = CountReplicasWanted(now, shard);
    const size_t present = leader == nullptr ? wanted : std::min(leader->voters.size(), wanted);
    missing.push_back(static_cast<uint32_t>(wanted - present));
  }
  return missing;
}

bool AreAllVotersUpToDate(const PlacementCase& now) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  return std::ranges::all_of(draft.AllShards(), [&](ShardId shard) {
    return JudgeOneShard(draft, shard, 0) == ShardSafety::kSafe;
  });
}

std::string StopObstacle(const PlacementCase& now, NodeId node) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  // A shard may depend even on a crawling disk.
  const auto facts = now.facts.find(node);
  const bool is_sick =
      facts != now.facts.end() && facts->second.is_up && facts->second.ailments.has_sick_disk;
  if (!IsUpForAdvice(draft, node) && !is_sick) return "";
  std::vector<ShardId> needing;
  std::vector<ShardId> leaderless;
  for (const ShardId shard : draft.AllShards()) {
    if (draft.shard(shard).report == nullptr) {
      if (HasNode(PresentVotersOf(draft, shard), node)) leaderless.push_back(shard);
    } else if (MajorityNeedsNode(draft, shard, node)) {
      needing.push_back(shard);
    }
  }
  if (!needing.empty()) {
    return absl::StrCat(ShardsInWords(needing), " would lose ",
                        OneOrMany(needing.size(), "its", "their"), " majority");
  }
  if (leaderless.empty()) return DetourObstacle(now.facts, node);
  std::vector<StoppedShard> stopped = FindStoppedShards(draft);
  std::erase_if(stopped, [&](const StoppedShard& each) { return !HasNode(each.voters, node); });
  if (!stopped.empty()) {
    return absl::StrCat(LostMajorityInWords(stopped), ", and may need this node to regain it. ",
                        HowToRestartShards(draft, stopped));
  }
  return absl::StrCat(ShardsInWords(leaderless), OneOrMany(leaderless.size(), " has", " have"),
                      " no leader, and may need this node to elect one");
}

std::vector<std::string> PlacementWarnings(const PlacementCase& now) {
  const PlacementDraft draft(now, PlacementDraft::Mode::kPlan);
  AdviceLines lines;
  WarnOfOutages(draft, &lines);
  WarnOfZoneMajorities(draft, &lines);
  WarnOfMissingZones(draft, &lines);
  WarnOfSimilarZones(draft, &lines);
  if (now.table.settings.replicas != kAllReplicas) WarnOfSizes(draft, &lines);
  WarnOfIdleNodes(draft, &lines);
  WarnOfOverriddenPins(draft, &lines);
  return lines;
}

}  // namespace holdfast
