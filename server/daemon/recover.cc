#include "server/daemon/recover.h"

#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/errno_status.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "replication/node/group.h"
#include "replication/raft/config_changer.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/data_dir/restoring.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/members/recovery.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/daemon/clock_keeper.h"
#include "server/engine/node/node_engine.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/shard_recovery.h"
#include "storage/log/segment_log_store.h"
#include "storage/posix_file_system.h"
#include "storage/rocksdb/rocksdb_state_store.h"

namespace holdfast {
namespace {

// A node that does not run, in order of construction.
struct StoppedNode {
  std::unique_ptr<DataDir> data;
  MembersView members;
  std::string placement;  // as it is stored
  std::unique_ptr<LogStore> log;
  std::unique_ptr<StateStore> state;
  std::vector<CopyPosition> positions;

  const Identity& identity() const { return data->identity(); }
  ReplicaId replica() const { return ReplicaOf(identity().node, identity().disk); }
};

absl::StatusOr<StoppedNode> Open(const std::string& path) {
  StoppedNode node;
  ASSIGN_OR_RETURN(node.data, DataDir::OpenForRepair(path));
  ASSIGN_OR_RETURN(node.members, KnownMembers(*node.data));
  ASSIGN_OR_RETURN(node.placement, node.data->ReadPlacement());
  ASSIGN_OR_RETURN(node.log, SegmentLogStore::Open(&PosixFileSystem(), node.data->log_path(), {}));
  RocksDbStateStoreOptions state;
  state.directory = node.data->state_path();
  ASSIGN_OR_RETURN(node.state, OpenRocksDbStateStore(state));
  ASSIGN_OR_RETURN(node.positions,
                   Positions(node.identity().cluster.shards, *node.log, *node.state));
  return node;
}

const char* RoleIn(const CopyPosition& position, ReplicaId replica) {
  if (position.last == LogIndex()) return "none";
  if (raft::IsVoter(position.configuration, replica)) return "voter";
  return raft::IsMember(position.configuration, replica) ? "learner" : "removed";
}

std::string TimeOf(const CopyPosition& position) {
  if (position.time == LogTime()) return "-";
  const auto micros = static_cast<int64_t>(position.time.micros());
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(micros),
                          absl::UTCTimeZone());
}

// --- What is there.

nlohmann::json RecoveryJson(const StoppedNode& node) {
  nlohmann::json members = nlohmann::json::array();
  for (const auto& [id, member] : node.members.members) {
    members.push_back({{"node_id", id.value()}, {"address", member.address}});
  }
  nlohmann::json shards = nlohmann::json::array();
  for (const CopyPosition& position : node.positions) {
    shards.push_back({{"shard", position.shard.value()},
                      {"role", RoleIn(position, node.replica())},
                      {"term", position.term.value()},
                      {"last", position.last.value()},
                      {"committed", position.committed.value()},
                      {"flushed", position.flushed.value()},
                      {"last_entry_at", TimeOf(position)}});
  }
  return {{"node_id", node.identity().node.value()},
          {"cluster_id", node.identity().cluster.cluster_id},
          {"members", std::move(members)},
          {"shards", std::move(shards)}};
}

void PrintText(const StoppedNode& node) {
  std::printf("node %" PRIu64 " of cluster %s; its members: %s\n", node.identity().node.value(),
              node.identity().cluster.cluster_id.c_str(),
              absl::StrJoin(node.members.members, ", ", [](std::string* out, const auto& member) {
                absl::StrAppend(out, member.first.value());
              }).c_str());
  std::printf("%-6s %-8s %8s %12s %12s %12s  %s\n", "SHARD", "ROLE", "TERM", "LAST", "COMMITTED",
              "FLUSHED", "LAST ENTRY AT");
  for (const CopyPosition& position : node.positions) {
    std::printf("%-6u %-8s %8" PRIu64 " %12" PRIu64 " %12" PRIu64 " %12" PRIu64 "  %s\n",
                position.shard.value(), RoleIn(position, node.replica()), position.term.value(),
                position.last.value(), position.committed.value(), position.flushed.value(),
                TimeOf(position).c_str());
  }
  std::printf(
      "Later entries are lost if only the lost nodes had them. Of two survivors, the one with\n"
      "the larger (TERM, LAST) has more of a shard. Commands after COMMITTED may never have been\n"
      "acknowledged, but the recovery executes them.\n");
}

// --- What is done.

bool IsAlone(const StoppedNode& node) {
  const Identity& identity = node.identity();
  const std::vector<ReplicaId> voters = {node.replica()};
  const auto only_voter = [&voters](const CopyPosition& position) {
    raft::Configuration alone;
    alone.voters = voters;
    return position.configuration == alone;
  };
  return !identity.recovery.has_value() && node.members.members.size() == 1 &&
         std::all_of(node.positions.begin(), node.positions.end(), only_voter);
}

absl::Status CheckCopies(const StoppedNode& node) {
  for (const CopyPosition& position : node.positions) {
    if (position.last != LogIndex()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "this node has no copy of shard ", position.shard.value(), ", so its jobs would be lost. ",
        node.placement.empty() ? "Recover from another node"
                               : "The shards are placed on some of the nodes: recover each one "
                                 "that has lost its majority with --shard, or restore a backup"));
  }
  return absl::OkStatus();
}

