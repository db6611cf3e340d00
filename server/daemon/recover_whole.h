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
// which shards have advanced. A second advance would take the ids of a later recovery.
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
#include "server/services/backup/shard_advance.h"

namespace holdfast {

// The shards that could not be read whole.
using UnreadableShards = std::map<ShardId, AdvanceResult>;

// Whether the node is a standby, or was one when a recovery began that has not ended.
bool IsStandbyNode(const StoppedNode& node);

// Writes nothing. Errors: FAILED_PRECONDITION if the node lacks a shard; RESOURCE_EXHAUSTED if its
// disk lacks the room to begin.
absl::Status CheckWholeRecovery(const StoppedNode& node);

enum class Fencing : uint8_t { kNo, kYes };

// Ids and tokens advance by `steps` × 2^32, and by the clock (id_clock.h). The fence is stored
// first, so it survives a crash.
// Errors: those of the steps above. REQUIRES: CheckWholeRecovery, and IsStandbyNode for a fence.
absl::StatusOr<UnreadableShards> RecoverWholeNode(StoppedNode* node, uint32_t steps,
                                                  Fencing fencing);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_RECOVER_WHOLE_H_
