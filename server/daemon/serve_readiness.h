// Decides whether a served node is ready for clients.
//
// Thread-safety: from any thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_READINESS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_READINESS_H_

#include <string>

#include "server/daemon/serve_parts.h"

namespace holdfast {

// Makes the node's gRPC health say SERVING once it has caught up. REQUIRES: its ports are open.
void WatchReadiness(ServedMember* member, GrpcServer* grpc);

// What /readyz says. "": the node is ready.
std::string WhyNotReady(const ServedMember& member, const GrpcServer& grpc);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_READINESS_H_
