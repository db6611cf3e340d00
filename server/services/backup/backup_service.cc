#include "server/services/backup/backup_service.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/disk_space.h"
#include "base/status_macros.h"
#include "base/version.h"
#include "server/api/failure.h"
#include "server/cluster/data_dir/disk_reserve.h"
#include "server/services/backup/backup_dialer.h"
#include "server/services/backup/backup_sources.h"

namespace holdfast {
namespace {

constexpr int64_t kExpireBackupsMicros = 1'000'000;
constexpr int64_t kSpreadLastBackupMicros = 5'000'000;

void FindBackupPosition(NodeEngine* engine, ShardId id, BackupCut::Freshness freshness,
                        BackupCut::PositionDone done) {
  Executor* const loop = engine->loop(engine->LoopIndexOf(id));
  loop->Post([engine, id, freshness, done = std::move(done)] {
    Shard* const shard = engine->shard(id);
    const ShardRole& role = engine->leader_client(id)->role();
    if (role.is_placed && engine->group(id)->is_vacant()) return done(LogIndex());
    if (freshness == BackupCut::Freshness::kStale) {
      return done(role.has_copy || !role.is_placed ? shard->applied().index : LogIndex());
    }
    // A replica that passes a barrier is complete, even if it is coming or going.
    shard->barriers()->AfterBarrier([shard, done](const absl::Status& status) {
      if (!status.ok()) return done(status);
      done(shard->applied().index);
    });
  });
}

ClusterCut::Sources FindBackupSources(const BackupService::Parts& node) {
  const std::shared_ptr<const PlacementTable> table = node.table();
  const Membership::View members = node.membership->Get();
  const std::set<NodeId> up = node.nodes_up();
  // The rows may have gone since the backup began. Then every member has every shard.
  PlacementRow everywhere;
  for (const auto& [id, member] : members->members) everywhere.voters.push_back(id);
  ClusterCut::Sources sources;
  for (const ShardId shard : FirstShards(node.engine->options().shards)) {
    sources.push_back(
        BackupSourcesOf({.row = table->is_placed() ? table->rows[shard.value()] : everywhere,
                         .members = *members,
                         .up = up,
                         .self = node.engine->options().node,
                         .leader = node.engine->leaders()->NodeOf(shard)}));
  }
  return sources;
}

BackupSessions::Parts SessionParts(const BackupService::Parts& node, const Executor* loop,
                                   BackupPeers* peers) {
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
    if (node.safeguards) header.set_safeguards(node.safeguards());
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
  parts.is_placed = [table = node.table] { return table != nullptr && table()->is_placed(); };
  parts.peers = peers;
  parts.sources = [node] { return FindBackupSources(node); };
  return parts;
}

}  // namespace

// Both ends of NodeBackup. Calls to this node do not leave the process.
class BackupService::Shares final : public rpc::Service, public BackupPeers {
 public:
  Shares(BackupService* owner, const Parts& parts)
      : Service("holdfast.backup.v1.NodeBackup", rpc::Audience::kNodes),
        owner_(owner),
        self_(parts.engine->options().node),
        cluster_id_(parts.engine->options().cluster_id),
        dialer_(cluster_id_, parts.membership, parts.names) {
    Serve("PinShare", &Shares::PinShare);
    Serve("ReadShare", &Shares::ReadShare);
    Serve("HoldShare", &Shares::HoldShare);
    Serve("RelayBackup", &Shares::RelayBackup);
    Serve("NoteBackup", &Shares::NoteBackup);
  }

  BackupDialer& dialer() { return dialer_; }

  void Pin(NodeId node, backup::v1::PinShareRequest request,
           Done<backup::v1::PinShareResponse> done) override {
    if (node != self_) return dialer_.Pin(node, std::move(request), std::move(done));
    owner_->loop_.Post([this, request, done] { done(sessions().PinShare(request)); });
  }
  void Read(NodeId node, backup::v1::ReadShareRequest request,
            Done<backup::v1::ReadBackupResponse> done) override {
    if (node != self_) return dialer_.Read(node, std::move(request), std::move(done));
    owner_->loop_.Post([this, request, done] { done(sessions().ReadShare(request)); });
  }
  void Hold(NodeId node, backup::v1::HoldShareRequest request) override {
    if (node != self_) return dialer_.Hold(node, std::move(request));
    owner_->loop_.Post([this, request] { sessions().HoldShare(request); });
  }

 private:
  BackupSessions& sessions() { return owner_->sessions_; }

