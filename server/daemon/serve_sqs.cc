#include "server/daemon/serve_sqs.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/connection.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/host_guard.h"
#include "server/daemon/serve_http.h"
#include "server/daemon/serve_readiness.h"
#include "server/frontend/sqs/sqs_api.h"
#include "server/net/listener.h"

namespace holdfast {
namespace {

std::string WhySqsIsNotReady(const ServedMember& member, const GrpcServer& grpc) {
  if (std::string why = WhyNotReady(member, grpc); !why.empty()) return why;
  return member.process.auth->gatekeeper()->HasWrongSqsKeys()
             ? "this node's --sqs-key-file fits none of the cluster's SQS tokens"
             : "";
}

HttpRoute SqsApiRoute(const ServeConfig& config, ServedServices* services, const GrpcServer* grpc,
                      const std::shared_ptr<const auth::HostGuard>& hosts) {
  sqs::ApiOptions api;
  api.engine = services->member.metered.get();
  api.gatekeeper = services->process.auth->gatekeeper();
  api.move_tasks = services->manager->move_tasks();
  api.workers = &services->process.workers;
  api.body_bytes_max = config.body_bytes_max;
  api.pending_bytes_max = services->process.memory.http_bytes / 2;
  api.cluster_id = services->data.dir->identity().cluster.cluster_id;
  api.public_url = config.sqs_public_url;
  api.region = config.sqs_region;
  api.account = config.sqs_account;
  api.stores_unenforced = config.sqs_unenforced_attributes;
  api.delay_seconds_max = absl::ToInt64Seconds(config.sqs_delay_max);
  api.is_own_host = [hosts](const HttpRequest& request) {
    return request.connection->tls || hosts->IsOwn(request.host);
  };
  api.is_draining = [grpc] { return grpc->is_draining(); };
  return {.kind = HttpRoute::Kind::kPrefix,
          .path = "",
          .handler = sqs::ApiHandler(std::move(api)),
          .choose_error = &sqs::ErrorFormOf};
}

}  // namespace

absl::Status OpenSqsPort(const ServeConfig& config, ServedPorts* ports) {
  if (!config.serves_sqs()) return absl::OkStatus();
  const absl::StatusOr<int> fd = ListenOn(ports->data.addresses.sqs);
  if (!fd.ok()) {
    return {fd.status().code(),
            absl::StrCat(fd.status().message(), ": --listen-sqs takes another address, or none")};
  }
  const auto hosts = std::make_shared<const auth::HostGuard>(HostGuardOf(config, AddressOf(*fd)));
  HttpServer::Options options;
  options.routes = {
      HealthRoute(),
      ReadinessRoute(hosts, [ports] { return WhySqsIsNotReady(ports->member, *ports->grpc); }),
      SqsApiRoute(config, &ports->services, ports->grpc.get(), hosts)};
  options.body_bytes_max = sqs::kRequestBytesMax;
  options.connections = ports->process.connections.get();
  options.on_response = [ports](int status) {
    ports->services.collector->CountSqsResponse(status);
  };
  options.tls = ports->process.tls->acceptor(kSqsTls);
  options.loops.resize(ports->member.engine->loop_count());
  for (size_t i = 0; i < options.loops.size(); ++i)
    options.loops[i] = ports->member.engine->loop(i);
  options.buffered_bytes_max = ports->process.memory.http_bytes;
  options.shares_buffers_with = ports->http.get();
  ports->sqs = std::make_unique<HttpServer>(std::move(options), *fd);
  return absl::OkStatus();
}

}  // namespace holdfast
