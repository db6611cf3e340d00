// The last check of a whole node's recovery, at each start until the new cluster has grown.
//
// The command cannot see members that are stopped, so two of them can be recovered. It therefore
// leaves the former members in the file DATA_DIR/former-cluster, and the start asks them again.
// A node responds from before it asks until it serves, so at least one of two rivals sees the
// other:
//
//   the rival serves                     this node exits, now and at every later start
//   it is starting, with a lower id      this node exits
//   it is starting, with a higher id     this node waits until the rival serves or has exited
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_RECOVERED_START_H_
#define HOLDFAST_SERVER_DAEMON_RECOVERED_START_H_

#include "absl/status/status.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Both are durable. Errors: those of base/errno_status.h.
// REQUIRES: the directory still belongs to the cluster of `members`.
absl::Status RequestStartCheck(const DataDir& data, const MembersView& members);
absl::Status CancelStartCheck(const DataDir& data);

// Returns at once unless the check was requested. Otherwise it takes at least 1 s, and leaves
// data->early_port open. Errors: FAILED_PRECONDITION if two clusters could serve the same jobs;
// CANCELLED; UNAVAILABLE if it cannot listen.
absl::Status CheckRecoveredStart(const ServeConfig& config, StopReasons* reasons, ServedData* data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVERED_START_H_