  void RunFor(const std::string& cluster_id, rpc::Call* call, std::function<void()> work) {
    if (cluster_id == cluster_id_) return owner_->Run(call, std::move(work));
    call->Finish(
        FailureOf(absl::FailedPreconditionError("the node belongs to another cluster")).ToGrpc());
  }
  void PinShare(rpc::Call* call, const backup::v1::PinShareRequest* request,
                backup::v1::PinShareResponse* response) {
    RunFor(request->cluster_id(), call, [this, call, request, response] {
      owner_->Finish(call, sessions().PinShare(*request), response);
    });
  }
  void ReadShare(rpc::Call* call, const backup::v1::ReadShareRequest* request,
                 backup::v1::ReadBackupResponse* response) {
    RunFor(request->cluster_id(), call, [this, call, request, response] {
      owner_->Finish(call, sessions().ReadShare(*request), response);
    });
  }
  void HoldShare(rpc::Call* call, const backup::v1::HoldShareRequest* request,
                 backup::v1::HoldShareResponse*) {
    RunFor(request->cluster_id(), call, [this, call, request] {
      sessions().HoldShare(*request);
      owner_->Finish(call, absl::OkStatus());
    });
  }
  void RelayBackup(rpc::Call* call, const backup::v1::RelayBackupRequest* request,
                   backup::v1::RelayBackupResponse* response) {
    RunFor(request->cluster_id(), call, [owner = owner_, call, request, response] {
      owner->Execute(*request, [owner, call,
                                response](absl::StatusOr<backup::v1::RelayBackupResponse> answer) {
        owner->Finish(call, std::move(answer), response);
      });
    });
  }
  void NoteBackup(rpc::Call* call, const backup::v1::NoteBackupRequest* request,
                  backup::v1::NoteBackupResponse*) {
    RunFor(request->cluster_id(), call, [this, call, request] {
      const absl::Status status = owner_->last_.Note(request->start_time_micros());
      owner_->SaveLastBackup();
      owner_->Finish(call, status);
    });
  }

