// Starts the services for clients and opens the ports of `holdfast serve`.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_PORTS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_PORTS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// Starts metrics, authentication, schedules, outboxes and bulk tasks. Errors: those of StartAuth.
// REQUIRES: the engine runs.
absl::Status StartServices(const ServeConfig& config, const PortCallbacks& ports,
                           ServedServices* services);

// Returns the address at which other nodes reach this one. Errors: it cannot listen.
// REQUIRES: all services exist.
absl::StatusOr<std::string> OpenGrpcPort(const ServeConfig& config, ServedPorts* ports);

// Serves on `fd`, the result of ListenOn. Errors: that of `fd`, with advice.
absl::Status OpenBeanstalkPort(const ServeConfig& config, const absl::StatusOr<int>& fd,
                               const std::string& grpc_address, ServedPorts* ports);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_PORTS_H_
