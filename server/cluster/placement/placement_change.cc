#include "server/cluster/placement/placement_change.h"

#include <algorithm>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_draft.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

constexpr int64_t kRepairAfterMicrosMin = 1'000'000;
constexpr int64_t kRepairAfterMicrosMax = int64_t{365} * 24 * 3600 * 1'000'000;

absl::Status CheckReplicasAreSet(const PlacementTable& table, const std::string& action) {
  if (table.settings.replicas != kAllReplicas) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot ", action, ": every node keeps every shard. Set a number of replicas ",
                   "first (holdfast cluster set --replicas 3)"));
}

absl::Status CheckIsPlacedVoter(const PlacementCase& now, NodeId node) {
  const ClusterMember* const member = now.members.Find(node);
  const char* problem = nullptr;
  if (member == nullptr) {
    problem = " is not a member of the cluster. holdfast cluster status lists the members";
  } else if (member->state == MemberState::kLearner) {
    problem = " is a learner, which keeps every shard. Promote it or remove it instead";
  } else if (member->state == MemberState::kLeaving) {
    problem = " is being removed, which empties it. holdfast cluster placement shows the progress";
  } else if (member->disk == DiskId() && !now.table.nodes.contains(node)) {
    problem = " has not joined yet. Start it with --join first";
  }
  if (problem == nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(NodeInWords(node) + problem);
}

absl::Status ChangeReplicaCount(uint32_t replicas, PlacementTable* next) {
  if (replicas != kAllReplicas && replicas != 3 && replicas != 5) {
    return absl::InvalidArgumentError(
        absl::StrCat("the number of replicas is ", replicas, ", but it must be 3, 5 or all"));
  }
  if (replicas == next->settings.replicas) return absl::OkStatus();
  for (const auto& [id, node] : next->nodes) {
    if (replicas != kAllReplicas || !node.drains) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot keep every shard on every node while ", NodeInWords(id), " is drained. Remove it, ",
        "or undo the drain (holdfast cluster drain ", id.value(), " --undo)"));
  }
  next->settings.replicas = replicas;
  for (PlacementRow& row : next->rows) {
    if (row.pinned.size() != replicas) row.pinned.clear();
  }
  return absl::OkStatus();
}

absl::Status ApplyToPlacement(const PlacementCase&, const SettingsChange& change,
                              PlacementTable* next) {
  if (change.repair_after_micros.has_value()) {
    const int64_t micros = *change.repair_after_micros;
    if (micros < kRepairAfterMicrosMin || micros > kRepairAfterMicrosMax) {
      return absl::InvalidArgumentError("the time before a repair must be between 1s and 365d");
    }
    next->settings.repair_after_micros = micros;
  }
  if (change.balances.has_value()) next->settings.balances = *change.balances;
  if (!change.replicas.has_value()) return absl::OkStatus();
  return ChangeReplicaCount(*change.replicas, next);
}

// `after`: with the drain.
absl::Status CheckDrainFits(const PlacementCase& after, NodeId drained) {
  const std::string refusal = absl::StrCat("cannot drain ", NodeInWords(drained), ": ");
  const auto staying = std::ranges::count_if(DraftNodes(after).all(), &DraftNode::keeps);
  const uint32_t replicas = after.table.settings.replicas;
  if (staying < int64_t{replicas}) {
    return absl::FailedPreconditionError(
        absl::StrCat(refusal, "each shard needs ", replicas, " nodes, and only ", staying,
                     " would be left. Add a node first (holdfast cluster add)"));
  }
  const PlacementForecast forecast = ForecastPlacement(after);
  PlacementDraft end({forecast.table, after.members, after.facts, after.shards},
                     PlacementDraft::Mode::kForecast);
  for (const ForecastMove& move : forecast.moves) {
    const uint64_t bytes = end.shard(move.shard).bytes;
    for (const NodeId id : move.to) {
      if (!end.nodes().Has(id)) continue;
      uint64_t& free_bytes = end.nodes()[id].disk.free_bytes;
      free_bytes -= std::min(free_bytes, bytes);
    }
  }
  // A shard may also be left because a node is down for a while. That only delays the drain.
  std::vector<ShardId> left = end.nodes()[drained].shards;
  std::erase_if(left, [&](ShardId shard) {
    return end.row(shard).voters.size() > end.Goal(shard) ||
           std::ranges::any_of(end.nodes().all(), [&](const DraftNode& node) {
             return node.keeps() && !end.row(shard).HasVoter(node.id) &&
                    node.HasRoomFor(end.shard(shard).bytes);
           });
  });
  if (left.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      refusal, "no other node has room for ", ShardsInWords(left), ", since a move must leave ",
      kReservesOfTarget, " disk reserves free. Free some space, or add a node first"));
}