  BackupService* const owner_;
  const NodeId self_;
  const std::string cluster_id_;
  BackupDialer dialer_;
};

BackupService::BackupService(const Parts& parts)
    : Service("holdfast.backup.v1.Backup", rpc::Audience::kOperators),
      parts_(parts),
      self_(parts.engine->options().node),
      last_({.data_path = parts.data_path,
             .cluster_id = parts.engine->options().cluster_id,
             .wall_micros = [this] { return loop_.WallMicros(); }}),
      shares_(std::make_unique<Shares>(this, parts)),
      sessions_(SessionParts(parts, &loop_, shares_.get())) {
  Serve("BeginBackup", &BackupService::BeginBackup);
  Serve("ReadBackup", &BackupService::ReadBackup);
  Serve("EndBackup", &BackupService::EndBackup);
  Serve("RecordBackup", &BackupService::RecordBackup);
  loop_.Post([this] {
    KeepExpiring();
    loop_.RunAt(loop_.MonotonicMicros() + kSpreadLastBackupMicros, [this] { KeepSpreading(); });
  });
}

BackupService::~BackupService() { loop_.Stop(); }

rpc::Service* BackupService::node_service() { return shares_.get(); }

void BackupService::KeepExpiring() {
  sessions_.Expire();
  loop_.RunAt(loop_.MonotonicMicros() + kExpireBackupsMicros, [this] { KeepExpiring(); });
}

void BackupService::Run(rpc::Call* call, std::function<void()> work) {
  if (++calls_ > kCallsMax) {
    return Finish(call, absl::ResourceExhaustedError("too many backup calls are waiting"));
  }
  loop_.Post(std::move(work));
}

void BackupService::Finish(rpc::Call* call, const absl::Status& status) {
  --calls_;
  call->Finish(status.ok() ? grpc::Status::OK : FailureOf(status).ToGrpc());
}

template <class Response>
void BackupService::Finish(rpc::Call* call, absl::StatusOr<Response> answer, Response* response) {
  if (answer.ok()) response->Swap(&*answer);
  Finish(call, answer.status());
}

void BackupService::Execute(const backup::v1::RelayBackupRequest& request,
                            const BackupPeers::Done<backup::v1::RelayBackupResponse>& done) {
  if (request.has_read()) {
    return sessions_.Read(request.read(),
                          [done](absl::StatusOr<backup::v1::ReadBackupResponse> chunk) {
                            if (!chunk.ok()) return done(chunk.status());
                            backup::v1::RelayBackupResponse answer;
                            answer.mutable_read()->Swap(&*chunk);
                            done(std::move(answer));
                          });
  }
  backup::v1::RelayBackupResponse response;
  if (request.has_end()) {
    sessions_.End(request.end().backup_id());
  } else {
    const absl::Status status = sessions_.Begin(request.begin(), response.mutable_begin());
    if (!status.ok()) return done(status);
  }
  done(std::move(response));
}

void BackupService::Route(rpc::Call* call, NodeId node,
                          const backup::v1::RelayBackupRequest& request,
                          std::function<void(backup::v1::RelayBackupResponse*)> take) {
  BackupPeers::Done<backup::v1::RelayBackupResponse> done =
      [this, call, take = std::move(take)](absl::StatusOr<backup::v1::RelayBackupResponse> answer) {
        if (answer.ok()) take(&*answer);
        Finish(call, answer.status());
      };
  Run(call, [this, node, request, done = std::move(done)] {
    if (node == NodeId() || node == self_) return Execute(request, done);
    shares_->dialer().Relay(node, request, done);
  });
}

void BackupService::BeginBackup(rpc::Call* call, const backup::v1::BeginBackupRequest* request,
                                backup::v1::BeginBackupResponse* response) {
  backup::v1::RelayBackupRequest relayed;
  *relayed.mutable_begin() = *request;
  Route(call, NodeId(request->node_id()), relayed,
        [response](auto* answer) { response->Swap(answer->mutable_begin()); });
}

void BackupService::ReadBackup(rpc::Call* call, const backup::v1::ReadBackupRequest* request,
                               backup::v1::ReadBackupResponse* response) {
  backup::v1::RelayBackupRequest relayed;
  *relayed.mutable_read() = *request;
  Route(call, NodeId(request->node_id()), relayed,
        [response](auto* answer) { response->Swap(answer->mutable_read()); });
}

void BackupService::EndBackup(rpc::Call* call, const backup::v1::EndBackupRequest* request,
                              backup::v1::EndBackupResponse*) {
  backup::v1::RelayBackupRequest relayed;
  *relayed.mutable_end() = *request;
  Route(call, NodeId(request->node_id()), relayed, [](auto*) {});
}

// --- The last backup.

uint64_t BackupService::LastBackupSeconds() const {
  return static_cast<uint64_t>(last_.StartMicros() / 1'000'000);
}

void BackupService::RecordBackup(rpc::Call* call, const backup::v1::RecordBackupRequest* request,
                                 backup::v1::RecordBackupResponse*) {
  Run(call, [this, call, request] { Finish(call, Record(request->header())); });
}

absl::Status BackupService::Record(const backup::v1::Header& header) {
  if (header.cluster_id().empty()) return absl::InvalidArgumentError("header is required");
  const std::string& cluster_id = parts_.engine->options().cluster_id;
  if (header.cluster_id() != cluster_id) {
    return absl::FailedPreconditionError(
        absl::StrCat("the backup is of another cluster; this one is ", cluster_id));
  }
  if (header.stale()) {
    return absl::FailedPreconditionError(
        "a backup made with --stale does not count, because it may lack acknowledged changes");
  }
  RETURN_IF_ERROR(last_.Note(header.start_time_micros()));
  const Membership::View members = parts_.membership->Get();
  for (const auto& [id, member] : members->members) {
    if (id != self_) shares_->dialer().Note(id, last_.StartMicros());
  }
  SaveLastBackup();
  return absl::OkStatus();
}

void BackupService::SaveLastBackup() {
  // A sick disk would hold up this thread, and so every later backup.
  if (parts_.nodes_up != nullptr && !parts_.nodes_up().contains(self_)) return;
  if (parts_.membership->Get()->level >= LastBackup::kSavedFromLevel) last_.Save();
}

// Each node tells the next one, so the time also reaches nodes that were down or are new.
void BackupService::KeepSpreading() {
  loop_.RunAt(loop_.MonotonicMicros() + kSpreadLastBackupMicros, [this] { KeepSpreading(); });
  SaveLastBackup();
  if (last_.StartMicros() == 0 || parts_.nodes_up == nullptr) return;
  std::set<NodeId> others = parts_.nodes_up();
  others.erase(self_);
  if (others.empty()) return;
  const auto next = others.upper_bound(self_);
  shares_->dialer().Note(next == others.end() ? *others.begin() : *next, last_.StartMicros());
}

}  // namespace holdfast
