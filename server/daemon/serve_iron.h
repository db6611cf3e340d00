// Wires IronMQ's API to the node's other parts.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_IRON_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_IRON_H_

#include <functional>
#include <vector>

#include "server/daemon/serve_parts.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_server.h"

namespace holdfast {

// `is_own_host`: whether a request's Host is a name of this node.
std::vector<HttpRoute> IronRoutes(ServedMember* member, const GrpcServer* grpc,
                                  std::function<bool(const HttpRequest&)> is_own_host);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_IRON_H_