absl::Status ApplyToPlacement(const PlacementCase& now, const DrainChange& change,
                              PlacementTable* next) {
  if (change.node == NodeId()) return absl::InvalidArgumentError("the node id is 0");
  const auto known = next->nodes.find(change.node);
  const bool drains = known != next->nodes.end() && known->second.drains;
  if (!change.drains) {
    if (drains) known->second.drains = false;
    if (drains || now.members.Find(change.node) != nullptr) return absl::OkStatus();
    return CheckIsPlacedVoter(now, change.node);
  }
  if (drains) return absl::OkStatus();
  RETURN_IF_ERROR(CheckIsPlacedVoter(now, change.node));
  RETURN_IF_ERROR(CheckReplicasAreSet(*next, "drain " + NodeInWords(change.node)));
  next->nodes[change.node].drains = true;
  return CheckDrainFits({*next, now.members, now.facts, now.shards}, change.node);
}

absl::Status CheckPinCount(const PlacementSettings& settings, const PinChange& change) {
  const bool may_have_five = change.shard == ShardId(0) && settings.replicas != 5;
  const size_t count = change.nodes.size();
  if (count == settings.replicas || (may_have_five && count == 5)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("shard ", change.shard.value(), " needs ",
                                                 settings.replicas, may_have_five ? " or 5" : "",
                                                 " nodes, but the list has ", count));
}

absl::Status ApplyToPlacement(const PlacementCase& now, const PinChange& change,
                              PlacementTable* next) {
  const uint32_t shard = change.shard.value();
  if (shard >= now.shards) {
    return absl::InvalidArgumentError(absl::StrCat(
        "there is no shard ", shard, ": the cluster has shards 0 to ", now.shards - 1));
  }
  const bool has_row = shard < next->rows.size();
  std::vector<NodeId> nodes = change.nodes;
  std::ranges::sort(nodes);
  if (nodes.empty() || (has_row && nodes == next->rows[shard].pinned)) {
    if (has_row) next->rows[shard].pinned = nodes;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckReplicasAreSet(*next, absl::StrCat("pin shard ", shard)));
  if (const auto twice = std::ranges::adjacent_find(nodes); twice != nodes.end()) {
    return absl::InvalidArgumentError(NodeInWords(*twice) + " is in the list twice");
  }
  RETURN_IF_ERROR(CheckPinCount(next->settings, change));
  for (const NodeId id : nodes) {
    RETURN_IF_ERROR(CheckIsPlacedVoter(now, id));
    const auto known = next->nodes.find(id);
    if (known == next->nodes.end() || !known->second.drains) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(NodeInWords(id), " is drained. Choose another node, or undo the drain ",
                     "(holdfast cluster drain ", id.value(), " --undo)"));
  }
  if (!has_row) {
    return absl::FailedPreconditionError(
        "the shards have not been placed yet. Try again in a few seconds");
  }
  next->rows[shard].pinned = nodes;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PlacementTable> ChangedPlacement(const PlacementCase& now,
                                                const PlacementChange& change) {
  if (now.members.level < kLevelOfPlacement) {
    return absl::FailedPreconditionError(absl::StrCat(
        "placement needs feature level ", kLevelOfPlacement.value(), ", and the cluster has level ",
        now.members.level.value(), ". Upgrade all nodes, and run holdfast cluster upgrade"));
  }
  PlacementTable next = now.table;
  const auto apply = [&](const auto& kind) { return ApplyToPlacement(now, kind, &next); };
  RETURN_IF_ERROR(std::visit(apply, change));
  if (next != now.table) ++next.version;
  return next;
}

}  // namespace holdfast