// As what this node goes on.
ClusterMember Self(const StoppedNode& node) {
  const ClusterMember* const known = node.members.Find(node.identity().node);
  return {.node = node.identity().node,
          .disk = node.identity().disk,
          .address = known == nullptr ? "" : known->address,
          .state = MemberState::kVoter};
}

NodeEngine::Options RecoveryEngineOptions(const Identity& identity) {
  NodeEngine::Options options;
  options.node = identity.node;
  options.disk = identity.disk;
  options.incarnation = identity.incarnation;
  options.cluster_id = identity.cluster.cluster_id;
  options.shards = identity.cluster.shards;
  options.loops = std::min(2u, identity.cluster.shards);
  return options;
}

void EndRecoveryAtOnce(const absl::Status& status) {
  std::fprintf(stderr, "cannot continue: %s\n", Printable(status.ToString()).c_str());
  _exit(1);  // a crash is always safe
}

absl::Status RemoveForRecovery(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? ErrnoStatus(error.value(), "remove " + path) : absl::OkStatus();
}

absl::Status MakeAlone(StoppedNode* node) {
  RETURN_IF_ERROR(CheckCopies(*node));
  const ClusterMember self = Self(*node);
  if (!node->identity().recovery.has_value()) {
    ASSIGN_OR_RETURN(InitialCluster made,
                     MakeCluster(node->identity().cluster.shards,
                                 {{.node = self.node, .disk = self.disk, .address = self.address}},
                                 node->identity().level));
    RETURN_IF_ERROR(node->data->BeginRecovery(std::move(made)));
  }
  ClockKeeper clock(node->data.get());
  NodeEngine::Options engine = RecoveryEngineOptions(node->identity());
  // Until the members first change, the log has no record of the cluster's level.
  engine.level = node->members.level;
  engine.clock = clock.clock();
  ASSIGN_OR_RETURN(const MembersView members,
                   GoOnAlone(engine, self, node->log.get(), node->state.get(), EndRecoveryAtOnce));
  // The next write syncs the directory.
  RETURN_IF_ERROR(RemoveForRecovery(node->data->path() + "/placement"));
  RETURN_IF_ERROR(node->data->WriteMembers(EncodeMembers(members)));
  RETURN_IF_ERROR(ForgetDamage(node->data->path()));
  return node->data->EndRecovery();
}

std::string WhatNext(const StoppedNode& node, const std::string& path) {
  const uint64_t id = node.identity().node.value();
  return absl::StrCat(
      "node ", id, " is the only member of the new cluster ", node.identity().cluster.cluster_id,
      ".\n"
      "Start it: holdfast serve --data-dir ",
      path, " --node-id ", id,
      " (without --initial-cluster).\n"
      "Then add other nodes on empty data directories: holdfast cluster add, then holdfast serve "
      "--join.\n"
      "The new cluster refuses the data directories of the old cluster's other nodes.\n");
}

// --- One shard.

absl::StatusOr<RecoveredShard> RecoverInScratch(const ShardRecovery& recovery, StoppedNode* node,
                                                const std::string& folder) {
  RETURN_IF_ERROR(RemoveForRecovery(folder));
  RETURN_IF_ERROR(PosixFileSystem().CreateDirectory(folder));
  ASSIGN_OR_RETURN(const std::unique_ptr<LogStore> log,
                   SegmentLogStore::Open(&PosixFileSystem(), folder + "/log", {}));
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStore> state,
                   OpenRocksDbStateStore({.directory = folder + "/state"}));
  return RecoverOneShard(recovery, {node->log.get(), node->state.get()}, {log.get(), state.get()});
}

