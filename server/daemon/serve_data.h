// The start of a node: opens its data directory, and takes a new one into its cluster.
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_DATA_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_DATA_H_

#include <memory>

#include "absl/status/status.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Fills in `names`, `dir`, `membership` and `is_new_alone`. Blocks until the node is part of a
// cluster. Errors, with what to do: CANCELLED: `reasons` has one to stop; FAILED_PRECONDITION: the
// directory is not meant for this node or its cluster, or a disk seems to be missing; those of
// DataDir::Open and of the calls to other nodes.
absl::Status OpenDataDir(const ServeConfig& config, StopReasons* reasons, ServedData* data,
                         std::unique_ptr<Membership>* membership);

// See CheckNoOlderMemberRuns. OpenDataDir begins with this check. Changes nothing.
absl::Status CheckMayStartBesideMembers(const ServeConfig& config, const NodeTls& tls);

// The checks of OpenDataDir that need no lock and no other node. Changes nothing. Any thread.
absl::Status CheckDataDirReopens(const ServeConfig& config, const NodeTls& tls);

// Logs a line if this start has founded a cluster without jobs.
void LogEmptyCluster(const ServeConfig& config, const ServedData& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_DATA_H_
