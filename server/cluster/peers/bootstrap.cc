#include "server/cluster/peers/bootstrap.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "base/status_macros.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/api/failure.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/peers/node_channel.h"
#include "server/cluster/peers/wait_notice.h"

namespace holdfast {
namespace {

using peer::v1::DescribeRequest;
using peer::v1::DescribeResponse;

constexpr absl::Duration kAskEvery = absl::Milliseconds(200);
constexpr absl::Duration kAnswerWithin = absl::Seconds(1);

std::string Name(const InitialNode& node) {
  return absl::StrCat("node ", node.node, " at ", node.address);
}

std::string Disk(DiskId disk) {
  return absl::StrCat("disk ", absl::Hex(disk.value(), absl::kZeroPad16));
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

  size_t others() const { return others_.size(); }
  // Why each of those that did not answer did not.
  const std::vector<std::string>& silent() const { return silent_; }

  // The answers that came. Error: an address leads to another node.
  absl::StatusOr<std::map<NodeId, DescribeResponse>> Ask() {
    std::map<NodeId, DescribeResponse> answers;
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

// Whether this node may be of `cluster`, which another node is of.
absl::Status CheckCluster(const InitialCluster& cluster, NodeId from, const Identity& self,
                          uint32_t shards) {
  const std::string other =
      absl::StrCat("node ", from.value(), " belongs to cluster ", cluster.cluster_id);
  const std::string node = absl::StrCat("node ", self.node.value());
  const InitialMember* const me = cluster.Find(self.node);
  if (me == nullptr) {
    return RefuseGreeting(absl::StrCat(
        other, ", which was created without ", node, ". To make ", node,
        " a member, add it (holdfast cluster add) and start it with --join instead of "
        "--initial-cluster. To create another cluster, give all its nodes empty data directories"));
  }
  if (me->disk != self.disk) {
    return RefuseGreeting(
        absl::StrCat(other, ", which expects ", node, " to have ", Disk(me->disk),
                     ", but this data directory has ", Disk(self.disk),
                     ". Start the node with its old --data-dir. If that is lost, remove "
                     "the node (holdfast cluster remove ",
                     self.node.value(), ") and add it again (holdfast cluster add, then --join)"));
  }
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

// The cluster, if the answers say which it is to be.
absl::StatusOr<std::optional<InitialCluster>> Decide(
    const BootstrapOptions& options, const Identity& self,
    const std::map<NodeId, DescribeResponse>& answers) {
  for (const auto& [node, answer] : answers) {
    if (!answer.has_cluster()) continue;
    InitialCluster cluster = FromProto(answer.cluster());
    RETURN_IF_ERROR(CheckCluster(cluster, node, self, options.shards));
    cluster.level = LevelFrom(answer.cluster().feature_level());
    return cluster;
  }
  const std::string nodes = WantedCluster(options.nodes, options.origin);
  for (const auto& [node, answer] : answers) {
    RETURN_IF_ERROR(CheckNew(answer, nodes, self.cluster.shards));
  }
  const bool lowest = options.nodes.front().node == self.node.value();
  if (!lowest || answers.size() + 1 < options.nodes.size()) return std::nullopt;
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
  return MakeCluster(self.cluster.shards, std::move(members), level);
}

}  // namespace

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

void BootstrapService::Describe(rpc::Call* call, const DescribeRequest* request,
                                DescribeResponse* response) {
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
  if (join_ == nullptr) {
    call->Finish(
        FailureOf(absl::UnavailableError("this node does not belong to a cluster yet")).ToGrpc());
    return;
  }
  if (request->shards() != 0 && request->shards() != self_.cluster().shards()) {
    const std::string why = absl::StrCat("it has ", self_.cluster().shards(), " shards, not ",
                                         request->shards(), ": start this node without --shards");
    return call->Finish(FailureOf(absl::FailedPreconditionError(why)).ToGrpc());
  }
  if (replicas_ != nullptr) response->set_replicas(replicas_());
  join_(NodeId(request->node_id()), DiskId(request->disk_id()), request->address(),
        LevelFrom(request->feature_level_max()),
        [this, call, response](absl::StatusOr<std::string> members) {
          if (!members.ok()) return call->Finish(FailureOf(members.status()).ToGrpc());
          response->set_cluster_id(self_.cluster().cluster_id());
          response->set_shards(self_.cluster().shards());
          response->set_members(*std::move(members));
          call->Finish(grpc::Status::OK);
        });
}

absl::Status Bootstrap(const BootstrapOptions& options, DataDir* data) {
  const Identity& self = data->identity();
  CHECK(!self.has_cluster());
  CHECK(!options.nodes.empty());
  BootstrapService service(self, options.nodes, nullptr, options.origin);
  ASSIGN_OR_RETURN(
      const std::unique_ptr<EarlyServer> server,
      EarlyServer::Start(options.listen, &service,
                         "this node is waiting for the other nodes of its cluster", options.tls));
  Asker asker(options, self.node);
  WaitNotice notice(options.on_waiting);
  for (;;) {
    ASSIGN_OR_RETURN(const auto answers, asker.Ask());
    ASSIGN_OR_RETURN(std::optional<InitialCluster> cluster, Decide(options, self, answers));
    if (cluster.has_value()) {
      // Who has asked is answered first.
      server->Stop(kAnswerWithin);
      return data->SetCluster(*std::move(cluster));
    }
    notice.WaitFor(
        asker.silent().empty()
            ? absl::StrCat("waiting for ", Name(options.nodes.front()), " to create the cluster")
            : absl::StrCat("waiting for ", absl::StrJoin(asker.silent(), ", ")));
    if (options.pause(kAskEvery)) {
      return absl::CancelledError("asked to stop before the cluster was created");
    }
  }
}

}  // namespace holdfast
