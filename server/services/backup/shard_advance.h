// The last step in the recovery of a whole node: each shard skips the ids and tokens that the lost
// nodes may have issued, and its leases end, as in a restore (state_restorer.h). The shard keeps
// its generation, and its push queues keep running.
//
// The shard changes in place, and no payload is read. From kLevelOfTokenFloors on, it gets a floor
// for its tokens, and only the reserved jobs are read. Below that, each job's token is raised
// first.
//
// The ids advance in the last flush. After a crash before that, a repeat has the same result.
// Bounds: the memory of a starting shard, and the rows of its reserved jobs. RecoveryRoomBytes is
// the disk space. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_ADVANCE_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_ADVANCE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/services/backup/id_clock.h"
#include "server/services/backup/replica_copy.h"
#include "storage/state_store.h"

namespace holdfast {

struct ShardAdvance {
  ShardId shard = {};
  uint32_t shards = 0;
  ReplicaId self = {};
  uint64_t steps = 1;                           // of kRestoreStep
  uint64_t jobs_per_flush = 250'000;            // below kLevelOfTokenFloors
  std::string former_cluster_id = {};           // empty if the cluster keeps its id
  std::optional<IdClock> clock = std::nullopt;  // its skip is added to the steps
};

// One bad sector must not cost the last copy of all other jobs, so the ids advance despite damage.
struct AdvanceResult {
  // Not OK: some jobs could not be read. Reserved ones may stay so until their leases expire.
  absl::Status damage = {};
  // Some jobs have kept their tokens, too. Only below kLevelOfTokenFloors.
  bool may_repeat_tokens = false;
};

// The counter from which the shard's next job gets its id. Errors: those of the store.
absl::StatusOr<uint64_t> NextSequenceOf(ShardId shard, const StateStore& state);

// Errors: OUT_OF_RANGE if the ids would run out; DATA_LOSS if a row that every start reads is
// damaged; those of the stores. REQUIRES: GoOnAlone has ended.
absl::StatusOr<AdvanceResult> AdvanceShard(const ShardAdvance& advance, const RecoveryStores& node);

// For a founder's shard, which its restore has advanced by the steps (restored_founder.h). Adds the
// clock's skip, and names the replicas in the same flush. All founders get the same rows.
// Errors: as above.
absl::Status FinishRestoredShard(const ShardAdvance& advance, std::string configuration,
                                 StateStore* state);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_ADVANCE_H_
