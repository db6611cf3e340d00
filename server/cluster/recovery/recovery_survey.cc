#include "server/cluster/recovery/recovery_survey.h"

#include <grpcpp/client_context.h>
#include <pthread.h>

#include <memory>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/node_channel.h"
#include "server/cluster/recovery/handshake_probe.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRecoverySurveyTimeout = absl::Seconds(3);

struct MemberResponse {
  peer::v1::NodeReport report;
  grpc::Status status;
  bool rejects = false;
};

MemberResponse AskMemberForRecovery(const std::string& address, uint64_t members_version,
                                    const SecureDialer* dialer) {
  peer::v1::GetReportRequest request;
  request.set_members_version(members_version);
  request.set_for_recovery(true);
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(kRecoverySurveyTimeout));
  const std::shared_ptr<grpc::Channel> channel = MakeNodeChannel(address, "", dialer);
  MemberResponse response;
  response.status =
      peer::v1::Report::NewStub(channel)->GetReport(&context, request, &response.report);
  const grpc::StatusCode code = response.status.error_code();
  const auto says = [&](const char* words) {
    return absl::StrContains(response.status.error_message(), words);
  };
  // These errors come before any handshake, so a probe would only repeat the wait.
  const bool is_absent = says("DNS resolution") || says("No route");
  if (code == grpc::StatusCode::UNAVAILABLE && !is_absent &&
      channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
    response.rejects =
        RespondsWithTls(address) || (dialer != nullptr && RespondsInPlaintext(address));
  } else {
    response.rejects =
        code == grpc::StatusCode::PERMISSION_DENIED || code == grpc::StatusCode::UNAUTHENTICATED;
  }
  return response;
}

RespondingNode RespondingNodeOf(const peer::v1::NodeReport& report) {
  RespondingNode node = {.uptime = absl::Seconds(report.status().uptime().seconds())};
  for (const v1::ReplicaStatus& replica : report.status().replicas()) {
    node.replicas[ShardId(replica.shard())] = {.term = Term(replica.term()),
                                               .votes = replica.votes(),
                                               .leads = replica.leading(),
                                               .last = LogIndex(replica.last_index()),
                                               .committed = LogIndex(replica.commit_index())};
  }
  for (const peer::v1::KnownLeader& leader : report.known_leaders()) {
    node.leaders[ShardId(leader.shard())] = {NodeId(leader.node_id()), Term(leader.term())};
  }
  return node;
}

void AddMemberResponse(const Identity& self, const ClusterMember& member,
                       const MemberResponse& response, RecoverySurvey* survey) {
  const NodeId id = member.node;
  const peer::v1::NodeReport& report = response.report;
  const bool has_disk = response.status.ok() && DiskId(report.disk_id()) == member.disk;
  if (id == self.node) {
    survey->original_runs = response.rejects || (has_disk && member.disk == self.disk);
  } else if (response.rejects) {
    survey->silent[id] = "it runs, but rejects the handshake";
    survey->rejecting.push_back(id);
  } else if (!response.status.ok()) {
    survey->silent[id] = response.status.error_message();
  } else if (report.cluster_id() != self.cluster.cluster_id && has_disk) {
    survey->silent[id] = "it has already been recovered, and serves as another cluster";
    survey->recovered.push_back(id);
    if (report.wall_micros() == 0) survey->starting.push_back(id);  // only a WaitingReporter
  } else if (report.cluster_id() != self.cluster.cluster_id || report.node_id() != id.value()) {
    survey->silent[id] = "its address leads to another node";
  } else {
    absl::StatusOr<MembersView> later = DecodeMembers(report.members());
    if (later.ok() && later->version > survey->members.version) survey->members = *std::move(later);
    if (has_disk) {
      survey->responding[id] = RespondingNodeOf(report);
    } else {
      survey->silent[id] = "it has another disk";
    }
  }
}

RecoverySurvey SurveyMembersOnce(const Identity& self, const MembersView& members,
                                 const SecureDialer* dialer, OwnAddress own) {
  std::map<NodeId, MemberResponse> responses;
  std::vector<std::thread> threads;  // at most kMembersMax
  for (const auto& [id, member] : members.members) {
    if (member.disk == DiskId() || member.address.empty()) continue;
    if (id == self.node && own == OwnAddress::kSkip) continue;
    threads.emplace_back([&members, dialer, address = member.address, response = &responses[id]] {
      pthread_setname_np(pthread_self(), "recovery_survey");
      *response = AskMemberForRecovery(address, members.version, dialer);
    });
  }
  for (std::thread& thread : threads) thread.join();
  RecoverySurvey survey = {.members = members};
  for (const auto& [id, response] : responses) {
    AddMemberResponse(self, members.members.at(id), response, &survey);
  }
  return survey;
}

}  // namespace

RecoverySurvey SurveyForRecovery(const Identity& self, MembersView members,
                                 const SecureDialer* dialer, OwnAddress own) {
  RecoverySurvey survey = SurveyMembersOnce(self, members, dialer, own);
  if (survey.members.version == members.version) return survey;
  members = std::move(survey.members);
  return SurveyMembersOnce(self, members, dialer, own);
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
    status->set_last_index(replica.last.value());
    status->set_commit_index(replica.committed.value());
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
