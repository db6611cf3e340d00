// Connects a node's log, its settings and SIGHUP to the service Support.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SUPPORT_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SUPPORT_H_

#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// Keeps the latest lines of the log for the rest of the process.
// REQUIRES: SetUpLogging was called, and no other thread has started.
void KeepRecentLog();

// REQUIRES: the node has its settings, engine and metrics, and has not opened its gRPC port.
void StartSupport(const PortCallbacks& ports, ServedServices* services);

// Reads the configuration file again, and logs the outcome. A wrong file changes nothing.
// False: the node has no such file.
bool ReloadSettings(const ServeConfig& config, RuntimeSettings* settings);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_SUPPORT_H_
