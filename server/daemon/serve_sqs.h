// Wires the SQS port of `holdfast serve` to the node's other parts.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SQS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SQS_H_

#include "absl/status/status.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// Opens the port if --listen-sqs asks for it. Errors: as ListenOn.
// REQUIRES: on the main thread, after OpenHttpPort.
absl::Status OpenSqsPort(const ServeConfig& config, ServedPorts* ports);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_SQS_H_
