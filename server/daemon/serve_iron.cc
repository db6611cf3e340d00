#include "server/daemon/serve_iron.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/cluster/placement/placement_table.h"
#include "server/frontend/iron/iron_api.h"

namespace holdfast {
namespace {

size_t CountIronReplicas(const ServedNode& node) {
  const size_t members = node.membership->Get()->members.size();
  const uint32_t replicas = node.cluster->placement()->table()->settings.replicas;
  return replicas == kAllReplicas ? members : std::min<size_t>(replicas, members);
}

}  // namespace

std::vector<HttpRoute> IronRoutes(ServedNode* node,
                                  std::function<bool(const HttpRequest&)> is_own_host) {
  HttpRoute route;
  route.kind = HttpRoute::Kind::kPrefix;
  route.path = iron::kPathPrefix;
  route.handler = iron::ApiHandler({.engine = node->metered.get(),
                                    .gatekeeper = node->auth->gatekeeper(),
                                    .body_bytes_max = node->grpc->Info().body_bytes_max(),
                                    .is_own_host = std::move(is_own_host),
                                    .is_draining = [node] { return node->grpc->is_draining(); },
                                    .count_replicas = [node] { return CountIronReplicas(*node); }});
  route.error = &iron::ErrorReply;
  std::vector<HttpRoute> routes = {route};
  for (const char* const prefix : iron::kOldPathPrefixes) routes.emplace_back(route).path = prefix;
  return routes;
}

}  // namespace holdfast
