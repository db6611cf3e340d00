// The forced recovery of one shard of a placed cluster, on a node that does not run.
//
//   its replica, with the whole log applied ─┐
//   a backup ────────────────────────────────┼─ PrepareShard ─▶ a scratch store ─ InstallShard ─▶
//   nothing ─────────────────────────────────┘
//
// InstallShard makes the node the shard's only voter in a later generation (placement_table.h).
// Until then the node's stores are unchanged. After a crash the shard is unchanged or recovered,
// and the node can start either way.
//
// Ids and tokens advance by exactly kRestoreStep for each generation since the source's. More would
// reach into the ids of a later generation that comes from an older source.
//
// The outbox's channels need no repair: a target answers an old transfer with its last outcome,
// from which the source learns the next number, and only outbox entries that this outcome names are
// removed. That includes the lanes of workflows. A child or a result that only the lost replicas
// had leaves its parent suspended until it is kicked (kWorkflowRepairAdvice).
//
// Bounds: the disk needs room for three copies of the shard. Thread-safety: functions without
// state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/node/node_engine.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/replica_copy.h"
#include "storage/state_store.h"

namespace holdfast {

// For shards that may not be a consistent cut, from kLevelOfWorkflows on.
inline constexpr char kWorkflowRepairAdvice[] =
    "a workflow may wait for a child or a result that was lost. When all shards serve again, run "
    "holdfast problems, which prints the command that resumes such workflows";

struct ShardRecovery {
  enum class Source : uint8_t { kReplica, kBackup, kNothing };

  ShardId shard = {};
  Source source = Source::kReplica;
  BackupReader* backup = nullptr;  // for kBackup
  uint32_t generation = 0;         // to begin; 0: the one after the row's

  NodeEngine::Options engine = {};  // of the node
  NodeEngine::OnFatal on_fatal = nullptr;
  // As the data directory has them.
  MembersView members = {};
  PlacementTable table = {};
};

// Errors: FAILED_PRECONDITION, with what to do, if the cluster is not placed, the node is no voter,
// the backup is of another cluster, or the generation is not new. REQUIRES: the shard exists.
absl::StatusOr<uint32_t> GenerationToBegin(const ShardRecovery& recovery);

// Leaves the recovered shard in the state of `scratch`, which is empty before. Errors: those of
// GenerationToBegin; FAILED_PRECONDITION if the source does not fit; those of StateRestorer, the
// reader and the stores. REQUIRES: the node's replica is of an earlier generation, if it has one.
absl::Status PrepareShard(const ShardRecovery& recovery, const RecoveryStores& node,
                          const RecoveryStores& scratch);

struct ShardInstall {
  ShardId shard = {};
  uint32_t generation = 0;  // for which it was prepared
  ReplicaId self = {};
  LogIndex closed_at = {};  // of the shard's row
};
// Errors: those of the stores.
absl::Status InstallShard(const ShardInstall& install, const StateStore& prepared,
                          const RecoveryStores& node);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_
