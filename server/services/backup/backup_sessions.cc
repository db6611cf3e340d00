#include "server/services/backup/backup_sessions.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/backup_format.h"

namespace holdfast {
namespace {

constexpr uint64_t kBackupChunkBytes = 256 << 10;

BackupFreshness BackupFreshnessOf(bool is_stale) {
  return is_stale ? BackupFreshness::kStale : BackupFreshness::kAcknowledged;
}

absl::Status BackupHasEnded(uint64_t node) {
  return absl::FailedPreconditionError(absl::StrCat(
      "node ", node,
      " has restarted or ended this backup, and its log says why. Start the backup again"));
}

// For a call that does not name its node, and so may have reached the wrong one.
absl::Status BackupIsUnknown(uint64_t node) {
  return absl::FailedPreconditionError(absl::StrCat(
      "node ", node,
      " does not serve this backup. If a proxy spreads the calls over several nodes, upgrade the "
      "command and all nodes, or connect to one node. Otherwise, the node has restarted or ended "
      "the backup: start it again"));
}

absl::Status NoSuchBackupShard(uint32_t shard) {
  return absl::InvalidArgumentError(absl::StrCat("there is no shard ", shard));
}

}  // namespace

void BackupSessions::Session::Abandon() {
  if (own_cut != nullptr) own_cut->Abandon();
  if (cluster_cut != nullptr) cluster_cut->Abandon();
}

absl::Status BackupSessions::MakeRoom() {
  if (!parts_.disk_has_room()) {
    return absl::FailedPreconditionError(
        "the node's disk is too full for a backup: free some space, or use another node");
  }
  if (sessions_.size() < kSessionsMax) return absl::OkStatus();
  const auto idlest = std::min_element(
      sessions_.begin(), sessions_.end(),
      [](const auto& a, const auto& b) { return a.second.used_micros < b.second.used_micros; });
  if (parts_.cut.clocks->MonotonicMicros() - idlest->second.used_micros < kYieldMicros) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the node is serving ", kSessionsMax, " backups, which is the limit"));
  }
  spdlog::warn("backup {:016x} was idle and makes room for another one", idlest->first);
  idlest->second.Abandon();
  sessions_.erase(idlest);
  return absl::OkStatus();
}

absl::StatusOr<BackupSessions::Session*> BackupSessions::Open(uint64_t backup_id) {
  if (backup_id == 0) return absl::InvalidArgumentError("backup_id must not be 0");
  const int64_t now = parts_.cut.clocks->MonotonicMicros();
  if (!sessions_.contains(backup_id)) {
    RETURN_IF_ERROR(MakeRoom());
    sessions_[backup_id].begun_micros = now;
  }
  Session& session = sessions_[backup_id];
  session.used_micros = now;
  return &session;
}

// --- For a client.

void BackupSessions::BeginCut(const backup::v1::BeginBackupRequest& request,
                              Session* session) const {
  backup::v1::Header& header = session->header;
  header = parts_.describe();
  header.set_format(kBackupFormat);
  header.set_backup_id(request.backup_id());
  header.set_start_time_micros(parts_.cut.clocks->WallMicros());
  header.set_stale(request.stale());
  const BackupFreshness freshness = BackupFreshnessOf(request.stale());
  if (!parts_.is_placed()) {
    session->own_cut = std::make_unique<BackupCut>(parts_.cut, header.shards(), freshness);
    return;
  }
  session->cluster_cut = std::make_unique<ClusterCut>(ClusterCut::Parts{.clocks = parts_.cut.clocks,
                                                                        .engine = parts_.cut.engine,
                                                                        .peers = parts_.peers,
                                                                        .sources = parts_.sources},
                                                      request.backup_id(), freshness);
}

absl::Status BackupSessions::PollCut(Session* session) {
  if (session->own_cut != nullptr) {
    ASSIGN_OR_RETURN(session->pinned.rows, session->own_cut->Poll());
    session->is_cut = session->pinned.rows != nullptr;
  } else {
    ASSIGN_OR_RETURN(session->is_cut, session->cluster_cut->Poll());
  }
  if (!session->is_cut) return absl::OkStatus();
  // During an upgrade, a shard can be ahead of the table of members.
  const uint32_t level =
      session->own_cut != nullptr ? session->own_cut->level() : session->cluster_cut->level();
  session->header.set_feature_level(std::max(level, session->header.feature_level()));
  spdlog::info("backup {:016x} has begun", session->header.backup_id());
  return absl::OkStatus();
}

