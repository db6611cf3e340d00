#include "server/cluster/peers/bootstrap.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/api/failure.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/peers/founding_guard.h"
#include "server/cluster/peers/node_channel.h"
#include "server/cluster/peers/wait_notice.h"
#include "server/config/member_address.h"

namespace holdfast {
namespace {

using peer::v1::DescribeRequest;
using peer::v1::DescribeResponse;

constexpr absl::Duration kAskEvery = absl::Milliseconds(200);
constexpr absl::Duration kAnswerWithin = absl::Seconds(1);
// Includes the lookup of the name.
constexpr absl::Duration kLaterNodeAnswersWithin = absl::Seconds(2);
constexpr absl::Duration kWarnOfInvitationFor = absl::Seconds(5);
constexpr uint64_t kRoundsPerLaterNodes = 25;
constexpr size_t kRandomDigitsOfDatedId = 20;  // of 32

using Descriptions = std::map<NodeId, DescribeResponse>;

std::string Name(const InitialNode& node) {
  return absl::StrCat("node ", node.node, " at ", node.address);
}

absl::Status RefuseGreeting(const std::string& why) { return absl::FailedPreconditionError(why); }

InitialCluster FromProto(const peer::v1::InitialCluster& proto) {
  InitialCluster cluster;
  cluster.cluster_id = proto.cluster_id();
  cluster.shards = proto.shards();
  for (const peer::v1::InitialMember& member : proto.members()) {
    cluster.members.push_back({.node = NodeId(member.node_id()),
                               .disk = DiskId(member.disk_id()),
                               .address = member.address()});
  }
  return cluster;
}

// Asks the other initial nodes who they are.
class Asker {
 public:
  Asker(const BootstrapOptions& options, NodeId self) {
    for (const InitialNode& node : options.nodes) {
      if (node.node == self.value()) continue;
      others_.push_back({node, NodeLine(node.address, options.names)});
    }
  }

  // Why each of those that did not answer did not.
  const std::vector<std::string>& silent() const { return silent_; }

  // The answers that came. Error: an address leads to another node.
  absl::StatusOr<Descriptions> Ask() {
    Descriptions answers;
    silent_.clear();
    for (Other& other : others_) {
      DescribeResponse response;
      const grpc::Status status = AskOne(&other, &response);
      if (status.error_code() == grpc::StatusCode::FAILED_PRECONDITION) {
        return RefuseGreeting(status.error_message());
      }
      if (!status.ok()) {
        silent_.push_back(absl::StrCat(Name(other.node), " (", status.error_message(), ")"));
        continue;
      }
      answers[NodeId(other.node.node)] = std::move(response);
    }
    return answers;
  }

 private:
  struct Other {
    InitialNode node;
    NodeLine line;
  };

  static grpc::Status AskOne(Other* other, DescribeResponse* response) {
    const auto channel = other->line.Channel();
    if (!channel.ok()) {
      return {grpc::StatusCode::UNAVAILABLE, std::string(channel.status().message())};
    }
    DescribeRequest request;
    request.set_to_node_id(other->node.node);
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(kAnswerWithin));
    const grpc::Status status =
        peer::v1::Bootstrap::NewStub(*channel)->Describe(&context, request, response);
    other->line.Ended(status);
    return status;
  }

  std::vector<Other> others_;
  std::vector<std::string> silent_;
};

// Names a node that belongs to a cluster, or returns "".
std::string MemberAmong(const Descriptions& answers) {
  for (const auto& [node, answer] : answers) {
    if (!answer.has_cluster()) continue;
    return absl::StrCat("node ", node.value(), " belongs to cluster ",
                        answer.cluster().cluster_id());
  }
  return "";
}

// The same for the later nodes, whose ids are unknown. Only members answer this call.
std::string MemberAmongLater(const BootstrapOptions& options) {
  const SecureDialer* const dialer = options.names == nullptr ? nullptr : options.names->dialer();
  for (const std::string& address : options.later_nodes) {
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(kLaterNodeAnswersWithin));
    peer::v1::NodeReport report;
    const auto stub = peer::v1::Report::NewStub(MakeNodeChannel(address, "", dialer));
    if (!stub->GetReport(&context, peer::v1::GetReportRequest(), &report).ok()) continue;
    return absl::StrCat("node ", report.node_id(), " belongs to cluster ", report.cluster_id());
  }
  return "";
}

absl::Status RefuseSecondCluster(const std::string& member, NodeId self) {
  return RefuseGreeting(absl::StrCat(
      member,
      ", but this data directory does not. Keep the directory: after a recovery or a restore, it "
      "may have the only copy of some jobs. To continue with it, stop all nodes of that cluster, "
      "and give them new directories. To join that cluster instead, start node ",
      self.value(), " on a new directory, after holdfast cluster replace ", self.value(),
      " or holdfast cluster add"));
}

