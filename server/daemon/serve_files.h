// The files that a node needs to start, apart from its stores. The start, `serve --check` and the
// running node all judge them with the same code.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_FILES_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_FILES_H_

#include <memory>

#include "absl/status/status.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/start_check.h"

namespace holdfast {

// Checks the files that the settings name, and sets `tls` and `auth_settings`. Errors name the
// file.
absl::Status ReadServeFiles(const ServeConfig& config, ServedProcess* process);

// The check of the running node's settings file, of the files that it names now, and of the small
// files in the data directory. REQUIRES: the member has its reporter.
std::unique_ptr<StartCheck> MakeStartCheck(const ServeConfig& config, ServedMember* member);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_FILES_H_
