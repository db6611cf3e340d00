#include "server/daemon/stopped_node.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "replication/node/group.h"
#include "replication/raft/config_changer.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/data_dir/restoring.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/services/backup/shard_recovery.h"
#include "storage/log/segment_log_store.h"
#include "storage/posix_file_system.h"
#include "storage/rocksdb/rocksdb_state_store.h"

namespace holdfast {
namespace {

absl::Status UseScratchStores(const std::string& folder,
                              absl::FunctionRef<absl::Status(const RecoveryStores&)> use) {
  RETURN_IF_ERROR(RemoveRecoveryFiles(folder));
  RETURN_IF_ERROR(PosixFileSystem().CreateDirectory(folder));
  ASSIGN_OR_RETURN(const std::unique_ptr<LogStore> log,
                   SegmentLogStore::Open(&PosixFileSystem(), folder + "/log", {}));
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStore> state,
                   OpenRocksDbStateStore({.directory = folder + "/state"}));
  return use({log.get(), state.get()});
}

}  // namespace

absl::StatusOr<StoppedNode> StoppedNode::Open(DataDir* data, Access mode) {
  const bool read_only = mode == Access::kReadOnly;
  StoppedNode node;
  node.data = data;
  ASSIGN_OR_RETURN(node.members, KnownMembers(*data));
  ASSIGN_OR_RETURN(const std::string placement, data->ReadPlacement());
  node.table = PlacementTable();
  if (!placement.empty()) node.table = DecodePlacement(placement);
  node.is_damaged = access(DamageMarkOf(data->path()).c_str(), F_OK) == 0;
  // Small segments free the log's preallocated space for the recovery.
  ASSIGN_OR_RETURN(node.log,
                   SegmentLogStore::Open(&PosixFileSystem(), data->log_path(),
                                         {.segment_bytes = 8 << 20, .read_only = read_only}));
  // A compaction would need room, and could fail on a damaged block.
  ASSIGN_OR_RETURN(node.state, OpenRocksDbStateStore({.directory = data->state_path(),
                                                      .compactions_max = 0,
                                                      .read_only = read_only}));
  ASSIGN_OR_RETURN(node.positions,
                   Positions(node.identity().cluster.shards, *node.log, *node.state));
  return node;
}

ReplicaId StoppedNode::replica() const { return ReplicaOf(identity().node, identity().disk); }

NodeEngine::Options StoppedNode::EngineOptions() const {
  NodeEngine::Options options;
  options.node = identity().node;
  options.disk = identity().disk;
  options.incarnation = identity().incarnation;
  options.cluster_id = identity().cluster.cluster_id;
  options.shards = identity().cluster.shards;
  options.loops = std::min(2u, options.shards);
  return options;
}

PlacementRow StoppedNode::RowOf(ShardId shard) const {
  const bool has_row = table.ok() && shard.value() < table->rows.size();
  return has_row ? table->rows[shard.value()] : PlacementRow();
}

RecoveryCase StoppedNode::CaseOf(ShardId shard, const MembersView& latest) const {
  RecoveryCase known = {.shard = shard, .self = identity().node, .row = RowOf(shard)};
  const CopyPosition& copy = positions[shard.value()];
  if (copy.last == LogIndex() || !raft::IsMember(copy.configuration, replica())) return known;
  RecoveryCase::OwnReplica own = {.generation = GenerationOf(copy.term), .is_damaged = is_damaged};
  for (const auto& half : {copy.configuration.voters, copy.configuration.voters_outgoing}) {
    if (half.empty()) continue;
    std::vector<NodeId>& voters = own.voters.emplace_back();
    for (const ReplicaId voter : half) voters.push_back(latest.NodeOf(voter));
  }
  known.own = own;
  return known;
}

RecoveryEvidence::Kept StoppedNode::KeptOf(ShardId shard,
                                           PreparedRecovery::YieldsTo yields_to) const {
  if (yields_to == PreparedRecovery::YieldsTo::kAnyCopy) {
    return {.term = Term(uint64_t{RowOf(shard).generation} << kGenerationShift)};
  }
  const CopyPosition& copy = positions[shard.value()];
  return {.term = copy.term, .last = copy.last, .committed = copy.committed};
}

bool StoppedNode::WasCopied() const {
  // Each start replaces identity.json, but so does the beginning of a recovery.
  const std::string path =
      data->path() + (identity().recovery.has_value() ? "/LOCK" : "/identity.json");
  struct statx file = {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME | STATX_MTIME, &file) != 0) return false;
  // Only a copy can be created after it was last written.
  return (file.stx_mask & STATX_BTIME) != 0 &&
         std::pair(file.stx_btime.tv_sec, file.stx_btime.tv_nsec) >
             std::pair(file.stx_mtime.tv_sec, file.stx_mtime.tv_nsec);
}

bool StoppedNode::HasInstalled(ShardId shard, const PreparedRecovery& recovery) const {
  return recovery.generation > 0 &&
         GenerationOf(positions[shard.value()].term) >= recovery.generation;
}

bool StoppedNode::MayInstall(ShardId shard, const PreparedRecovery& recovery) const {
  return recovery.has_state && recovery.generation > RowOf(shard).generation &&
         recovery.disk == identity().disk && recovery.incarnation == identity().incarnation &&
         !HasInstalled(shard, recovery);
}

absl::Status StoppedNode::Install(ShardId shard, const PreparedRecovery& recovery) {
  {
    ASSIGN_OR_RETURN(const std::unique_ptr<StateStore> prepared,
                     OpenRocksDbStateStore({.directory = PreparedStateOf(*data, shard)}));
    RETURN_IF_ERROR(InstallShard({.shard = shard,
                                  .generation = recovery.generation,
                                  .self = replica(),
                                  .closed_at = RowOf(shard).closed_at},
                                 *prepared, stores()));
  }
  ASSIGN_OR_RETURN(positions, Positions(identity().cluster.shards, *log, *state));
  return absl::OkStatus();
}

absl::Status StoppedNode::InScratch(
    absl::FunctionRef<absl::Status(const RecoveryStores&)> use,
    absl::FunctionRef<absl::Status(const std::string&)> keep) const {
  const std::string folder = absl::StrCat(data->path(), "/", kRecoveringFolder);
  absl::Status status = UseScratchStores(folder, use);
  if (status.ok()) status = keep(folder + "/state");
  status.Update(RemoveRecoveryFiles(folder));
  return status;
}

void EndRecoveryAtOnce(const absl::Status& status) {
  std::fprintf(stderr, "cannot continue: %s\n", Printable(status.ToString()).c_str());
  _exit(1);
}

}  // namespace holdfast