absl::Status BackupSessions::Begin(const backup::v1::BeginBackupRequest& request,
                                   backup::v1::BeginBackupResponse* response) {
  ASSIGN_OR_RETURN(Session* const session, Open(request.backup_id()));
  if (session->share != nullptr && !session->has_client()) {
    return absl::InvalidArgumentError(
        "another node serves this backup_id. If a proxy spreads the calls over several nodes, "
        "upgrade the command and all nodes, or connect to one node");
  }
  // The cluster has just been placed, so this node may drop shards before they are pinned.
  if (session->own_cut != nullptr && !session->is_cut && parts_.is_placed()) {
    std::exchange(session->own_cut, nullptr)->Abandon();
  }
  if (!session->has_client()) BeginCut(request, session);
  if (!session->is_cut) {
    if (absl::Status status = PollCut(session); !status.ok()) {
      sessions_.erase(request.backup_id());
      return status;
    }
  }
  response->set_node_id(session->header.node_id());
  if (session->is_cut) *response->mutable_header() = session->header;
  return absl::OkStatus();
}

void BackupSessions::Read(const backup::v1::ReadBackupRequest& request,
                          BackupPeers::Done<backup::v1::ReadBackupResponse> done) {
  const auto found = sessions_.find(request.backup_id());
  if (found == sessions_.end() || !found->second.is_cut) {
    const uint64_t self = parts_.describe().node_id();
    return done(request.node_id() == 0 ? BackupIsUnknown(self) : BackupHasEnded(self));
  }
  Session& session = found->second;
  session.used_micros = parts_.cut.clocks->MonotonicMicros();
  if (session.cluster_cut != nullptr) return session.cluster_cut->Read(request, std::move(done));
  if (request.shard() >= session.header.shards()) return done(NoSuchBackupShard(request.shard()));
  done(ReadPinned(request, &session.pinned));
}

void BackupSessions::End(uint64_t backup_id) {
  const auto found = sessions_.find(backup_id);
  if (found == sessions_.end()) return;
  found->second.Abandon();
  sessions_.erase(found);
  spdlog::info("backup {:016x} has ended", backup_id);
}

// --- For a share.

absl::Status BackupSessions::CheckShare(const backup::v1::PinShareRequest& request) const {
  const auto& shards = request.shards();
  if (request.attempt() == 0 || shards.empty() ||
      std::ranges::adjacent_find(shards, std::greater_equal()) != shards.end()) {
    return absl::InvalidArgumentError("a share needs an attempt, and shards in ascending order");
  }
  const uint32_t last = *shards.rbegin();
  if (last >= parts_.describe().shards()) return NoSuchBackupShard(last);
  const auto found = sessions_.find(request.backup_id());
  if (found == sessions_.end()) return absl::OkStatus();
  if (found->second.own_cut != nullptr || found->second.attempt > request.attempt()) {
    return absl::AbortedError("the backup has gone on without this attempt");
  }
  return absl::OkStatus();
}

absl::StatusOr<backup::v1::PinShareResponse> BackupSessions::PinShare(
    const backup::v1::PinShareRequest& request) {
  RETURN_IF_ERROR(CheckShare(request));
  ASSIGN_OR_RETURN(Session* const session, Open(request.backup_id()));
  if (session->share == nullptr || session->attempt < request.attempt()) {
    std::vector<ShardId> shards;
    for (const uint32_t shard : request.shards()) shards.emplace_back(shard);
    session->attempt = request.attempt();
    session->pin_id = 0;
    session->pinned = Pinned();
    session->share = std::make_unique<StorePin>(parts_.cut.ForPin(), std::move(shards),
                                                BackupFreshnessOf(request.stale()));
  }
  StorePin& share = *session->share;
  backup::v1::PinShareResponse response;
  const absl::StatusOr<bool> is_pinned = share.Poll();
  if (!is_pinned.ok()) {
    for (const ShardId shard : share.Refused()) response.add_refused(shard.value());
    if (response.refused().empty()) return is_pinned.status();
    response.set_refusal(std::string(is_pinned.status().message()));
    return response;
  }
  if (!*is_pinned) return response;
  if (session->pin_id == 0) {
    // The time of day keeps a restarted node from repeating an id.
    last_pin_id_ =
        std::max(last_pin_id_ + 1, static_cast<uint64_t>(parts_.cut.clocks->WallMicros()));
    session->pin_id = last_pin_id_;
    session->pinned.rows = share.rows();
  }
  response.set_pin_id(session->pin_id);
  response.set_traffic(share.traffic());
  response.set_feature_level(share.level());
  return response;
}

