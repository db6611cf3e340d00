// The file DATA_DIR/fenced, which says that a standby has taken over from this node's cluster
// (server/cluster/members/standbys.h).
//
// Thread-safety: functions without state. They wait for the disk.

#ifndef HOLDFAST_SERVER_DAEMON_FENCE_MARK_H_
#define HOLDFAST_SERVER_DAEMON_FENCE_MARK_H_

#include "absl/status/status.h"
#include "base/types.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {

// Stores the mark durably. Returns the error with which the node must stop, even if that fails.
absl::Status MarkAsFenced(const DataDir& data, NodeId standby);

// Fails as CheckStillMember does if the directory has a mark for its present cluster.
absl::Status CheckNotFenced(const DataDir& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_FENCE_MARK_H_