absl::StatusOr<RecoveredShard> RecoverShardOf(const RecoverConfig& config, ShardId shard,
                                              StoppedNode* node) {
  if (node->identity().recovery.has_value()) {
    return absl::FailedPreconditionError(
        "a recovery of the whole cluster was interrupted: run it again, without --shard");
  }
  ShardRecovery recovery = {.shard = shard,
                            .generation = config.generation,
                            .engine = RecoveryEngineOptions(node->identity()),
                            .on_fatal = EndRecoveryAtOnce,
                            .members = node->members};
  if (!node->placement.empty()) {
    ASSIGN_OR_RETURN(recovery.table, DecodePlacement(node->placement));
  }
  std::optional<BackupReader> backup;
  if (!config.backup.empty()) {
    ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(config.backup));
    recovery.backup = &backup.emplace(std::move(reader));
    recovery.source = ShardRecovery::Source::kBackup;
  }
  if (config.from_nothing) recovery.source = ShardRecovery::Source::kNothing;
  ClockKeeper clock(node->data.get());
  recovery.engine.clock = clock.clock();
  const std::string folder = absl::StrCat(node->data->path(), "/", kRecoveringFolder);
  absl::StatusOr<RecoveredShard> recovered = RecoverInScratch(recovery, node, folder);
  const absl::Status removed = RemoveForRecovery(folder);
  if (recovered.ok() && !removed.ok()) return removed;
  // The shard now depends on this data. The node must not wait for others to rebuild it.
  if (recovered.ok()) RETURN_IF_ERROR(ForgetDamage(node->data->path()));
  return recovered;
}

std::string WhatNextForShard(const RecoverConfig& config, ShardId shard,
                             const RecoveredShard& recovered) {
  constexpr char kStart[] =
      "Start this node as before. The cluster then copies the shard to other nodes.\n"
      "Recover this shard on no other node, and remove the lost ones: holdfast cluster remove.\n";
  if (recovered.was_done) {
    return absl::StrCat("Nothing to do: this node has generation ", recovered.generation,
                        " of shard ", shard.value(), ". To recover it once more, add --generation ",
                        recovered.generation + 1, ".\n", kStart);
  }
  const char* lost = "the changes that only the lost replicas had";
  if (!config.backup.empty()) lost = "all changes since the backup";
  if (config.from_nothing) lost = "all its jobs, queues and schedules";
  return absl::StrCat(
      "This node is the only voter of shard ", shard.value(), ", in generation ",
      recovered.generation, ".\nThe shard has lost ", lost, ", even if they were acknowledged.\n",
      config.from_nothing ? "" : "Its leases have ended, and deleted jobs may run again.\n",
      "Jobs that were on their way to or from it may be missing, or arrive twice.\n",
      shard == ShardId(0) ? "That includes tokens: create the missing ones, and revoke again.\n"
                          : "",
      kStart);
}

absl::Status RunForShard(const RecoverConfig& config, ShardId shard, StoppedNode* node) {
  if (shard.value() >= node->positions.size()) {
    return absl::InvalidArgumentError(absl::StrCat("there is no shard ", shard.value(),
                                                   ": the cluster has 0 to ",
                                                   node->positions.size() - 1));
  }
  node->positions = {node->positions[shard.value()]};
  const bool json = config.format == RecoverConfig::Format::kJson;
  if (!json) PrintText(*node);
  nlohmann::json told = RecoveryJson(*node);
  if (config.action == RecoverConfig::Action::kRecover) {
    ASSIGN_OR_RETURN(const RecoveredShard recovered, RecoverShardOf(config, shard, node));
    if (!json) std::printf("%s", WhatNextForShard(config, shard, recovered).c_str());
    told["recovered_generation"] = recovered.generation;
  }
  if (json) std::printf("%s\n", PrintableJson(told.dump(2)).c_str());
  return absl::OkStatus();
}

absl::Status Run(const RecoverConfig& config) {
  const bool json = config.format == RecoverConfig::Format::kJson;
  ASSIGN_OR_RETURN(StoppedNode node, Open(config.data_dir));
  if (config.shard.has_value()) return RunForShard(config, ShardId(*config.shard), &node);
  if (!json) PrintText(node);
  nlohmann::json told = json ? RecoveryJson(node) : nlohmann::json();
  if (config.action == RecoverConfig::Action::kRecover) {
    if (IsAlone(node)) {
      if (!json) std::printf("Nothing to do: this node is already the only member.\n");
    } else {
      RETURN_IF_ERROR(MakeAlone(&node));
      if (!json) std::printf("%s", WhatNext(node, config.data_dir).c_str());
    }
    told["recovered_cluster_id"] = node.identity().cluster.cluster_id;
  }
  if (json) std::printf("%s\n", PrintableJson(told.dump(2)).c_str());
  return absl::OkStatus();
}

}  // namespace

int Recover(const RecoverConfig& config) {
  const absl::Status status = Run(config);
  if (status.ok()) return 0;
  std::fprintf(stderr, "holdfast cluster recover: %s\n", Printable(status.ToString()).c_str());
  return 1;
}

}  // namespace holdfast
