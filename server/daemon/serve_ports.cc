#include "server/daemon/serve_ports.h"

#include <spdlog/spdlog.h>

#include <atomic>
#include <cstdint>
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
std::string ClientAddressOfLeader(const ServedMember& member, ShardId shard) {
  const NodeId leader = member.engine->leaders()->NodeOf(shard);
  if (leader == NodeId() || leader == member.engine->options().node) return "";
  const Membership::View members = member.membership->Get();
  const ClusterMember* const found = members->Find(leader);
  if (found == nullptr || found->state == MemberState::kLeaving) return "";
  const std::shared_ptr<const PlacementTable> table = member.cluster->placement()->table();
  const auto placed = table->nodes.find(leader);
  if (placed != table->nodes.end() && placed->second.drains) return "";
  const std::shared_ptr<const ClusterFacts> facts = member.cluster->placement()->facts();
  const auto heard = facts->find(leader);
  return heard != facts->end() && heard->second.is_up ? heard->second.client_address : "";
}

std::string MemberAddressIn(const MembersView& members, NodeId node) {
  const ClusterMember* const member = members.Find(node);
  return member == nullptr ? "" : member->address;
}

// Empty: the address on which it listens.
std::string AddressToAdvertise(const ServeConfig& config, const ServedMember& member) {
  if (!config.advertise.empty()) return config.advertise;
  const Identity& identity = member.data.dir->identity();
  const Membership::View members = member.membership->Get();
  std::string known = MemberAddressIn(*members, identity.node);
  const InitialNode* const founder = config.founder();
  if (known == (founder != nullptr ? founder->address : ListenAddress(config, identity)))
    return known;
  // The others stop calling a node that they have moved, so it may not have heard of that.
  const RecoverySurvey survey = SurveyForRecovery(identity, *members, member.process.tls->dialer());
  const std::string latest = MemberAddressIn(survey.members, identity.node);
  return latest.empty() ? known : latest;
}

// A running node cannot change the address that it advertises.
void WarnWhenMoved(const std::string& advertised, ServedMember* member) {
  const NodeId self = member->data.dir->identity().node;
  member->membership->Observe(
      [advertised, self, last = MemberAddressIn(*member->membership->Get(), self)](
          const Membership::View& view) mutable {
        const std::string now = MemberAddressIn(*view, self);
        if (std::exchange(last, now) == now || now.empty() || now == advertised) return;
        spdlog::warn("the cluster has moved this node from {} to {}: restart it at the new address",
                     advertised, now);
      });
}

// Each hand-out reads the level, which must not take the membership's lock.
std::shared_ptr<const std::atomic<uint32_t>> FollowLevel(Membership* membership) {
  auto level = std::make_shared<std::atomic<uint32_t>>(0);
  membership->Observe([level](const Membership::View& view) { *level = view->level.value(); });
  return level;
}

}  // namespace

absl::Status StartServices(const ServeConfig& config, const PortCallbacks& ports,
                           ServedServices* services) {
  services->member.metered = std::make_unique<MeteredEngine>(services->member.engine->router());
  RETURN_IF_ERROR(StartAuth(config, &services->member));
  RETURN_IF_ERROR(MakePushers(config, services));
  StartMetrics(config, ports, services);
  services->schedules = std::make_unique<RecurringJobs>(
      services->member.engine.get(), services->member.metered.get(), config.body_bytes_max);
  services->schedules->Start();
  for (uint32_t shard = 0; shard < services->member.engine->options().shards; ++shard) {
    LeaderWorkHost* const host = services->member.engine->shard(ShardId(shard))->works();
    services->outboxes.push_back(std::make_unique<OutboxWorks>(
        host, services->member.engine->router(), services->member.engine->enqueue_gate(),
        services->member.engine->options().cluster_id));
    services->outboxes.back()->Start();
  }
  ASSIGN_OR_RETURN(PushAllowList push_allowed, PushAllowList::Parse(config.push_allow));
  services->push_service =
      MakePushService(services->member.metered.get(), std::move(push_allowed),
                      [services](const std::string& queue, std::function<void(WorkerFacts)> done) {
                        services->manager->AskAbout(queue, std::move(done));
                      });
  services->placement_service = MakePlacementService(
      services->member.cluster->placement(),
      std::bind_front(&ClusterService::AskStartObstacles, services->member.service.get()));
  const auto is_placed = [services] {
    return services->member.cluster->placement()->table()->is_placed();
  };
  services->manager = std::make_unique<Manager>(
      Manager::Options{.node = services->member.engine.get(),
                       .collector = services->collector.get(),
                       .workers = &services->process.workers,
                       .membership = services->member.membership.get(),
                       .names = services->process.names.get(),
                       .is_placed = is_placed,
                       .pushers = [services] { return SnapshotsOfPushers(*services); }});
  services->manager->Start();
  StartSupport(ports, services);
  return absl::OkStatus();
}

