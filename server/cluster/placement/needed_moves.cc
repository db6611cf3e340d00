#include "server/cluster/placement/needed_moves.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/cluster/placement/move_target.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

template <class Matches>
NodeId FirstVoterThat(const PlacementDraft& draft, ShardId shard, const Matches& matches) {
  for (const NodeId id : draft.row(shard).voters) {
    if (matches(draft.nodes()[id])) return id;
  }
  return NodeId();
}

void BeginRepairs(PlacementDraft* draft, const std::vector<ShardId>& shards) {
  // Shards with the fewest voters to spare come first.
  std::vector<std::pair<ptrdiff_t, ShardId>> by_need;
  for (const ShardId shard : shards) {
    const std::vector<NodeId>& voters = draft->row(shard).voters;
    const auto is_up = [&](NodeId id) { return draft->nodes()[id].is_up; };
    by_need.emplace_back(std::ranges::count_if(voters, is_up) - std::ssize(voters) / 2, shard);
  }
  std::ranges::sort(by_need);
  for (const auto& [spare, shard] : by_need) {
    const NodeId lost = FirstVoterThat(*draft, shard, [](const DraftNode& n) { return n.is_lost; });
    const size_t size = draft->row(shard).voters.size();
    if (!draft->IsAtRest(shard)) continue;
    if (lost == NodeId() && size >= std::min(draft->Goal(shard), kFewestSafeVoters)) continue;
    TryNeededMove(draft, {.shard = shard, .from = lost, .cause = MoveCause::kRepair});
  }
}

void BeginDrain(PlacementDraft* draft, ShardId shard) {
  const auto must_go = [](const DraftNode& node) { return !node.is_lost && !node.keeps(); };
  // Nodes that are down go first, since the shard would depend on them otherwise.
  std::vector<NodeId> sources = draft->row(shard).voters;
  std::erase_if(sources, [&](NodeId id) { return !must_go(draft->nodes()[id]); });
  std::stable_partition(sources.begin(), sources.end(),
                        [&](NodeId id) { return !draft->nodes()[id].is_up; });
  for (const NodeId from : sources) {
    if (TryNeededMove(draft, {.shard = shard, .from = from, .cause = MoveCause::kDrain})) return;
  }
}

// Four voters survive no more than three, so a shard takes a fourth only if a fifth can follow.
bool AwaitsTwoMoreNodes(const PlacementDraft& draft, ShardId shard) {
  const PlacementRow& row = draft.row(shard);
  const size_t size = row.voters.size();
  if (size != draft.table().settings.replicas || size >= draft.Goal(shard)) return false;
  const auto can_join = [&](const DraftNode& node) {
    return node.keeps() && node.is_up && !row.HasVoter(node.id) &&
           node.HasRoomFor(draft.shard(shard).bytes);
  };
  return std::ranges::count_if(draft.nodes().all(), can_join) < 2;
}

void BeginGrowth(PlacementDraft* draft, ShardId shard) {
  if (draft->row(shard).voters.size() >= draft->Goal(shard)) return;
  if (AwaitsTwoMoreNodes(*draft, shard)) {
    draft->Wait(shard, [] { return "it gets five voters when two more nodes are up with room"; });
    return;
  }
  TryNeededMove(draft, {.shard = shard, .cause = MoveCause::kResize});
}

std::string WhyRepairWaits(PlacementDraft* draft, ShardId shard, const DraftNode& node) {
  const std::string absence =
      NodeInWords(node.id) + (node.has_disk ? " is down" : " awaits its new disk");
  const std::string obstacle =
      WhyMoveHasNoTarget(draft, {.shard = shard, .from = node.id, .cause = MoveCause::kRepair});
  if (!obstacle.empty()) {
    return absl::StrCat(absence, ": start it. Its replica cannot be rebuilt elsewhere, because ",
                        obstacle);
  }
  const DraftZone& zone = draft->nodes().zones()[node.zone];
  if (zone.is_down) {
    return absl::StrCat(
        "all of zone ", zone.name, " is down, and a repair would overload the ",
        "other zones. If the zone is lost, remove its nodes permanently (holdfast cluster ",
        "remove ", node.id.value(), ")");
  }
  const int64_t left = draft->table().settings.repair_after_micros - node.for_micros;
  return absl::StrCat(absence, "; unless it returns, its replica is rebuilt elsewhere in ",
                      MicrosInWords(left));
}

uint32_t VotersInZone(const PlacementDraft& draft, ShardId shard, size_t zone) {
  return static_cast<uint32_t>(std::ranges::count_if(
      draft.row(shard).voters, [&](NodeId id) { return draft.nodes()[id].zone == zone; }));
}

