#include "server/cluster/cluster_service.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "replication/transport/peer_types.h"
#include "server/api/failure.h"
#include "server/cluster/status/cluster_status.h"
#include "server/cluster/status/finding_list.h"
#include "server/config/member_address.h"

namespace holdfast {
namespace {

using google::protobuf::util::TimeUtil;

v1::MemberState StateOf(MemberState state) {
  switch (state) {
    case MemberState::kVoter:
      return v1::MEMBER_STATE_VOTER;
    case MemberState::kLearner:
      return v1::MEMBER_STATE_LEARNER;
    case MemberState::kLeaving:
      return v1::MEMBER_STATE_LEAVING;
  }
  return v1::MEMBER_STATE_UNSPECIFIED;
}

// nullptr: the id is one that `serve --node-id` takes.
Violation CheckNodeId(uint64_t node) {
  if (node >= 1 && node <= static_cast<uint64_t>(INT64_MAX)) return nullptr;
  return MakeViolation("node_id", absl::StrCat(node, " is out of [1, 2^63)"));
}

Violation CheckAddress(const std::string& address) {
  const absl::Status status = CheckMemberAddress(address);
  return status.ok() ? nullptr : MakeViolation("address", std::string(status.message()));
}

// The path of the field that a change was refused for is in the status.
Failure FailureOfChange(const absl::Status& status) {
  Failure failure = FailureOf(status);
  if (const auto field = status.GetPayload(kRefusedField)) failure.field = std::string(*field);
  return failure;
}

// Fills an empty `shards` with all that the node keeps. FAILED_PRECONDITION: it keeps none, or not
// one of those given.
absl::Status ChooseShardsToLead(const PlacementTable& table, uint32_t count, NodeId node,
                                std::vector<ShardId>* shards) {
  const auto keeps = [&](uint32_t shard) {
    return shard >= table.rows.size() || table.rows[shard].HasVoter(node);
  };
  for (const ShardId shard : *shards) {
    if (keeps(shard.value())) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("node ", node.value(), " does not vote in shard ", shard.value(),
                     ", so it cannot lead it; holdfast cluster place moves a shard"));
  }
  if (!shards->empty()) return absl::OkStatus();
  for (uint32_t shard = 0; shard < count; ++shard) {
    if (keeps(shard)) shards->push_back(ShardId(shard));
  }
  if (!shards->empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("node ", node.value(), " votes in no shard, so it cannot lead"));
}

void RefuseCall(rpc::Call* call, const FieldError& error) {
  call->Finish(FailureOf(error).ToGrpc());
}

void AddStartObstacle(const peer::v1::NodeReport& report,
                      std::map<NodeId, std::string>* obstacles) {
  std::string why = FindingOf(report.status(), "start_blocked");
  if (!why.empty()) (*obstacles)[NodeId(report.node_id())] = std::move(why);
}

}  // namespace

ClusterService::ClusterService(const Parts& parts)
    : Service("holdfast.v1.Cluster", rpc::Audience::kOperators), parts_(parts) {
  Serve("GetCluster", &ClusterService::GetCluster);
  Serve("AddMember", &ClusterService::AddMember);
  Serve("RemoveMember", &ClusterService::RemoveMember);
  Serve("ReplaceMember", &ClusterService::ReplaceMember);
  Serve("PromoteMember", &ClusterService::PromoteMember);
  Serve("DemoteMember", &ClusterService::DemoteMember);
  Serve("UpdateMemberAddress", &ClusterService::UpdateMemberAddress);
  Serve("RaiseFeatureLevel", &ClusterService::RaiseFeatureLevel);
  Serve("TransferLeadership", &ClusterService::TransferLeadership);
}

