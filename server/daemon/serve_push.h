// The parts of a node that push jobs: one sender, and a pusher for each shard.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_PUSH_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_PUSH_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/net/http_client/push_proxy.h"
#include "server/services/push/push_monitor.h"

namespace holdfast {

// Unset: the node has no proxy. Errors name the flag, and never contain a password.
absl::StatusOr<std::optional<PushProxy>> ProxyOf(const ServeConfig& config);

// Checks --push-ca and the proxy's settings. NodeTls checks the client certificate.
absl::Status CheckPushFiles(const ServeConfig& config);

// Empty unless this start is a drill: its directory has the mark, or it has dropped its cluster's
// safeguards as only a drill may. StartPushers then starts none.
std::string DrillWarning(const ServedData& data);

// REQUIRES: the engine runs.
absl::Status MakePushers(const ServeConfig& config, ServedServices* services);
// REQUIRES: the ports are open. `grpc_address`: where other nodes reach this one.
// `http` may be nullptr.
void StartPushers(const ServeConfig& config, const std::string& grpc_address,
                  const HttpServer* http, ServedServices* services);
// By shard. Any thread may call it once the pushers are made.
std::vector<PushSnapshot> SnapshotsOfPushers(const ServedServices& services);
// Waits up to 3 s for the answers to pushes in flight. It then cuts the others off, and gives
// their jobs back. Returns at once if there are none.
void StopPushers(ServedServices* services);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_PUSH_H_
