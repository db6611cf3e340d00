#include "server/services/backup/restored_founder.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/errno_status.h"
#include "base/status_macros.h"
#include "replication/node/group.h"
#include "replication/raft/configuration.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/shard_advance.h"
#include "server/services/backup/store_pin.h"
#include "storage/posix_file_system.h"
#include "storage/rocksdb/rocksdb_state_store.h"

namespace holdfast {
namespace {

absl::Status CheckRestoredStart(const RestoredFounder& founder, const ServeConfig& config) {
  std::vector<NodeId> nodes;
  nodes.reserve(config.initial_cluster.size());
  for (const InitialNode& node : config.initial_cluster) nodes.emplace_back(node.node);
  if (nodes != founder.nodes) {
    const auto append = [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); };
    return absl::FailedPreconditionError(absl::StrCat(
        config.data_dir, " was restored for the nodes ", absl::StrJoin(founder.nodes, ", ", append),
        ": start it with the --initial-cluster of the restore"));
  }
  if (config.shards == 0 || config.shards == founder.shards) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(config.data_dir, " was restored with ",
                                                    founder.shards,
                                                    " shards: start it without --shards"));
}

std::string RestoredReplicasOf(ShardId shard, const PlacementTable& table,
                               const InitialCluster& cluster) {
  raft::Configuration configuration;
  for (const InitialMember& member : cluster.members) {
    if (table.is_placed() && !table.rows[shard.value()].HasVoter(member.node)) continue;
    configuration.voters.push_back(ReplicaOf(member.node, member.disk));
  }
  std::ranges::sort(configuration.voters);
  return raft::EncodeConfiguration(configuration);
}

absl::Status FinishRestoredShards(const RestoredFounder& founder, const DataDir& data) {
  const InitialCluster& cluster = data.identity().cluster;
  ASSIGN_OR_RETURN(const std::string stored, data.ReadPlacement());
  PlacementTable table;
  if (!stored.empty()) {
    ASSIGN_OR_RETURN(table, DecodePlacement(stored));
  }
  if (table.is_placed() && table.rows.size() != cluster.shards) {
    return absl::DataLossError(absl::StrCat(data.path(), "/placement is of another cluster"));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStore> store,
                   OpenRocksDbStateStore({.directory = data.state_path()}));
  ShardAdvance advance = {.shards = cluster.shards, .steps = founder.steps};
  if (founder.steps > 0) {
    advance.clock =
        IdClock{.now = FoundingTimeIn(cluster.cluster_id),
                .source = absl::FromUnixMicros(static_cast<int64_t>(founder.backup_micros))};
  }
  for (const ShardId shard : FirstShards(cluster.shards)) {
    ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied,
                     ReadApplied(*store->Snapshot(), shard));
    // A shard that has its replicas has advanced, too.
    if (!applied.has_value() || !applied->configuration.empty()) continue;
    advance.shard = shard;
    RETURN_IF_ERROR(
        FinishRestoredShard(advance, RestoredReplicasOf(shard, table, cluster), store.get()));
  }
  return absl::OkStatus();
}

}  // namespace

std::string EncodeRestoredFounder(const RestoredFounder& founder) {
  nlohmann::json fields = {{"shards", founder.shards},
                           {"feature_level", founder.level.value()},
                           {"origin", founder.origin},
                           {"steps", founder.steps},
                           {"backup_micros", founder.backup_micros}};
  for (const NodeId node : founder.nodes) fields["nodes"].push_back(node.value());
  return fields.dump(2) + "\n";
}

std::optional<RestoredFounder> DecodeRestoredFounder(std::string_view text) {
  const nlohmann::json fields = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto is_number = [](const nlohmann::json& value) { return value.is_number_unsigned(); };
  const auto is_small = [&](const nlohmann::json& value) {
    return is_number(value) && value.get<uint64_t>() <= UINT32_MAX;
  };
  // Copying a value recurses, so a deeply nested one would overflow the stack.
  const auto field = [&fields](const char* name) -> const nlohmann::json& {
    const auto found = fields.find(name);
    return found == fields.end() ? fields : *found;  // an object, which fits no field
  };
  if (!fields.is_object()) return std::nullopt;
  const nlohmann::json& nodes = field("nodes");
  const nlohmann::json& shards = field("shards");
  const nlohmann::json& level = field("feature_level");
  const nlohmann::json& origin = field("origin");
  if (!nodes.is_array() || !std::all_of(nodes.begin(), nodes.end(), is_number) ||
      !is_small(shards) || !is_small(level) || !origin.is_string()) {
    return std::nullopt;
  }
  RestoredFounder founder = {.shards = shards.get<uint32_t>(),
                             .level = FeatureLevel(level.get<uint32_t>()),
                             .origin = origin.get<std::string>()};
  if (fields.contains("steps")) {
    if (!is_small(field("steps")) || !is_number(field("backup_micros"))) return std::nullopt;
    founder.steps = field("steps").get<uint32_t>();
    founder.backup_micros = field("backup_micros").get<uint64_t>();
  }
  for (const nlohmann::json& node : nodes) founder.nodes.emplace_back(node.get<uint64_t>());
  if (founder.nodes.empty() || founder.level < kFirstLevel) return std::nullopt;
  return founder;
}

absl::Status WriteRestoredFounder(const RestoredFounder& founder, const std::string& folder) {
  const std::string text = EncodeRestoredFounder(founder);
  const std::string_view pieces[] = {text};
  FileSystem& files = PosixFileSystem();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   files.Open(absl::StrCat(folder, "/", kRestoredFile), OpenMode::kCreate));
  RETURN_IF_ERROR(file->Write(0, pieces));
  RETURN_IF_ERROR(file->Sync());
  return files.SyncDirectory(folder);
}

absl::StatusOr<std::optional<RestoredFounder>> ReadRestoredFounder(const ServeConfig& config) {
  const std::string path = absl::StrCat(config.data_dir, "/", kRestoredFile);
  std::error_code ignored;  // opening the data directory reports it
  if (!std::filesystem::exists(path, ignored)) return std::nullopt;
  std::ifstream in(path, std::ios::binary);
  if (!in.is_open()) return ErrnoStatus(errno, "open " + path);
  std::ostringstream text;
  text << in.rdbuf();
  std::optional<RestoredFounder> founder = DecodeRestoredFounder(text.str());
  if (!founder.has_value()) {
    return absl::DataLossError(path + " is damaged: empty the directory, and restore it again");
  }
  RETURN_IF_ERROR(CheckRestoredStart(*founder, config));
  return founder;
}

absl::Status FinishRestoredFounder(const RestoredFounder& founder, const DataDir& data) {
  RETURN_IF_ERROR(FinishRestoredShards(founder, data));
  RETURN_IF_ERROR(PosixFileSystem().Remove(absl::StrCat(data.path(), "/", kRestoredFile)));
  return PosixFileSystem().SyncDirectory(data.path());
}

}  // namespace holdfast
