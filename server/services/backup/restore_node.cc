#include "server/services/backup/restore_node.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "base/errno_status.h"
#include "base/private_files.h"
#include "base/status_macros.h"
#include "base/version.h"
#include "queue/model/feature_level.h"
#include "queue/model/state_hash.h"
#include "replication/node/group.h"
#include "replication/raft/configuration.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/data_dir/restoring.h"
#include "server/cluster/data_dir/saved_clock.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/cluster/placement/planner.h"
#include "server/services/backup/chosen_shards.h"
#include "server/services/backup/restored_founder.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/store_pin.h"
#include "storage/log/segment_log_store.h"
#include "storage/posix_file_system.h"
#include "storage/rocksdb/rocksdb_state_store.h"

namespace holdfast {
namespace {

// What a restore leaves in the data directory before identity.json.
constexpr std::array<const char*, 6> kRestoredNames = {"state",     "log",         "clock.json",
                                                       "placement", kRestoredFile, kSecurityFile};

absl::Status RemoveTree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? ErrnoStatus(error.value(), "remove " + path) : absl::OkStatus();
}

absl::Status CheckRestorable(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, PosixFileSystem().List(path));
  const bool interrupted = std::count(names.begin(), names.end(), kRestoringFolder) > 0;
  for (const std::string& name : names) {
    if (name == "LOCK" || name == "lost+found" || name == kRestoringFolder) continue;
    if (name.starts_with(".gitignore")) continue;  // `rm -r DIR/*` leaves it
    if (interrupted && std::ranges::count(kRestoredNames, name) > 0) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        path, " is not empty, and a restore never overwrites data: use a new or empty directory"));
  }
  return absl::OkStatus();
}

// Locks and marks the directory, and removes what an interrupted restore has left.
absl::StatusOr<std::unique_ptr<FileLock>> ClaimForRestore(const std::string& path,
                                                          const std::string& mark) {
  FileSystem& files = PosixFileSystem();
  CreatePrivateFiles();
  RETURN_IF_ERROR(files.CreateDirectory(path));
  // Also before the lock, so that a mistyped directory does not get a lock file.
  RETURN_IF_ERROR(CheckRestorable(path));
  absl::StatusOr<std::unique_ptr<FileLock>> lock = files.Lock(path + "/LOCK");
  if (!lock.ok()) return absl::FailedPreconditionError(lock.status().message());
  RETURN_IF_ERROR(CheckRestorable(path));
  RETURN_IF_ERROR(files.SyncDirectory(path + "/.."));
  RETURN_IF_ERROR(files.CreateDirectory(mark));
  for (const char* const name : kRestoredNames) {
    RETURN_IF_ERROR(RemoveTree(absl::StrCat(path, "/", name)));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> marked, files.List(mark));
  for (const std::string& name : marked) RETURN_IF_ERROR(RemoveTree(absl::StrCat(mark, "/", name)));
  return lock;
}

absl::StatusOr<PlacementTable> RestoredPlacement(const NodeRestoreOptions& options,
                                                 const backup::v1::Header& header) {
  if (options.replicas == kAllReplicas) return PlacementTable();
  if (FeatureLevel(header.feature_level()) < kLevelOfPlacement) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the backup has feature level ", header.feature_level(), ", and --replicas needs ",
        kLevelOfPlacement.value(),
        ": restore without it, then run holdfast cluster upgrade and holdfast cluster set"));
  }
  return FirstPlacement({.replicas = options.replicas}, options.founders, header.shards());
}

// The digest covers all else that decides which rows a node gets.
std::string RestoredOrigin(const NodeRestoreOptions& options, const backup::v1::Header& header,
                           const PlacementTable& table) {
  const std::string settings =
      absl::StrCat(kVersion, " ", static_cast<int>(options.pushes), " ", EncodePlacement(table));
  return absl::StrFormat("backup %016x, generation %d, replicas %s, settings %016x",
                         header.backup_id(), options.generation,
                         table.is_placed() ? absl::StrCat(options.replicas) : std::string("all"),
                         RecordHash(0).Add(settings).Finish());
}

// Writes the identity and the other small files of a new cluster into `folder`.
absl::StatusOr<Identity> DrawIdentity(const std::string& folder, const NodeRestoreOptions& options,
                                      const backup::v1::Header& header,
                                      const PlacementTable& table) {
  const DataDir::Wanted wanted = {.node = options.node,
                                  .shards = header.shards(),
                                  .cluster = DataDir::Wanted::Cluster::kSetLater};
  ASSIGN_OR_RETURN(const std::unique_ptr<DataDir> data, DataDir::Open(folder, wanted));
  const FeatureLevel level(header.feature_level());
  if (options.founders.empty()) {
    const InitialMember self = {.node = options.node, .disk = data->identity().disk, .address = {}};
    ASSIGN_OR_RETURN(InitialCluster cluster, MakeCluster(header.shards(), {self}, level));
    RETURN_IF_ERROR(data->SetCluster(std::move(cluster)));
  } else {
    RestoredFounder founder = {.shards = header.shards(),
                               .level = level,
                               .origin = RestoredOrigin(options, header, table),
                               .steps = options.generation,
                               .backup_micros = static_cast<uint64_t>(header.start_time_micros())};
    for (const auto& [node, placed] : options.founders) founder.nodes.push_back(node);
    RETURN_IF_ERROR(WriteRestoredFounder(founder, folder));
  }
  if (table.is_placed()) RETURN_IF_ERROR(data->WritePlacement(EncodePlacement(table)));
  if (header.safeguards() != 0) {
    // The old cluster's id shows that the new one has inherited the record.
    RETURN_IF_ERROR(WriteSecurityRecord(
        folder, {.cluster_id = header.cluster_id(), .required = header.safeguards()}));
  }
  // The jobs' deadlines are in the old cluster's time, so the new cluster continues it.
  ClusterClock::Saved clock;
  clock.wall_micros = header.start_time_micros();
  clock.cluster_micros = clock.wall_micros - header.wall_shift_micros();
  RETURN_IF_ERROR(data->WriteClock(ToText(clock)));
  return data->identity();
}