void ClusterService::Fill(const MembersView& members, v1::ClusterView* out) const {
  const NodeEngine::Options& self = parts_.engine->options();
  std::map<NodeId, PeerStatus> peers;
  for (PeerStatus& peer : parts_.admin->cluster().PeersStatus()) peers[peer.node] = std::move(peer);
  out->set_cluster_id(self.cluster_id);
  out->set_node_id(self.node.value());
  out->set_version(members.version);
  out->set_feature_level(members.level.value());
  out->set_replicas(parts_.placement->table()->settings.replicas);
  for (const auto& [node, member] : members.members) {
    v1::Member* const told = out->add_members();
    told->set_node_id(node.value());
    told->set_address(member.address);
    told->set_state(StateOf(member.state));
    told->set_disk_id(member.disk.value());
    if (member.is_standby) told->mutable_standby()->set_node_id(node.value());
    const auto peer = peers.find(node);
    told->set_connected(node == self.node || (peer != peers.end() && peer->second.up));
    if (peer == peers.end()) continue;
    if (!told->connected()) told->set_problem(peer->second.problem);
    *told->mutable_since() = TimeUtil::MicrosecondsToTimestamp(peer->second.since_micros);
  }
  for (uint32_t shard = 0; shard < self.shards; ++shard) {
    out->add_leaders(parts_.engine->leaders()->NodeOf(ShardId(shard)).value());
  }
}

void ClusterService::Change(rpc::Call* call, const MemberChange& change,
                            v1::ClusterView* response) {
  if (const Violation violation = CheckNodeId(change.node.value())) {
    return RefuseCall(call, *violation);
  }
  const bool needs_address =
      change.kind == MemberChange::Kind::kAdd || change.kind == MemberChange::Kind::kMove;
  if (needs_address || !change.address.empty()) {
    if (const Violation violation = CheckAddress(change.address)) {
      return RefuseCall(call, *violation);
    }
  }
  parts_.admin->Change(change, [this, call, response](absl::StatusOr<MembersView> members) {
    if (!members.ok()) return call->Finish(FailureOfChange(members.status()).ToGrpc());
    Fill(*members, response);
    call->Finish(grpc::Status::OK);
  });
}

// A GetCluster in progress. Reports and survey may each take a second, so both are asked at once.
struct ClusterService::Inquiry {
  rpc::Call* call = nullptr;
  v1::ClusterView* response = nullptr;
  peer::v1::NodeReport own;
  ClusterMonitor::Reports others;
  absl::StatusOr<PlacementAgent::Survey> survey;  // an error if none was taken
  std::atomic<int> missing = 1;
};

void ClusterService::GetCluster(rpc::Call* call, const v1::GetClusterRequest*,
                                v1::ClusterView* response) {
  const auto inquiry = std::make_shared<Inquiry>();
  inquiry->call = call;
  inquiry->response = response;
  const std::shared_ptr<const PlacementTable> table = parts_.placement->table();
  if (table->is_placed() || table->settings.replicas != kAllReplicas) {
    ++inquiry->missing;
    parts_.placement->Ask([this, inquiry](absl::StatusOr<PlacementAgent::Survey> survey) {
      inquiry->survey = std::move(survey);
      if (--inquiry->missing == 0) parts_.reporter->Post([this, inquiry] { Answer(*inquiry); });
    });
  }
  // It checks no files, because the lags compare reports that must be taken at the same time.
  parts_.reporter->Tell([this, inquiry](peer::v1::NodeReport report) {
    inquiry->own = std::move(report);
    parts_.monitor->Ask([this, inquiry](const ClusterMonitor::Reports& others) {
      inquiry->others = others;
      if (--inquiry->missing == 0) parts_.reporter->Post([this, inquiry] { Answer(*inquiry); });
    });
  });
}

void ClusterService::AskStartObstacles(
    std::function<void(std::map<NodeId, std::string>)> done) const {
  parts_.reporter->CheckFilesAndTell([this, done = std::move(done)](peer::v1::NodeReport own) {
    parts_.monitor->Ask(
        [done, own = std::move(own)](const ClusterMonitor::Reports& others) {
          std::map<NodeId, std::string> obstacles;
          AddStartObstacle(own, &obstacles);
          for (const auto& [node, heard] : others) AddStartObstacle(heard.report, &obstacles);
          done(std::move(obstacles));
        },
        ClusterMonitor::Files::kCheck);
  });
}

