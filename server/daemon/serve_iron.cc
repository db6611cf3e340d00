#include "server/daemon/serve_iron.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/cluster/placement/placement_table.h"
#include "server/frontend/iron/iron_api.h"

namespace holdfast {
namespace {

size_t CountIronReplicas(const ServedMember& member) {
  const size_t members = member.membership->Get()->members.size();
  const uint32_t replicas = member.cluster->placement()->table()->settings.replicas;
  return replicas == kAllReplicas ? members : std::min<size_t>(replicas, members);
}

}  // namespace

std::vector<HttpRoute> IronRoutes(ServedMember* member, const GrpcServer* grpc,
                                  std::function<bool(const HttpRequest&)> is_own_host) {
  HttpRoute route;
  route.kind = HttpRoute::Kind::kPrefix;
  route.path = iron::kPathPrefix;
  route.handler =
      iron::ApiHandler({.engine = member->metered.get(),
                        .gatekeeper = member->process.auth->gatekeeper(),
                        .body_bytes_max = grpc->Info().body_bytes_max(),
                        .is_own_host = std::move(is_own_host),
                        .is_draining = [grpc] { return grpc->is_draining(); },
                        .count_replicas = [member] { return CountIronReplicas(*member); },
                        .workers = &member->process.workers});
  route.error = &iron::ErrorReply;
  std::vector<HttpRoute> routes = {route};
  for (const char* const prefix : iron::kOldPathPrefixes) routes.emplace_back(route).path = prefix;
  return routes;
}

}  // namespace holdfast
