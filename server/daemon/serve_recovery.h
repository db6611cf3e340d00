// Settles the prepared recoveries of shards (recover.h) before a node serves.
//
//   the shard has a leader or a majority   the recovery is discarded, and the old replica stays
//   another node has a newer copy          the same (recovery_verdict.h)
//   it is lost (recovery_check.h)          the recovery is installed
//   neither is clear yet                   the node waits, and reports its replicas to such nodes
//
// A node may stop between the install and the moment at which the cluster adopts the new
// generation. If the old majority has returned by its next start, it stays out of the cluster: its
// old replica is gone, and the new one would replace a shard that serves.
//
// Thread-safety: from the main thread.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_RECOVERY_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_RECOVERY_H_

#include "absl/status/status.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/daemon/serve_parts.h"
#include "server/daemon/serve_signals.h"

namespace holdfast {

// Returns at once if nothing was prepared. Errors: CANCELLED; UNAVAILABLE if it cannot listen;
// those of the stores. REQUIRES: this start has opened the data directory, but not its stores.
absl::Status SettleRecoveries(StopReasons* reasons, const ServedData& data);

// For a start that has opened the data directory, but ends before SettleRecoveries. Otherwise, the
// next start would assume that this one had served, and discard the recoveries.
void PostponeRecoveries(const DataDir& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_RECOVERY_H_