absl::StatusOr<std::string> OpenGrpcPort(const ServeConfig& config, ServedPorts* ports) {
  const Identity& identity = ports->data.dir->identity();
  GrpcServerOptions grpc;
  grpc.listen = ports->data.addresses.grpc;
  grpc.advertise = AddressToAdvertise(config, ports->member);
  if (!grpc.advertise.empty()) WarnWhenMoved(grpc.advertise, &ports->member);
  grpc.services = {ports->member.cluster->service(),    ports->member.bootstrap.get(),
                   ports->member.service.get(),         ports->member.reporter.get(),
                   ports->services.backups.get(),       ports->process.auth->service(),
                   ports->services.schedules->service()};
  grpc.services.push_back(ports->services.backups->node_service());
  grpc.services.push_back(ports->services.push_service.get());
  grpc.services.push_back(ports->services.placement_service.get());
  for (rpc::Service* const service : ports->services.manager->services())
    grpc.services.push_back(service);
  for (rpc::Service* const service : ports->services.support->services())
    grpc.services.push_back(service);
  for (size_t i = 0; i < ports->member.engine->loop_count(); ++i)
    grpc.loops.push_back(ports->member.engine->loop(i));
  grpc.tls = ports->process.tls->acceptor(kGrpcTls);
  grpc.guard = ports->process.auth->guard();
  grpc.workers = &ports->process.workers;
  grpc.inspector = ports->services.manager->inspector();
  grpc.level = FollowLevel(ports->member.membership.get());
  if (!config.advertise_client.empty()) {
    grpc.leaders = {.cluster_id = identity.cluster.cluster_id,
                    .shards = identity.cluster.shards,
                    .address_of = [ports](ShardId shard) {
                      return ClientAddressOfLeader(ports->member, shard);
                    }};
  }
  grpc.connections = ports->process.connections.get();
  if (const uint64_t max = ports->process.memory.grpc_connections;
      max < ports->process.descriptors.connections_max) {
    grpc.connections = ports->process.connections->MakePart(
        static_cast<uint32_t>(max), "for gRPC (--memory, unless --max-connections is set)");
  }
  grpc.body_bytes_max = config.body_bytes_max;
  grpc.transport_bytes_max = ports->process.memory.grpc_bytes;
  grpc.calls_max = ports->process.memory.grpc_calls;
  grpc.sync = config.sync_interval == absl::ZeroDuration()
                  ? "always"
                  : absl::StrCat("interval:", absl::ToInt64Milliseconds(config.sync_interval));
  ports->data.early_port.reset();  // as late as possible
  ASSIGN_OR_RETURN(ports->grpc, GrpcServer::Start(grpc, ports->member.metered.get()));
  return grpc.advertise.empty() ? ports->grpc->address() : grpc.advertise;
}

absl::Status OpenBeanstalkPort(const ServeConfig& config, const absl::StatusOr<int>& fd,
                               const std::string& grpc_address, ServedPorts* ports) {
  if (!fd.ok()) {
    return absl::Status(
        fd.status().code(),
        absl::StrCat(fd.status().message(), ": --listen-beanstalk takes another address, or none"));
  }
  BeanstalkServerOptions beanstalk;
  beanstalk.job_bytes_max = config.body_bytes_max;
  beanstalk.connections = ports->process.connections.get();
  beanstalk.buffers.bytes_max = ports->process.memory.in_flight_bytes;
  beanstalk.grpc_address = grpc_address;
  beanstalk.others = ports->member.clients.get();
  beanstalk.loops = static_cast<uint32_t>(ports->process.memory.beanstalk_loops);
  beanstalk.tls = ports->process.tls->acceptor(kBeanstalkTls);
  beanstalk.gatekeeper = ports->process.auth->gatekeeper();
  beanstalk.workers = &ports->process.workers;
  ports->beanstalk = std::make_unique<BeanstalkServer>(beanstalk, *fd, ports->member.metered.get());
  ports->member.reporter->ServeClients(
      [port = ports->beanstalk.get()](peer::v1::BeanstalkClients* clients) {
        FillClients(port->Clients(kTubesToldMax), clients);
      });
  return absl::OkStatus();
}

}  // namespace holdfast