// Checks a cluster that was made with this node's disk.
absl::Status CheckCluster(const InitialCluster& cluster, NodeId from, uint32_t shards) {
  const std::string other =
      absl::StrCat("node ", from.value(), " belongs to cluster ", cluster.cluster_id);
  if (cluster.shards == 0 || cluster.cluster_id.empty()) {
    return RefuseGreeting(
        absl::StrCat("node ", from.value(), " does not say which cluster it belongs to"));
  }
  if (shards != 0 && shards != cluster.shards) {
    return RefuseGreeting(absl::StrCat(other, ", which has ", cluster.shards, " shards, not ",
                                       shards, ": start this node without --shards"));
  }
  return absl::OkStatus();
}

// What a new node says of the cluster that it wants.
std::string WantedCluster(const std::vector<InitialNode>& nodes, const std::string& origin) {
  const std::string text = InitialClusterText(nodes);
  return origin.empty() ? text : absl::StrCat(text, " (", origin, ")");
}

// Whether a new node wants the cluster that this one wants.
absl::Status CheckNew(const DescribeResponse& other, const std::string& nodes, uint32_t shards) {
  const std::string name = absl::StrCat("node ", other.node_id());
  if (other.initial_cluster() != nodes) {
    return RefuseGreeting(absl::StrCat(
        "this node has --initial-cluster ", nodes, ", but ", name, " has ", other.initial_cluster(),
        ": start all nodes with the same list",
        nodes.ends_with(')') || other.initial_cluster().ends_with(')')
            ? " and --replicas. If you use a backup, restore all from that one with the same flags"
            : ""));
  }
  if (other.shards() != shards) {
    return RefuseGreeting(absl::StrCat("this node was started with ", shards, " shards, but ", name,
                                       " has ", other.shards(),
                                       ": start all nodes with the same --shards"));
  }
  if (other.disk_id() == 0)
    return RefuseGreeting(absl::StrCat(name, " does not say which disk it has"));
  return absl::OkStatus();
}

// Builds of the first level do not tell it.
FeatureLevel LevelFrom(uint32_t told) { return std::max(FeatureLevel(told), kFirstLevel); }

// The cluster that was made with this node's disk, if another founder knows it.
absl::StatusOr<std::optional<InitialCluster>> FoundedWith(const Identity& self, uint32_t shards,
                                                          const Descriptions& answers) {
  for (const auto& [node, answer] : answers) {
    InitialCluster cluster = FromProto(answer.cluster());
    const InitialMember* const me = cluster.Find(self.node);
    if (me == nullptr || me->disk != self.disk) continue;
    RETURN_IF_ERROR(CheckCluster(cluster, node, shards));
    cluster.level = LevelFrom(answer.cluster().feature_level());
    return cluster;
  }
  return std::nullopt;
}

// Says why this node cannot create the cluster yet, or returns "". REQUIRES: no answer has a
// cluster.
absl::StatusOr<std::string> FoundingWait(const BootstrapOptions& options, const Identity& self,
                                         const FoundingGuard& guard, const Asker& asker,
                                         const Descriptions& answers) {
  const std::string nodes = WantedCluster(options.nodes, options.origin);
  for (const auto& [node, answer] : answers) {
    if (answer.initial_cluster().empty()) {
      return absl::StrCat("node ", node.value(),
                          " waits to join an earlier cluster. If that is gone, restart that node "
                          "on an empty disk");
    }
    RETURN_IF_ERROR(CheckNew(answer, nodes, self.cluster.shards));
  }
  if (!asker.silent().empty()) return "waiting for " + absl::StrJoin(asker.silent(), ", ");
  if (const std::string own = guard.Obstacle(); !own.empty()) return "this node " + own;
  for (const auto& [node, answer] : answers) {
    if (answer.founding_obstacle().empty()) continue;
    return absl::StrCat("node ", node.value(), " ", answer.founding_obstacle());
  }
  if (options.nodes.front().node == self.node.value()) return std::string();
  return absl::StrCat("waiting for ", Name(options.nodes.front()), " to create the cluster");
}

// REQUIRES: all other founders have answered.
absl::StatusOr<InitialCluster> FoundCluster(const BootstrapOptions& options, const Identity& self,
                                            const Descriptions& answers) {
  std::vector<InitialMember> members;
  FeatureLevel level = options.level_max;
  for (const auto& [node, answer] : answers) {
    level = std::min(level, LevelFrom(answer.feature_level_max()));
  }
  for (const InitialNode& node : options.nodes) {
    const auto answer = answers.find(NodeId(node.node));
    const DiskId disk = answer == answers.end() ? self.disk : DiskId(answer->second.disk_id());
    members.push_back({.node = NodeId(node.node), .disk = disk, .address = node.address});
  }
  ASSIGN_OR_RETURN(InitialCluster cluster,
                   MakeCluster(self.cluster.shards, std::move(members), level));
  if (options.dates_id) {
    cluster.cluster_id.resize(kRandomDigitsOfDatedId);
    absl::StrAppend(&cluster.cluster_id,
                    absl::Hex(absl::ToUnixMillis(absl::Now()), absl::kZeroPad12));
  }
  return cluster;
}

}  // namespace

