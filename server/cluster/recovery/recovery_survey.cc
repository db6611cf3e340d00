#include "server/cluster/recovery/recovery_survey.h"

#include <grpcpp/client_context.h>

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/node_channel.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRecoverySurveyTimeout = absl::Seconds(3);

struct RecoverySurveyCall {
  std::unique_ptr<peer::v1::Report::Stub> stub;
  grpc::ClientContext context;
  peer::v1::NodeReport report;
  grpc::Status status;
  absl::Notification ended;
};

RespondingNode RespondingNodeOf(const peer::v1::NodeReport& report) {
  RespondingNode node = {.uptime = absl::Seconds(report.status().uptime().seconds())};
  for (const v1::ReplicaStatus& replica : report.status().replicas()) {
    node.replicas[ShardId(replica.shard())] = {
        .term = Term(replica.term()), .votes = replica.votes(), .leads = replica.leading()};
  }
  for (const peer::v1::KnownLeader& leader : report.known_leaders()) {
    node.leaders[ShardId(leader.shard())] = {NodeId(leader.node_id()), Term(leader.term())};
  }
  return node;
}

RecoverySurvey SurveyMembersOnce(const Identity& self, const MembersView& members,
                                 const SecureDialer* dialer) {
  peer::v1::GetReportRequest request;
  request.set_members_version(members.version);
  request.set_for_recovery(true);
  std::map<NodeId, RecoverySurveyCall> calls;
  for (const auto& [id, member] : members.members) {
    if (id == self.node || member.disk == DiskId() || member.address.empty()) continue;
    RecoverySurveyCall* const call = &calls[id];
    call->stub = peer::v1::Report::NewStub(MakeNodeChannel(member.address, "", dialer));
    call->context.set_deadline(GrpcDeadline(kRecoverySurveyTimeout));
    call->stub->async()->GetReport(&call->context, &request, &call->report,
                                   [call](grpc::Status status) {
                                     call->status = std::move(status);
                                     call->ended.Notify();
                                   });
  }
  RecoverySurvey survey = {.members = members};
  for (auto& [id, call] : calls) {
    call.ended.WaitForNotification();
    const peer::v1::NodeReport& report = call.report;
    if (!call.status.ok()) {
      survey.silent[id] = call.status.error_message();
    } else if (report.cluster_id() != self.cluster.cluster_id &&
               DiskId(report.disk_id()) == members.members.at(id).disk) {
      survey.silent[id] = "it has already been recovered, and serves as another cluster";
    } else if (report.cluster_id() != self.cluster.cluster_id || report.node_id() != id.value()) {
      survey.silent[id] = "its address leads to another node";
    } else {
      absl::StatusOr<MembersView> later = DecodeMembers(report.members());
      if (later.ok() && later->version > survey.members.version) survey.members = *std::move(later);
      if (DiskId(report.disk_id()) == members.members.at(id).disk) {
        survey.responding[id] = RespondingNodeOf(report);
      } else {
        survey.silent[id] = "it has another disk";
      }
    }
  }
  return survey;
}

}  // namespace

RecoverySurvey SurveyForRecovery(const Identity& self, MembersView members,
                                 const SecureDialer* dialer) {
  RecoverySurvey survey = SurveyMembersOnce(self, members, dialer);
  if (survey.members.version == members.version) return survey;
  members = std::move(survey.members);
  return SurveyMembersOnce(self, members, dialer);
}

WaitingReporter::WaitingReporter(const Identity& self, const RespondingNode& own,
                                 std::string why_not)
    : Service("holdfast.peer.v1.Report", rpc::Audience::kNodes), why_not_(std::move(why_not)) {
  report_.set_cluster_id(self.cluster.cluster_id);
  report_.set_node_id(self.node.value());
  report_.set_disk_id(self.disk.value());
  for (const auto& [shard, replica] : own.replicas) {
    v1::ReplicaStatus* const status = report_.mutable_status()->add_replicas();
    status->set_shard(shard.value());
    status->set_term(replica.term.value());
    status->set_votes(replica.votes);
  }
  Serve("GetReport", &WaitingReporter::GetReport);
}

void WaitingReporter::GetReport(rpc::Call* call, const peer::v1::GetReportRequest* request,
                                peer::v1::NodeReport* response) {
  if (!request->for_recovery()) {
    return call->Finish(grpc::Status(grpc::StatusCode::UNAVAILABLE, why_not_));
  }
  *response = report_;
  call->Finish(grpc::Status::OK);
}

}  // namespace holdfast
