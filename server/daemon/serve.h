// `holdfast serve`: one node from start to stop. Wiring only: the one place where concrete
// classes are named.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_H_

#include "absl/status/status.h"
#include "server/config/serve_config.h"

namespace holdfast {

// Runs until SIGTERM or SIGINT (0), or until the node cannot go on (1; the reason is logged).
int Serve(const ServeConfig& config);

// For `--check`: loads the TLS files as Serve would, and makes sure that no member of an older
// version would stop the start. Errors name the file or the member.
absl::Status CheckServeFiles(const ServeConfig& config);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_H_