// The busiest voter in the zone with the most voters, and their number.
std::pair<NodeId, uint32_t> MostCrowdedVoter(const PlacementDraft& draft, ShardId shard) {
  const PlacementRow& row = draft.row(shard);
  std::tuple<uint32_t, size_t, NodeId> worst = {};
  for (const NodeId id : row.voters) {
    if (HasNode(row.pinned, id)) continue;
    const DraftNode& node = draft.nodes()[id];
    worst = std::max(worst, std::tuple(VotersInZone(draft, shard, node.zone), node.load(), id));
  }
  return {std::get<NodeId>(worst), std::get<0>(worst)};
}

void BeginPinMove(PlacementDraft* draft, ShardId shard) {
  const PlacementRow& row = draft->row(shard);
  const DraftNodes& nodes = draft->nodes();
  std::vector<NodeId> targets = NodesWithout(row.pinned, row.voters);
  std::erase_if(targets, [&](NodeId id) { return !nodes.Has(id) || !nodes[id].keeps(); });
  if (targets.empty()) return;
  // A source in the zone of a target keeps the spread on the way.
  NodeId from = FirstVoterThat(*draft, shard, [&](const DraftNode& node) {
    return !HasNode(row.pinned, node.id) &&
           std::ranges::any_of(targets, [&](NodeId id) { return nodes[id].zone == node.zone; });
  });
  if (from == NodeId()) from = MostCrowdedVoter(*draft, shard).first;
  if (from == NodeId()) return;
  TryNeededMove(draft, {.shard = shard, .from = from, .cause = MoveCause::kPin});
}

void BeginZoneMove(PlacementDraft* draft, ShardId shard) {
  const auto [from, crowd] = MostCrowdedVoter(*draft, shard);
  if (crowd < 2) return;
  const std::vector<DraftZone>& zones = draft->nodes().zones();
  for (size_t zone = 0; zone < zones.size(); ++zone) {
    const uint32_t present = VotersInZone(*draft, shard, zone);
    if (present + 2 > crowd || zones[zone].keepers <= present) continue;
    TryNeededMove(draft, {.shard = shard, .from = from, .cause = MoveCause::kZones});
    return;
  }
}

bool NeedsDiskRelief(const DraftNode& node) {
  return node.disk.bytes != 0 &&
         (node.disk.free_bytes + node.leaving_bytes) / kReservesOfRelief < node.disk.reserve_bytes;
}

// Moves the largest shards first, until enough is on its way out.
void RelieveDisk(PlacementDraft* draft, const DraftNode& node) {
  std::vector<ShardId> shards = node.shards;
  std::ranges::stable_sort(
      shards, [&](ShardId a, ShardId b) { return draft->shard(a).bytes > draft->shard(b).bytes; });
  for (const ShardId shard : shards) {
    if (!NeedsDiskRelief(node)) return;
    if (!draft->IsAtRest(shard) || !draft->row(shard).pinned.empty()) continue;
    if (!IsShardWhole(*draft, shard)) continue;
    TryNeededMove(draft, {.shard = shard, .from = node.id, .cause = MoveCause::kDisk});
  }
}

}  // namespace

bool IsShardWhole(const PlacementDraft& draft, ShardId shard) {
  const auto is_unfit = [](const DraftNode& node) { return !node.is_up || !node.keeps(); };
  const bool has_its_number =
      draft.row(shard).voters.size() == draft.Goal(shard) || AwaitsTwoMoreNodes(draft, shard);
  return has_its_number && FirstVoterThat(draft, shard, is_unfit) == NodeId();
}

void BeginNeededMoves(PlacementDraft* draft) {
  std::vector<ShardId> whole;
  std::vector<ShardId> others;
  for (const ShardId shard : draft->AllShards()) {
    if (draft->row(shard).voters.size() > draft->Goal(shard)) continue;
    (IsShardWhole(*draft, shard) ? whole : others).push_back(shard);
  }
  const auto for_each_at_rest = [&](const std::vector<ShardId>& shards, const auto& rule) {
    for (const ShardId shard : shards) {
      if (draft->IsAtRest(shard)) rule(draft, shard);
    }
  };
  BeginRepairs(draft, others);
  for_each_at_rest(others, BeginDrain);
  for_each_at_rest(draft->AllShards(), BeginGrowth);
  if (draft->table().settings.replicas == kAllReplicas) return;
  for (const ShardId shard : others) {
    const NodeId down = FirstVoterThat(
        *draft, shard, [](const DraftNode& node) { return node.keeps() && !node.is_up; });
    if (down == NodeId()) continue;
    draft->Wait(shard, [&] { return WhyRepairWaits(draft, shard, draft->nodes()[down]); });
  }
  const auto unpinned = std::stable_partition(
      whole.begin(), whole.end(), [&](ShardId shard) { return !draft->row(shard).pinned.empty(); });
  for_each_at_rest({whole.begin(), unpinned}, BeginPinMove);
  for_each_at_rest({unpinned, whole.end()}, BeginZoneMove);
  for (const DraftNode& node : draft->nodes().all()) {
    if (node.is_up && NeedsDiskRelief(node)) RelieveDisk(draft, node);
  }
}

}  // namespace holdfast
