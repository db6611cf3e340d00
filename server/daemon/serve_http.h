// Wires the HTTP port and the metrics of `holdfast serve` to the node's other parts.
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_HTTP_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_HTTP_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "base/monotonic_time.h"
#include "server/auth/host_guard.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// The names that a port on this address serves.
auth::HostGuard HostGuardOf(const ServeConfig& config, const std::string& address);
// /healthz and /readyz.
HttpRoute HealthRoute();
HttpRoute ReadinessRoute(const std::shared_ptr<const auth::HostGuard>& hosts,
                         const std::function<std::string()>& why_not);

// For PortCallbacks::write_metrics. Any thread.
void WriteNodeMetrics(const ServedMember& member, const BackupService& backups,
                      const GrpcServer& grpc, MetricsText* text);

// Starts the collector. REQUIRES: the engine runs.
void StartMetrics(const ServeConfig& config, const PortCallbacks& ports, ServedServices* services);

// Opens the HTTP port, unless it is turned off. If the default address is
// taken, it takes a free port. Errors: as ListenOn, for an address that the user chose. REQUIRES:
// the node's other ports are open, since one of them may use the default address.
absl::Status OpenHttpPort(const ServeConfig& config, ServedPorts* ports);

// Answers the requests in flight on the HTTP and SQS ports, until `deadline`.
// REQUIRES: the gRPC server has not stopped.
void StopHttp(ServedPorts* ports, MonotonicTime deadline);

// Gives a round of status reports to the metrics. Any thread.
void MeasureMembers(const ClusterMonitor::Reports& reports, ServedMember* member);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_HTTP_H_