absl::StatusOr<backup::v1::ReadBackupResponse> BackupSessions::ReadShare(
    const backup::v1::ReadShareRequest& request) {
  const backup::v1::ReadBackupRequest& read = request.read();
  const auto found = sessions_.find(read.backup_id());
  if (found == sessions_.end() || request.pin_id() == 0 ||
      found->second.pin_id != request.pin_id()) {
    return BackupHasEnded(parts_.describe().node_id());
  }
  Session& session = found->second;
  session.used_micros = parts_.cut.clocks->MonotonicMicros();
  if (!std::ranges::binary_search(session.share->shards(), ShardId(read.shard()))) {
    return NoSuchBackupShard(read.shard());
  }
  return ReadPinned(read, &session.pinned);
}

void BackupSessions::HoldShare(const backup::v1::HoldShareRequest& request) {
  const auto found = sessions_.find(request.backup_id());
  if (found == sessions_.end()) return;
  Session& session = found->second;
  if (session.share == nullptr || session.attempt > request.attempt()) return;
  if (!request.release()) {
    session.used_micros = parts_.cut.clocks->MonotonicMicros();
  } else if (session.has_client()) {
    session.share = nullptr;
    session.pin_id = 0;
    session.pinned = Pinned();
  } else {
    sessions_.erase(found);
  }
}

// --- For both.

absl::Status BackupSessions::StartShard(const backup::v1::ReadBackupRequest& request,
                                        Pinned* pinned) const {
  const ShardId shard(request.shard());
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*pinned->rows, shard));
  CHECK(applied.has_value());
  pinned->shard = std::make_unique<PinnedSnapshot>(
      ShardSnapshotDescriptor{.id = SnapshotId(request.backup_id()),
                              .shard = shard,
                              .index = applied->index,
                              .term = applied->term,
                              .state_hash = applied->state_hash,
                              .layout_version = kLayoutVersion,
                              .configuration = applied->configuration},
      pinned->rows, parts_.cut.clocks->MonotonicMicros());
  pinned->cursors = {{0, ""}};
  return absl::OkStatus();
}

absl::StatusOr<backup::v1::ReadBackupResponse> BackupSessions::ReadPinned(
    const backup::v1::ReadBackupRequest& request, Pinned* pinned) const {
  if (request.chunk() == 0) RETURN_IF_ERROR(StartShard(request, pinned));
  const auto cursor = pinned->cursors.find(request.chunk());
  if (cursor == pinned->cursors.end() ||
      pinned->shard->descriptor().shard != ShardId(request.shard())) {
    return absl::InvalidArgumentError(
        absl::StrCat("chunk ", request.chunk(), " of shard ", request.shard(), " is out of order"));
  }
  ASSIGN_OR_RETURN(ExportedChunk chunk, pinned->shard->Read(cursor->second, kBackupChunkBytes));
  pinned->cursors.erase(pinned->cursors.begin(), cursor);
  if (!chunk.last) pinned->cursors[request.chunk() + 1] = std::move(chunk.next);
  backup::v1::ReadBackupResponse response;
  response.set_chunk(std::move(chunk.data));
  return response;
}

void BackupSessions::Expire() {
  const int64_t now = parts_.cut.clocks->MonotonicMicros();
  for (auto entry = sessions_.begin(); entry != sessions_.end();) {
    Session& session = entry->second;
    const char* why = nullptr;
    if (now - session.used_micros > kIdleMicrosMax) why = "its client has stopped reading";
    if (now - session.begun_micros > kAgeMicrosMax) why = "it takes too long: raise --rate";
    if (!parts_.disk_has_room()) why = "the disk is nearly full";
    if (why == nullptr) {
      ++entry;
      continue;
    }
    spdlog::warn("backup {:016x} is cancelled, because {}", entry->first, why);
    session.Abandon();
    entry = sessions_.erase(entry);
  }
}

}  // namespace holdfast
