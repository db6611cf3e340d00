#include "server/daemon/serve_placement.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/status_macros.h"
#include "server/cluster/placement/placement_codec.h"

namespace holdfast {
namespace {

// In a cluster of up to this size, every node asks every other for its report.
constexpr size_t kAllWatchedMax = 16;

uint32_t ReplicasOfFlag(const ServeConfig& config) {
  return config.replicas == "all" ? kAllReplicas : config.replicas == "3" ? 3 : 5;
}

// A founder keeps its flag, in case it stops before the cluster has agreed on a table.
absl::StatusOr<PlacementTable> StoredPlacement(const ServeConfig& config, const ServedData& data) {
  ASSIGN_OR_RETURN(std::optional<PlacementTable> stored, ReadStoredPlacement(*data.dir));
  if (stored.has_value()) return *std::move(stored);
  PlacementTable wish;
  if (data.founds_cluster && ReplicasOfFlag(config) != kAllReplicas) {
    wish.settings.replicas = ReplicasOfFlag(config);
    RETURN_IF_ERROR(data.dir->WritePlacement(EncodePlacement(wish)));
  }
  return wish;
}

}  // namespace

absl::StatusOr<std::optional<PlacementTable>> ReadStoredPlacement(const DataDir& dir) {
  ASSIGN_OR_RETURN(const std::string bytes, dir.ReadPlacement());
  if (bytes.empty()) return std::optional<PlacementTable>();
  absl::StatusOr<PlacementTable> table = DecodePlacement(bytes);
  if (table.ok() && table->is_placed() && table->rows.size() != dir.identity().cluster.shards) {
    table = absl::DataLossError("it has another number of shards");
  }
  if (table.ok()) return std::optional(*std::move(table));
  return absl::Status(table.status().code(),
                      absl::StrCat(dir.path(), "/placement: ", table.status().message()));
}

absl::Status PreparePlacement(const ServeConfig& config, ServedMember* member,
                              ClusterNode::Options* options) {
  PlacementAgent::Options& agent = options->placement;
  agent.zone = config.zone;
  agent.client_address = config.advertise_client;
  ASSIGN_OR_RETURN(agent.stored, StoredPlacement(config, member->data));
  const uint32_t replicas = member->data.replicas_at_join.value_or(agent.stored.settings.replicas);
  if (config.replicas_is_explicit && ReplicasOfFlag(config) != replicas) {
    spdlog::warn(
        "--replicas {0} is only for a new cluster, and this one has {1}. To change it: "
        "holdfast cluster set --replicas {0}",
        config.replicas, replicas == kAllReplicas ? "all" : absl::StrCat(replicas));
  }
  PlacementAgent::Parts& parts = options->placement_parts;
  parts.save = [member](std::string bytes, PlacementAgent::Saved saved) {
    member->engine->ReaderOf(ShardId(0))
        ->Post([member, bytes = std::move(bytes), saved = std::move(saved)]() mutable {
          // Older builds would take a vacant replica for a lost one.
          absl::Status status = member->data.dir->RaiseLevel(kLevelOfPlacement);
          if (status.ok()) status = member->data.dir->WritePlacement(bytes);
          std::move(saved)(status);
        });
  };
  parts.disk = [member] { return member->disk_watch->Facts(); };
  parts.on_drop = [](ShardId shard) {
    LogEvent(Severity::kInfo, "replica_dropped",
             absl::StrCat("this node no longer keeps shard ", shard.value()),
             {{"shard", uint64_t{shard.value()}}});
  };
  parts.on_problem = [](const absl::Status& status) {
    spdlog::warn("the placement table: {}", std::string(status.message()));
  };
  return absl::OkStatus();
}

std::optional<std::set<uint32_t>> ShardsKeptBy(NodeId node_id, const ServedMember& member) {
  const std::shared_ptr<const PlacementTable> table = member.cluster->placement()->table();
  const Membership::View members = member.membership->Get();
  const ClusterMember* const found = members->Find(node_id);
  if (!table->is_placed() || (found != nullptr && found->state == MemberState::kLearner)) {
    return std::nullopt;
  }
  std::set<uint32_t> shards;
  for (uint32_t shard = 0; shard < table->rows.size(); ++shard) {
    const PlacementRow& row = table->rows[shard];
    if (row.HasVoter(node_id) && !std::ranges::binary_search(row.incoming, node_id)) {
      shards.insert(shard);
    }
  }
  return shards;
}

std::optional<std::set<NodeId>> NodesToWatch(const ServedMember& member) {
  const std::shared_ptr<const PlacementTable> table = member.cluster->placement()->table();
  const NodeId self = member.data.dir->identity().node;
  if (!table->is_placed() || member.membership->Get()->members.size() <= kAllWatchedMax ||
      member.engine->leaders()->NodeOf(ShardId(0)) == self) {
    return std::nullopt;
  }
  std::set<NodeId> nodes;
  for (const PlacementRow& row : table->rows) {
    if (row.Names(self)) nodes.insert(row.voters.begin(), row.voters.end());
  }
  // Somebody must tell a node without shards that it was removed.
  if (nodes.empty()) return std::nullopt;
  return nodes;
}

}  // namespace holdfast
