#include "server/daemon/serve_ports.h"

#include <spdlog/spdlog.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/config/push_allow.h"
#include "server/daemon/cluster_entry.h"
#include "server/daemon/serve_http.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/serve_security.h"
#include "server/daemon/serve_support.h"
#include "server/services/placement/placement_service.h"
#include "server/services/push/rpc/push_service.h"
#include "server/services/support/support.h"

namespace holdfast {
namespace {

// Empty: this node leads the shard, or clients should not go to its leader.
std::string ClientAddressOfLeader(const ServedNode& node, ShardId shard) {
  const NodeId leader = node.engine->leaders()->NodeOf(shard);
  if (leader == NodeId() || leader == node.engine->options().node) return "";
  const Membership::View members = node.membership->Get();
  const ClusterMember* const member = members->Find(leader);
  if (member == nullptr || member->state == MemberState::kLeaving) return "";
  const std::shared_ptr<const PlacementTable> table = node.cluster->placement()->table();
  const auto placed = table->nodes.find(leader);
  if (placed != table->nodes.end() && placed->second.drains) return "";
  const std::shared_ptr<const ClusterFacts> facts = node.cluster->placement()->facts();
  const auto heard = facts->find(leader);
  return heard != facts->end() && heard->second.is_up ? heard->second.client_address : "";
}

std::string MemberAddressIn(const MembersView& members, NodeId node) {
  const ClusterMember* const member = members.Find(node);
  return member == nullptr ? "" : member->address;
}

// Empty: the address on which it listens.
std::string AddressToAdvertise(const ServeConfig& config, const ServedNode& node) {
  if (!config.advertise.empty()) return config.advertise;
  const Identity& identity = node.data->identity();
  const Membership::View members = node.membership->Get();
  std::string known = MemberAddressIn(*members, identity.node);
  const InitialNode* const founder = config.founder();
  if (known == (founder != nullptr ? founder->address : ListenAddress(config, identity)))
    return known;
  // The others stop calling a node that they have moved, so it may not have heard of that.
  const RecoverySurvey survey = SurveyForRecovery(identity, *members, node.tls->dialer());
  const std::string latest = MemberAddressIn(survey.members, identity.node);
  return latest.empty() ? known : latest;
}

// A running node cannot change the address that it advertises.
void WarnWhenMoved(const std::string& advertised, ServedNode* node) {
  const NodeId self = node->data->identity().node;
  node->membership->Observe(
      [advertised, self, last = MemberAddressIn(*node->membership->Get(), self)](
          const Membership::View& view) mutable {
        const std::string now = MemberAddressIn(*view, self);
        if (std::exchange(last, now) == now || now.empty() || now == advertised) return;
        spdlog::warn("the cluster has moved this node from {} to {}: restart it at the new address",
                     advertised, now);
      });
}

}  // namespace

absl::Status StartServices(const ServeConfig& config, ServedNode* node) {
  node->metered = std::make_unique<MeteredEngine>(node->engine->router());
  RETURN_IF_ERROR(StartAuth(config, node));
  RETURN_IF_ERROR(MakePushers(config, node));
  StartMetrics(config, node);
  node->schedules = std::make_unique<RecurringJobs>(node->engine.get(), node->metered.get(),
                                                    config.body_bytes_max);
  node->schedules->Start();
  for (uint32_t shard = 0; shard < node->engine->options().shards; ++shard) {
    LeaderWorkHost* const host = node->engine->shard(ShardId(shard))->works();
    node->outboxes.push_back(std::make_unique<OutboxWorks>(host, node->engine->router(),
                                                           node->engine->enqueue_gate(),
                                                           node->engine->options().cluster_id));
    node->outboxes.back()->Start();
  }
  ASSIGN_OR_RETURN(PushAllowList push_allowed, PushAllowList::Parse(config.push_allow));
  node->push_service =
      MakePushService(node->metered.get(), std::move(push_allowed),
                      [node](const std::string& queue, std::function<void(WorkerFacts)> done) {
                        node->manager->AskAbout(queue, std::move(done));
                      });
  node->placement_service = MakePlacementService(node->cluster->placement());
  const auto is_placed = [node] { return node->cluster->placement()->table()->is_placed(); };
  node->manager = std::make_unique<Manager>(
      Manager::Options{.node = node->engine.get(),
                       .collector = node->collector.get(),
                       .workers = &node->workers,
                       .membership = node->membership.get(),
                       .names = node->names.get(),
                       .is_placed = is_placed,
                       .pushers = [node] { return SnapshotsOfPushers(*node); }});
  node->manager->Start();
  StartSupport(node);
  return absl::OkStatus();
}

absl::StatusOr<std::string> OpenGrpcPort(const ServeConfig& config, ServedNode* node) {
  const Identity& identity = node->data->identity();
  GrpcServerOptions grpc;
  grpc.listen = ListenAddress(config, identity);
  grpc.advertise = AddressToAdvertise(config, *node);
  if (!grpc.advertise.empty()) WarnWhenMoved(grpc.advertise, node);
  grpc.services = {node->cluster->service(),  node->bootstrap.get(), node->service.get(),
                   node->reporter.get(),      node->backups.get(),   node->auth->service(),
                   node->schedules->service()};
  grpc.services.push_back(node->backups->node_service());
  grpc.services.push_back(node->push_service.get());
  grpc.services.push_back(node->placement_service.get());
  for (rpc::Service* const service : node->manager->services()) grpc.services.push_back(service);
  for (rpc::Service* const service : node->support->services()) grpc.services.push_back(service);
  for (size_t i = 0; i < node->engine->loop_count(); ++i)
    grpc.loops.push_back(node->engine->loop(i));
  grpc.tls = node->tls->acceptor(kGrpcTls);
  grpc.guard = node->auth->guard();
  grpc.workers = &node->workers;
  grpc.inspector = node->manager->inspector();
  if (!config.advertise_client.empty()) {
    grpc.leaders = {
        .cluster_id = identity.cluster.cluster_id,
        .shards = identity.cluster.shards,
        .address_of = [node](ShardId shard) { return ClientAddressOfLeader(*node, shard); }};
  }
  grpc.connections = node->connections.get();
  if (const uint64_t max = node->memory.grpc_connections; max < node->descriptors.connections_max) {
    grpc.connections = node->connections->MakePart(
        static_cast<uint32_t>(max), "for gRPC (--memory, unless --max-connections is set)");
  }
  grpc.body_bytes_max = config.body_bytes_max;
  grpc.transport_bytes_max = node->memory.grpc_bytes;
  grpc.calls_max = node->memory.grpc_calls;
  grpc.sync = config.sync_interval == absl::ZeroDuration()
                  ? "always"
                  : absl::StrCat("interval:", absl::ToInt64Milliseconds(config.sync_interval));
  node->early_port.reset();  // as late as possible
  ASSIGN_OR_RETURN(node->grpc, GrpcServer::Start(grpc, node->metered.get()));
  return grpc.advertise.empty() ? node->grpc->address() : grpc.advertise;
}

absl::Status OpenBeanstalkPort(const ServeConfig& config, const absl::StatusOr<int>& fd,
                               const std::string& grpc_address, ServedNode* node) {
  if (!fd.ok()) {
    return absl::Status(
        fd.status().code(),
        absl::StrCat(fd.status().message(), ": --listen-beanstalk takes another address, or none"));
  }
  BeanstalkServerOptions beanstalk;
  beanstalk.job_bytes_max = config.body_bytes_max;
  beanstalk.connections = node->connections.get();
  beanstalk.buffers.bytes_max = node->memory.in_flight_bytes;
  beanstalk.grpc_address = grpc_address;
  beanstalk.others = node->clients.get();
  beanstalk.loops = static_cast<uint32_t>(node->memory.beanstalk_loops);
  beanstalk.tls = node->tls->acceptor(kBeanstalkTls);
  beanstalk.gatekeeper = node->auth->gatekeeper();
  beanstalk.workers = &node->workers;
  node->beanstalk = std::make_unique<BeanstalkServer>(beanstalk, *fd, node->metered.get());
  node->reporter->ServeClients([port = node->beanstalk.get()](peer::v1::BeanstalkClients* clients) {
    FillClients(port->Clients(kTubesToldMax), clients);
  });
  return absl::OkStatus();
}

}  // namespace holdfast
