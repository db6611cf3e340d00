// Endpoints as people write them: one parser for the library and for every command.
//
//   127.0.0.1:7400            an address and a port
//   node-1:7400, node-2:7400  several nodes: commas or spaces between them
//   node-1                    without a port: 7400
//   [::1]:7400, ::1           IPv6; the brackets may be left out where the text has one meaning
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_ENDPOINT_LIST_H_
#define HOLDFAST_CLIENT_ENDPOINT_LIST_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast {

inline constexpr size_t kEndpointsMax = 100;

// 1..kEndpointsMax endpoints, each as HOST:PORT with IPv6 in brackets. A target of gRPC with its
// scheme (unix:/run/holdfast.sock, dns:///node-1:7400) is taken as it is, unless it has a user or a
// query. INVALID_ARGUMENT: the message says what to write instead.
absl::StatusOr<std::vector<std::string>> ParseEndpoints(const std::string& text);

// Whether an endpoint of ParseEndpoints is a loopback address or a unix socket. It looks up no
// name.
bool IsLocalEndpoint(const std::string& endpoint);

// What gRPC calls an endpoint of ParseEndpoints.
std::string GrpcTarget(const std::string& endpoint);

// One target for all of them: gRPC connects to the first that answers, and to the next when that
// one goes. gRPC takes only addresses in such a list, so names are looked up here, once, for which
// it may block. A name without an address is left out. REQUIRES: endpoints of ParseEndpoints.
std::string GrpcTargetOfAll(const std::vector<std::string>& endpoints);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_ENDPOINT_LIST_H_
