#include "server/services/backup/backup_sessions.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/backup_format.h"

namespace holdfast {
namespace {

constexpr uint64_t kBackupChunkBytes = 256 << 10;

absl::StatusOr<uint32_t> StoredLevel(const StateSnapshot& rows, ShardId shard) {
  ASSIGN_OR_RETURN(const std::optional<std::string> value,
                   rows.Get(Table::kMeta, SmallRowKeyBytes(shard, GlobalsKey())));
  if (!value.has_value()) return GlobalsRow().machine_version;
  ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(GlobalsKey(), *value));
  return std::get<GlobalsRow>(row).machine_version;
}

}  // namespace

absl::Status BackupSessions::Open(const backup::v1::BeginBackupRequest& request) {
  if (request.backup_id() == 0) return absl::InvalidArgumentError("backup_id must not be 0");
  if (!parts_.disk_has_room()) {
    return absl::FailedPreconditionError(
        "the node's disk is too full for a backup: free some space, or use another node");
  }
  const int64_t now = parts_.cut.clocks->MonotonicMicros();
  if (sessions_.size() >= kSessionsMax) {
    const auto idlest = std::min_element(
        sessions_.begin(), sessions_.end(),
        [](const auto& a, const auto& b) { return a.second.used_micros < b.second.used_micros; });
    if (now - idlest->second.used_micros < kYieldMicros) {
      return absl::ResourceExhaustedError(
          absl::StrCat("the node is serving ", kSessionsMax, " backups, which is the limit"));
    }
    spdlog::warn("backup {:016x} was idle and makes room for another one", idlest->first);
    idlest->second.cut->Abandon();
    sessions_.erase(idlest);
  }
  Session& session = sessions_[request.backup_id()];
  session.header = parts_.describe();
  session.header.set_format(kBackupFormat);
  session.header.set_backup_id(request.backup_id());
  session.header.set_start_time_micros(parts_.cut.clocks->WallMicros());
  session.header.set_stale(request.stale());
  session.begun_micros = now;
  session.cut = std::make_unique<BackupCut>(
      parts_.cut, session.header.shards(),
      request.stale() ? BackupCut::Freshness::kStale : BackupCut::Freshness::kAcknowledged);
  return absl::OkStatus();
}

absl::Status BackupSessions::TryToPin(Session* session) {
  ASSIGN_OR_RETURN(BackupCut::Rows rows, session->cut->Poll());
  if (rows == nullptr) return absl::OkStatus();
  for (uint32_t i = 0; i < session->header.shards(); ++i) {
    // During an upgrade, a shard can be ahead of the table of members.
    ASSIGN_OR_RETURN(const uint32_t level, StoredLevel(*rows, ShardId(i)));
    session->header.set_feature_level(std::max(level, session->header.feature_level()));
  }
  session->rows = std::move(rows);
  spdlog::info("backup {:016x} has begun", session->header.backup_id());
  return absl::OkStatus();
}

absl::Status BackupSessions::Begin(const backup::v1::BeginBackupRequest& request,
                                   backup::v1::BeginBackupResponse* response) {
  if (!sessions_.contains(request.backup_id())) RETURN_IF_ERROR(Open(request));
  Session& session = sessions_[request.backup_id()];
  session.used_micros = parts_.cut.clocks->MonotonicMicros();
  if (session.rows == nullptr) {
    if (absl::Status status = TryToPin(&session); !status.ok()) {
      sessions_.erase(request.backup_id());
      return status;
    }
  }
  if (session.rows != nullptr) *response->mutable_header() = session.header;
  return absl::OkStatus();
}

absl::Status BackupSessions::StartShard(ShardId shard, Session* session) {
  if (shard.value() >= session->header.shards()) {
    return absl::InvalidArgumentError(absl::StrCat("there is no shard ", shard.value()));
  }
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*session->rows, shard));
  CHECK(applied.has_value());
  session->shard = std::make_unique<PinnedSnapshot>(
      ShardSnapshotDescriptor{.id = SnapshotId(session->header.backup_id()),
                              .shard = shard,
                              .index = applied->index,
                              .term = applied->term,
                              .state_hash = applied->state_hash,
                              .layout_version = kLayoutVersion,
                              .configuration = applied->configuration},
      session->rows, session->used_micros);
  session->cursors = {{0, ""}};
  return absl::OkStatus();
}

absl::Status BackupSessions::Read(const backup::v1::ReadBackupRequest& request,
                                  backup::v1::ReadBackupResponse* response) {
  const auto found = sessions_.find(request.backup_id());
  if (found == sessions_.end() || found->second.rows == nullptr) {
    return absl::FailedPreconditionError(
        "the node has restarted or ended this backup, and its log says why. Start the backup "
        "again");
  }
  Session& session = found->second;
  session.used_micros = parts_.cut.clocks->MonotonicMicros();
  const ShardId shard(request.shard());
  if (request.chunk() == 0) RETURN_IF_ERROR(StartShard(shard, &session));
  const auto cursor = session.cursors.find(request.chunk());
  if (cursor == session.cursors.end() || session.shard->descriptor().shard != shard) {
    return absl::InvalidArgumentError(
        absl::StrCat("chunk ", request.chunk(), " of shard ", shard.value(), " is out of order"));
  }
  ASSIGN_OR_RETURN(ExportedChunk chunk, session.shard->Read(cursor->second, kBackupChunkBytes));
  session.cursors.erase(session.cursors.begin(), cursor);
  if (!chunk.last) session.cursors[request.chunk() + 1] = std::move(chunk.next);
  response->set_chunk(std::move(chunk.data));
  return absl::OkStatus();
}

void BackupSessions::End(uint64_t backup_id) {
  const auto found = sessions_.find(backup_id);
  if (found == sessions_.end()) return;
  found->second.cut->Abandon();
  sessions_.erase(found);
  spdlog::info("backup {:016x} has ended", backup_id);
}

void BackupSessions::Expire() {
  const int64_t now = parts_.cut.clocks->MonotonicMicros();
  std::erase_if(sessions_, [&](const auto& entry) {
    const char* why = nullptr;
    if (now - entry.second.used_micros > kIdleMicrosMax) why = "its client has stopped reading";
    if (now - entry.second.begun_micros > kAgeMicrosMax) why = "it takes too long: raise --rate";
    if (!parts_.disk_has_room()) why = "the disk is nearly full";
    if (why == nullptr) return false;
    spdlog::warn("backup {:016x} is cancelled, because {}", entry.first, why);
    entry.second.cut->Abandon();
    return true;
  });
}

}  // namespace holdfast
