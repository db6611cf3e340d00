#include "server/services/backup/backup_service.h"

#include <optional>
#include <utility>

#include "base/disk_space.h"
#include "base/version.h"
#include "server/api/failure.h"
#include "server/cluster/data_dir/disk_reserve.h"

namespace holdfast {
namespace {

constexpr int64_t kExpireBackupsMicros = 1'000'000;

void FindBackupPosition(NodeEngine* engine, ShardId id, BackupCut::Freshness freshness,
                        BackupCut::PositionDone done) {
  Executor* const loop = engine->loop(engine->LoopIndexOf(id));
  loop->Post([shard = engine->shard(id), freshness, done = std::move(done)] {
    if (freshness == BackupCut::Freshness::kStale) return done(shard->applied().index);
    shard->barriers()->AfterBarrier([shard, done](const absl::Status& status) {
      if (!status.ok()) return done(status);
      done(shard->applied().index);
    });
  });
}

BackupSessions::Parts SessionParts(const BackupService::Parts& node, const Executor* loop) {
  BackupSessions::Parts parts;
  parts.cut.clocks = loop;
  parts.cut.engine = node.engine->router();
  parts.cut.store = node.store;
  parts.describe = [node] {
    backup::v1::Header header;
    header.set_cluster_id(node.engine->options().cluster_id);
    header.set_node_id(node.engine->options().node.value());
    header.set_shards(node.engine->options().shards);
    header.set_feature_level(node.membership->Get()->level.value());
    header.set_version(kVersion);
    header.set_wall_shift_micros(node.engine->router()->Info().wall_shift.Now().micros());
    return header;
  };
  parts.cut.find_position = std::bind_front(FindBackupPosition, node.engine);
  parts.cut.flush_soon = [engine = node.engine] { engine->FlushSoon(); };
  parts.disk_has_room = [node] {
    const std::optional<DiskSpace> space = DiskSpaceOf(node.data_path);
    return !space.has_value() ||
           space->free_bytes >=
               DiskReserve::BytesFor(node.disk_free_bytes_min, space->total_bytes) / 2;
  };
  return parts;
}

}  // namespace

BackupService::BackupService(const Parts& parts)
    : Service("holdfast.backup.v1.Backup", rpc::Audience::kOperators),
      sessions_(SessionParts(parts, &loop_)) {
  Serve("BeginBackup", &BackupService::BeginBackup);
  Serve("ReadBackup", &BackupService::ReadBackup);
  Serve("EndBackup", &BackupService::EndBackup);
  loop_.Post([this] { KeepExpiring(); });
}

BackupService::~BackupService() { loop_.Stop(); }

void BackupService::KeepExpiring() {
  sessions_.Expire();
  loop_.RunAt(loop_.MonotonicMicros() + kExpireBackupsMicros, [this] { KeepExpiring(); });
}

void BackupService::Run(rpc::Call* call, std::function<absl::Status()> work) {
  const auto finish = [this, call](const absl::Status& status) {
    --calls_;
    call->Finish(status.ok() ? grpc::Status::OK : FailureOf(status).ToGrpc());
  };
  if (++calls_ > kCallsMax) {
    finish(absl::ResourceExhaustedError("too many backup calls are waiting"));
  } else {
    loop_.Post([finish, work = std::move(work)] { finish(work()); });
  }
}

void BackupService::BeginBackup(rpc::Call* call, const backup::v1::BeginBackupRequest* request,
                                backup::v1::BeginBackupResponse* response) {
  Run(call, [this, request, response] { return sessions_.Begin(*request, response); });
}

void BackupService::ReadBackup(rpc::Call* call, const backup::v1::ReadBackupRequest* request,
                               backup::v1::ReadBackupResponse* response) {
  Run(call, [this, request, response] { return sessions_.Read(*request, response); });
}

void BackupService::EndBackup(rpc::Call* call, const backup::v1::EndBackupRequest* request,
                              backup::v1::EndBackupResponse*) {
  Run(call, [this, request] {
    sessions_.End(request->backup_id());
    return absl::OkStatus();
  });
}

}  // namespace holdfast