absl::Time FoundingTimeIn(const std::string& cluster_id) {
  int64_t millis = 0;
  const size_t start = std::min(kRandomDigitsOfDatedId, cluster_id.size());
  if (!absl::SimpleHexAtoi(cluster_id.substr(start), &millis)) return absl::UnixEpoch();
  return absl::FromUnixMillis(millis);
}

BootstrapService::BootstrapService(const Identity& identity, const std::vector<InitialNode>& nodes,
                                   JoinFn join, const std::string& origin,
                                   std::function<uint32_t()> replicas)
    : Service("holdfast.peer.v1.Bootstrap", rpc::Audience::kNodes),
      join_(std::move(join)),
      replicas_(std::move(replicas)) {
  Serve("Describe", &BootstrapService::Describe);
  Serve("Join", &BootstrapService::Join);
  self_.set_node_id(identity.node.value());
  self_.set_disk_id(identity.disk.value());
  self_.set_shards(identity.cluster.shards);
  self_.set_feature_level_max(kNewestLevel.value());
  if (!identity.has_cluster()) {
    self_.set_initial_cluster(WantedCluster(nodes, origin));
    return;
  }
  peer::v1::InitialCluster* const cluster = self_.mutable_cluster();
  cluster->set_cluster_id(identity.cluster.cluster_id);
  cluster->set_shards(identity.cluster.shards);
  cluster->set_feature_level(identity.cluster.level.value());
  for (const InitialMember& member : identity.cluster.members) {
    peer::v1::InitialMember* const proto = cluster->add_members();
    proto->set_node_id(member.node.value());
    proto->set_disk_id(member.disk.value());
    proto->set_address(member.address);
  }
}

std::string BootstrapService::Warning() const {
  absl::MutexLock lock(&mutex_);
  return MonotonicTime::Now() < warns_until_ ? warning_ : "";
}

void BootstrapService::NoteInvitation(const DescribeRequest& request) {
  if (guard_ != nullptr) guard_->Note(request);
  if (!self_.has_cluster() || request.inviting_cluster_id() == self_.cluster().cluster_id() ||
      !CheckMemberAddress(request.inviting_address()).ok()) {
    return;
  }
  const std::string inviter = Printable(request.inviting_address());
  absl::MutexLock lock(&mutex_);
  warns_until_ = MonotonicTime::Now() + kWarnOfInvitationFor;
  warning_ = absl::StrCat(
      "another cluster, at ", inviter, ", expects its node ", request.to_node_id(),
      " at this address, and does not see the jobs here. If this cluster was founded by mistake, "
      "save its jobs, then start its nodes on empty directories with --join ",
      inviter, " and without --initial-cluster. Otherwise, remove the node from that cluster");
}

void BootstrapService::Describe(rpc::Call* call, const DescribeRequest* request,
                                DescribeResponse* response) {
  if (request->to_node_id() != 0) NoteInvitation(*request);
  if (request->to_node_id() == 0) {
    call->Finish(FailureOf(absl::InvalidArgumentError("to_node_id is required")).ToGrpc());
  } else if (request->to_node_id() != self_.node_id()) {
    call->Finish(FailureOf(RefuseGreeting(absl::StrCat(
                               "the address of node ", request->to_node_id(), " leads to node ",
                               self_.node_id(),
                               ": correct --initial-cluster, or the --node-id of that node")))
                     .ToGrpc());
  } else {
    *response = self_;
    if (guard_ != nullptr) response->set_founding_obstacle(guard_->Obstacle());
    call->Finish(grpc::Status::OK);
  }
}

