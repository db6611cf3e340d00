#include "server/cluster/node_report.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/disk_space.h"
#include "google/protobuf/util/time_util.h"
#include "server/cluster/members/members_codec.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

using google::protobuf::util::TimeUtil;

void Fill(const ReplicaProgress& replica, const MembersView& members, v1::ReplicaStatus* status) {
  status->set_shard(replica.shard.value());
  status->set_leading(replica.leading);
  status->set_votes(replica.votes);
  status->set_term(replica.term.value());
  status->set_applied_index(replica.applied.value());
  status->set_commit_index(replica.commit.value());
  status->set_last_index(replica.last.value());
  status->set_feature_level(replica.level.value());
  status->set_state_hash(replica.state_hash);
  status->set_marked_index(replica.mark.index.value());
  status->set_marked_hash(replica.mark.state_hash);
  std::set<NodeId> behind;
  for (const ReplicaId other : replica.behind) behind.insert(members.NodeOf(other));
  behind.erase(NodeId());
  for (const NodeId node : behind) status->add_nodes_behind(node.value());
  for (const StandbyProgress& progress : replica.standbys) {
    const NodeId node = members.NodeOf(progress.replica);
    if (!replica.leading || node == NodeId()) continue;
    v1::StandbyStatus* const standby = status->add_standbys();
    standby->set_node_id(node.value());
    standby->set_is_protected(progress.is_protected);
    if (progress.lag_micros.has_value()) {
      *standby->mutable_lag() = TimeUtil::MicrosecondsToDuration(*progress.lag_micros);
    }
  }
}

// A replica that never campaigns may remember a leader that is long gone.
void FillKnownLeaders(const ClusterNode& cluster, peer::v1::NodeReport* report) {
  const std::set<NodeId> up = cluster.NodesUp();
  for (uint32_t shard = 0; shard < cluster.leaders().shards(); ++shard) {
    const LeaderTable::Leader leader = cluster.leaders().Get(ShardId(shard));
    if (!up.contains(leader.node)) continue;
    peer::v1::KnownLeader* const known = report->add_known_leaders();
    known->set_shard(shard);
    known->set_node_id(leader.node.value());
    known->set_term(leader.term.value());
  }
}

}  // namespace

NodeReporter::NodeReporter(Options options, ClusterNode* cluster, const Membership* membership)
    : Service("holdfast.peer.v1.Report", rpc::Audience::kNodes),
      options_(std::move(options)),
      cluster_(cluster),
      membership_(membership),
      started_micros_(cluster->executor()->MonotonicMicros()) {
  Serve("GetReport", &NodeReporter::GetReport);
}

void NodeReporter::Tell(Done done) {
  loop_.Post([this, done = std::move(done)]() mutable { Collect(std::move(done)); });
}

void NodeReporter::CheckFilesAndTell(Done done) {
  loop_.Post([this, done = std::move(done)]() mutable { CheckFilesAndCollect(std::move(done)); });
}

void NodeReporter::CheckFilesAndCollect(Done done) {
  if (!options_.after_file_check) return Collect(std::move(done));
  options_.after_file_check([this, done = std::move(done)]() mutable { Collect(std::move(done)); });
}

void NodeReporter::Collect(Done done) {
  peer::v1::NodeReport report;
  report.set_cluster_id(options_.cluster_id);
  report.set_node_id(options_.node.value());
  report.set_disk_id(options_.disk.value());
  v1::NodeStatus* const status = report.mutable_status();
  status->set_version(options_.version);
  status->set_zone(options_.zone);
  status->set_time_zone_release(options_.time_zone_release);
  status->set_feature_level_max(kNewestLevel.value());
  *status->mutable_uptime() =
      TimeUtil::MicrosecondsToDuration(cluster_->executor()->MonotonicMicros() - started_micros_);
  if (const std::optional<DiskSpace> disk = DiskSpaceOf(options_.data_path); disk.has_value()) {
    status->set_disk_bytes(disk->total_bytes);
    status->set_disk_free_bytes(disk->free_bytes);
    status->set_disk_reserve_bytes(options_.disk_reserve_bytes());
  }
  if (options_.slow_sync_ms) status->set_slow_sync_ms(options_.slow_sync_ms());
  if (options_.damage) status->set_damage(options_.damage());
  const Ailments ailments = cluster_->OwnAilments();
  // A hang is reported even if no other node can take over.
  status->set_disk_sick(ailments.has_sick_disk || (options_.log_hangs && options_.log_hangs()));
  for (const NodeId node : ailments.broken_links) status->add_broken_links(node.value());
  if (options_.warnings) {
    for (const std::string& warning : options_.warnings()) status->add_warnings(warning);
  }
  if (options_.fill_findings) options_.fill_findings(status);
  if (options_.security) *report.mutable_security() = options_.security();
  if (options_.fill_file_tokens) options_.fill_file_tokens(&report);
  cluster_->AskReplicas([this, report = std::move(report),
                         done = std::move(done)](std::vector<ReplicaProgress> replicas) mutable {
    const Membership::View members = membership_->Get();
    for (const ReplicaProgress& replica : replicas) {
      Fill(replica, *members, report.mutable_status()->add_replicas());
    }
    // Any moment between the question and the answer would do.
    report.set_wall_micros(cluster_->executor()->WallMicros());
    std::move(done)(std::move(report));
  });
}

void NodeReporter::ServeClients(FillClientsFn fill) {
  absl::MutexLock lock(&mutex_);
  fill_clients_ = std::move(fill);
}

void NodeReporter::GetReport(rpc::Call* call, const peer::v1::GetReportRequest* request,
                             peer::v1::NodeReport* response) {
  loop_.Post([this, call, request, response] {
    Answer(*request, [call, response](peer::v1::NodeReport report) {
      *response = std::move(report);
      call->Finish(grpc::Status::OK);
    });
  });
}

std::string NodeReporter::EncodeDetourRequest(const peer::v1::GetReportRequest& request) {
  return static_cast<char>(RequestKind::kReport) + request.SerializeAsString();
}

void NodeReporter::GetReportByDetour(const std::string& request, ForwardServer::Reply reply) {
  peer::v1::GetReportRequest parsed;
  if (!parsed.ParseFromString(request.substr(1))) return;
  loop_.Post([this, parsed, reply = std::move(reply)]() mutable {
    Answer(parsed, [reply = std::move(reply)](const peer::v1::NodeReport& report) mutable {
      std::move(reply)(std::make_shared<const std::string>(report.SerializeAsString()));
    });
  });
}

void NodeReporter::Answer(const peer::v1::GetReportRequest& request, Done done) {
  const uint32_t level = request.prepare_level();
  const bool prepared =
      level > 0 && level <= kNewestLevel.value() && options_.prepare(FeatureLevel(level)).ok();
  Done complete = [this, done = std::move(done), known = request.members_version(),
                   with_clients = request.with_clients(), for_recovery = request.for_recovery(),
                   level = prepared ? level : 0](peer::v1::NodeReport report) mutable {
    report.set_prepared_level(level);
    if (for_recovery) FillKnownLeaders(*cluster_, &report);
    if (with_clients) {
      absl::MutexLock lock(&mutex_);
      if (fill_clients_) fill_clients_(report.mutable_clients());
    }
    const Membership::View members = membership_->Get();
    if (members->version > known) report.set_members(EncodeMembers(*members));
    std::move(done)(std::move(report));
  };
  if (request.check_files()) return CheckFilesAndCollect(std::move(complete));
  Collect(std::move(complete));
}

}  // namespace holdfast