IdClock ClockOfRestore(const backup::v1::Header& header) {
  return {.now = absl::Now(), .source = absl::FromUnixMicros(header.start_time_micros())};
}

absl::StatusOr<RestoredNode> RestoreState(const NodeRestoreOptions& options,
                                          const Identity& identity, const PlacementTable& table,
                                          BackupReader* reader, const BackupProgress& progress) {
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStore> store,
                   OpenRocksDbStateStore({.directory = options.data_dir + "/state"}));
  raft::Configuration alone;
  alone.voters = {ReplicaOf(identity.node, identity.disk)};
  // Founders must agree on the time, so they read the clock at their first start.
  std::optional<IdClock> clock;
  if (options.founders.empty()) clock = ClockOfRestore(reader->header());
  // A shard without a configuration cannot start, so a founder's must get theirs first.
  StateRestorer restorer(
      {.shards = identity.cluster.shards,
       .advance = options.generation * kRestoreStep,
       .configuration = options.founders.empty() ? raft::EncodeConfiguration(alone) : "",
       .pushes = options.pushes,
       .former_cluster_id = reader->header().cluster_id(),
       .clock = clock},
      store.get());
  std::vector<ShardId> shards = FirstShards(identity.cluster.shards);
  std::erase_if(shards, [&](ShardId shard) {
    return table.is_placed() && !table.rows[shard.value()].HasVoter(identity.node);
  });
  ChosenShards share([&](ShardId shard) { return std::ranges::binary_search(shards, shard); },
                     &restorer);
  ASSIGN_OR_RETURN(backup::v1::Trailer trailer, reader->Read(&share, progress));
  if (!shards.empty()) RETURN_IF_ERROR(restorer.Finish());
  return RestoredNode{.cluster_id = identity.cluster.cluster_id,
                      .trailer = std::move(trailer),
                      .on_their_way = share.census().Total(),
                      .paused_queues = restorer.paused_queues(),
                      .shards = shards};
}

// Each shard's log begins after its state, so nodes that join are sent the state.
absl::Status BeginLogs(const std::string& path, const RestoredNode& restored) {
  ASSIGN_OR_RETURN(const std::unique_ptr<LogStore> log,
                   SegmentLogStore::Open(&PosixFileSystem(), path, {}));
  LogBatch batch;
  uint32_t number = 0;
  for (const backup::v1::ShardSummary& summary : restored.trailer.shards()) {
    const ShardId shard(number++);
    if (!std::ranges::binary_search(restored.shards, shard)) {
      // On a log that was never written, a founder would begin a new, empty shard.
      batch.SetHardState(shard, {.term = Term(1), .vote = ReplicaId(), .commit = LogIndex()});
      continue;
    }
    const LogIndex index(summary.index());
    const Term term = RestoredTerm(Term(summary.term()));
    batch.Reset(shard, index, term);
    batch.SetHardState(shard, {.term = term, .vote = ReplicaId(), .commit = index});
  }
  RETURN_IF_ERROR(log->Write(batch, SyncMode::kNow));
  return log->Seal();
}

}  // namespace

absl::StatusOr<RestoredNode> RestoreNode(const NodeRestoreOptions& options, BackupReader* reader,
                                         const BackupProgress& progress) {
  const std::string& path = options.data_dir;
  const std::string mark = absl::StrCat(path, "/", kRestoringFolder);
  RETURN_IF_ERROR(CheckIdClock(ClockOfRestore(reader->header()), options.generation));
  ASSIGN_OR_RETURN(const PlacementTable table, RestoredPlacement(options, reader->header()));
  ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, ClaimForRestore(path, mark));
  ASSIGN_OR_RETURN(const Identity identity, DrawIdentity(mark, options, reader->header(), table));
  ASSIGN_OR_RETURN(RestoredNode restored, RestoreState(options, identity, table, reader, progress));
  if (!options.founders.empty()) restored.origin = RestoredOrigin(options, reader->header(), table);
  RETURN_IF_ERROR(BeginLogs(path + "/log", restored));
  FileSystem& files = PosixFileSystem();
  ASSIGN_OR_RETURN(const std::vector<std::string> marked, files.List(mark));
  for (const std::string& name : marked) {
    if (std::ranges::count(kRestoredNames, name) == 0) continue;
    RETURN_IF_ERROR(files.Rename(absl::StrCat(mark, "/", name), absl::StrCat(path, "/", name)));
  }
  RETURN_IF_ERROR(files.SyncDirectory(path));
  RETURN_IF_ERROR(MirrorSecurityRecord(path));
  RETURN_IF_ERROR(files.Rename(mark + "/identity.json", path + "/identity.json"));
  RETURN_IF_ERROR(files.SyncDirectory(path));
  std::error_code ignored;  // the directory may have its own, and works without one
  std::filesystem::copy_file(mark + "/.gitignore", path + "/.gitignore", ignored);
  RETURN_IF_ERROR(RemoveTree(mark));
  RETURN_IF_ERROR(files.SyncDirectory(path));
  return restored;
}

}  // namespace holdfast