void BootstrapService::Join(rpc::Call* call, const peer::v1::JoinRequest* request,
                            peer::v1::JoinResponse* response) {
  if (request->node_id() == 0 || request->disk_id() == 0) {
    call->Finish(
        FailureOf(absl::InvalidArgumentError("node_id and disk_id are required and must not be 0"))
            .ToGrpc());
    return;
  }
  if (const uint64_t proven = call->connection().node_id;
      proven != 0 && proven != request->node_id()) {
    const std::string why =
        absl::StrCat("node ", request->node_id(), " uses the certificate of node ", proven);
    return call->Finish(FailureOf(absl::FailedPreconditionError(why)).ToGrpc());
  }
  if (join_ == nullptr || (request->is_damaged() && replace_ == nullptr)) {
    call->Finish(
        FailureOf(absl::UnavailableError("this node does not belong to a cluster yet")).ToGrpc());
    return;
  }
  if (request->shards() != 0 && request->shards() != self_.cluster().shards()) {
    const std::string why = absl::StrCat("it has ", self_.cluster().shards(), " shards, not ",
                                         request->shards(), ": start this node without --shards");
    return call->Finish(FailureOf(absl::FailedPreconditionError(why)).ToGrpc());
  }
  if (request->is_damaged()) {
    return replace_(NodeId(request->node_id()), DiskId(request->disk_id()),
                    [this, call, response](const absl::StatusOr<bool>& is_replaced) {
                      if (!is_replaced.ok())
                        return call->Finish(FailureOf(is_replaced.status()).ToGrpc());
                      response->set_cluster_id(self_.cluster().cluster_id());
                      response->set_is_replaced(*is_replaced);
                      call->Finish(grpc::Status::OK);
                    });
  }
  if (replicas_ != nullptr) response->set_replicas(replicas_());
  join_(NodeId(request->node_id()), DiskId(request->disk_id()), request->address(),
        LevelFrom(request->feature_level_max()),
        [this, call, response](absl::StatusOr<std::string> members) {
          if (!members.ok()) return call->Finish(FailureOf(members.status()).ToGrpc());
          response->set_cluster_id(self_.cluster().cluster_id());
          response->set_shards(self_.cluster().shards());
          response->set_members(*std::move(members));
          if (security_ != nullptr) *response->mutable_security() = security_();
          call->Finish(grpc::Status::OK);
        });
}

absl::Status Bootstrap(const BootstrapOptions& options, DataDir* data) {
  const Identity& self = data->identity();
  CHECK(!self.has_cluster());
  CHECK(!options.nodes.empty());
  std::set<NodeId> founders;
  for (const InitialNode& node : options.nodes) founders.insert(NodeId(node.node));
  FoundingGuard guard(options.listen_for, std::move(founders));
  BootstrapService service(self, options.nodes, nullptr, options.origin);
  service.GuardWith(&guard);
  ASSIGN_OR_RETURN(const std::unique_ptr<EarlyServer> server,
                   EarlyServer::Start(options.listen, &service,
                                      "this node is waiting for the other nodes of its cluster",
                                      options.tls, &guard.greetings()));
  Asker asker(options, self.node);
  WaitNotice notice(options.on_waiting);
  for (uint64_t round = 1;; ++round) {
    ASSIGN_OR_RETURN(const Descriptions answers, asker.Ask());
    ASSIGN_OR_RETURN(auto cluster, FoundedWith(self, options.shards, answers));
    if (const auto invitation = guard.invitation();
        invitation.has_value() && !cluster.has_value()) {
      server->Stop(kAnswerWithin);
      const bool may_join =
          options.join != nullptr && invitation->to_node_id() == self.node.value();
      return may_join ? options.join(invitation->inviting_address()) : ExpectedToJoin(*invitation);
    }
    std::string member = MemberAmong(answers);
    std::string wait;
    if (member.empty()) {
      ASSIGN_OR_RETURN(wait, FoundingWait(options, self, guard, asker, answers));
      if (wait.empty() || round % kRoundsPerLaterNodes == 0) member = MemberAmongLater(options);
    }
    if (member.empty() && wait.empty()) {
      ASSIGN_OR_RETURN(cluster, FoundCluster(options, self, answers));
    }
    if (cluster.has_value() || !member.empty()) {
      // Calls in flight get their answers first.
      server->Stop(kAnswerWithin);
      if (cluster.has_value()) return data->SetCluster(*std::move(cluster));
      return options.join != nullptr ? options.join("") : RefuseSecondCluster(member, self.node);
    }
    notice.WaitFor(wait);
    if (options.pause(kAskEvery)) {
      return absl::CancelledError("asked to stop before the cluster was created");
    }
  }
}

absl::Status AwaitEmptyFounders(const BootstrapOptions& options, NodeId self) {
  Asker asker(options, self);
  WaitNotice notice(options.on_waiting);
  for (;;) {
    ASSIGN_OR_RETURN(const Descriptions answers, asker.Ask());
    std::string member = MemberAmong(answers);
    if (member.empty() && asker.silent().empty()) member = MemberAmongLater(options);
    if (!member.empty()) return RefuseSecondCluster(member, self);
    if (asker.silent().empty()) return absl::OkStatus();
    notice.WaitFor(absl::StrCat(
        "this node is a cluster by itself, and serves once these run on empty directories: ",
        absl::StrJoin(asker.silent(), ", ")));
    if (options.pause(kAskEvery)) return absl::CancelledError("asked to stop before it served");
  }
}

}  // namespace holdfast