void ClusterService::Answer(const Inquiry& inquiry) const {
  Fill(*parts_.admin->membership().Get(), inquiry.response);
  FillStatus(inquiry.own, inquiry.others, parts_.admin->cluster().QuorumLoss(),
             parts_.engine->clock().AheadOfWallMicros(), *parts_.placement->table(),
             inquiry.response);
  if (inquiry.survey.ok()) FillAdvice(inquiry.survey->AsCase(), inquiry.response);
  inquiry.call->Finish(grpc::Status::OK);
}

void ClusterService::AddMember(rpc::Call* call, const v1::AddMemberRequest* request,
                               v1::ClusterView* response) {
  if (!parts_.why_not_grow.empty()) {
    return call->Finish(FailureOf(absl::FailedPreconditionError(parts_.why_not_grow)).ToGrpc());
  }
  Change(call,
         {.kind = MemberChange::Kind::kAdd,
          .node = NodeId(request->node_id()),
          .address = request->address(),
          .as = request->learner() ? MemberState::kLearner : MemberState::kVoter,
          .as_standby = request->standby()},
         response);
}

void ClusterService::RemoveMember(rpc::Call* call, const v1::RemoveMemberRequest* request,
                                  v1::ClusterView* response) {
  Change(call, {.kind = MemberChange::Kind::kRemove, .node = NodeId(request->node_id())}, response);
}

void ClusterService::ReplaceMember(rpc::Call* call, const v1::ReplaceMemberRequest* request,
                                   v1::ClusterView* response) {
  Change(call,
         {.kind = MemberChange::Kind::kReplace,
          .node = NodeId(request->node_id()),
          .address = request->address()},
         response);
}

void ClusterService::PromoteMember(rpc::Call* call, const v1::PromoteMemberRequest* request,
                                   v1::ClusterView* response) {
  Change(call, {.kind = MemberChange::Kind::kPromote, .node = NodeId(request->node_id())},
         response);
}

void ClusterService::DemoteMember(rpc::Call* call, const v1::DemoteMemberRequest* request,
                                  v1::ClusterView* response) {
  Change(call, {.kind = MemberChange::Kind::kDemote, .node = NodeId(request->node_id())}, response);
}

void ClusterService::UpdateMemberAddress(rpc::Call* call,
                                         const v1::UpdateMemberAddressRequest* request,
                                         v1::ClusterView* response) {
  Change(call,
         {.kind = MemberChange::Kind::kMove,
          .node = NodeId(request->node_id()),
          .address = request->address(),
          .is_forced = request->force()},
         response);
}

void ClusterService::RaiseFeatureLevel(rpc::Call* call, const v1::RaiseFeatureLevelRequest* request,
                                       v1::ClusterView* response) {
  const FeatureLevel level = request->level() == 0 ? kNewestLevel : FeatureLevel(request->level());
  parts_.upgrade->Raise(level, [this, call, response](absl::StatusOr<MembersView> members) {
    if (!members.ok()) return call->Finish(FailureOfChange(members.status()).ToGrpc());
    Fill(*members, response);
    call->Finish(grpc::Status::OK);
  });
}

void ClusterService::TransferLeadership(rpc::Call* call,
                                        const v1::TransferLeadershipRequest* request,
                                        v1::ClusterView* response) {
  if (const Violation violation = CheckNodeId(request->node_id())) {
    return RefuseCall(call, *violation);
  }
  const uint32_t count = parts_.engine->options().shards;
  std::vector<ShardId> shards;
  for (const uint32_t shard : request->shards()) {
    if (shard >= count) {
      return RefuseCall(call, {.field = "shards",
                               .description = absl::StrCat(shard, " is out of [0, ", count, ")")});
    }
    shards.push_back(ShardId(shard));
  }
  const NodeId node(request->node_id());
  absl::Status status = ChooseShardsToLead(*parts_.placement->table(), count, node, &shards);
  if (status.ok()) status = parts_.admin->Transfer(shards, node);
  if (!status.ok()) {
    call->Finish(FailureOf(status).ToGrpc());
    return;
  }
  Fill(*parts_.admin->membership().Get(), response);
  call->Finish(grpc::Status::OK);
}

}  // namespace holdfast
