// Makes a stopped node the only member of a new cluster.
//
//   identity.json says that a recovery was begun, and of which new cluster
//   ─▶ prepared recoveries of shards are installed
//   ─▶ log and state become those of an only voter (server/cluster/members/recovery.h)
//   ─▶ the file recovery-ids keeps each shard's id counter
//   ─▶ each shard advances (server/services/backup/shard_advance.h) ─▶ members.json
//   ─▶ identity.json is of the new cluster
//
// After a crash it is run again, and `serve` refuses the directory until then. The counters show
// which shards have advanced. A second advance would take the ids of the next --generation.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_DAEMON_RECOVER_WHOLE_H_
#define HOLDFAST_SERVER_DAEMON_RECOVER_WHOLE_H_

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/daemon/stopped_node.h"

namespace holdfast {

// The shards that could not be read whole, with the error. Only their ids have advanced.
using UnreadableShards = std::map<ShardId, absl::Status>;

// Whether the node is a standby, or was one when a recovery began that has not ended.
bool IsStandbyNode(const StoppedNode& node);

// Ids and tokens advance by `steps` × 2^32. Errors: FAILED_PRECONDITION if the node lacks a shard;
// those of the steps above.
absl::StatusOr<UnreadableShards> RecoverWholeNode(StoppedNode* node, uint32_t steps);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_WHOLE_H_
