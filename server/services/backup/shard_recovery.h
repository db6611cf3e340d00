// The forced recovery of one shard of a placed cluster, on a node that does not run.
//
//   its replica, with the whole log applied ─┐
//   a backup ────────────────────────────────┼─▶ state_restorer.h ─▶ one Install ─▶ reset the log
//   nothing ─────────────────────────────────┘
//
// The node becomes the shard's only voter in a later generation (placement_table.h). All before the
// Install happens in a scratch store. So after a crash the shard is unchanged or recovered, and the
// node can start either way.
//
// Ids and tokens advance by at least kRestoreStep for each generation since the source's.
// The outbox's channels need no repair: a target answers an old shipment with its last outcome,
// from which the source learns the next number, and only parcels that this outcome names are
// removed.
//
// Bounds: the disk needs room for three copies of the shard. Thread-safety: functions without
// state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/node/node_engine.h"
#include "server/services/backup/backup_reader.h"
#include "storage/log_store.h"
#include "storage/state_store.h"

namespace holdfast {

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

struct RecoveryStores {
  LogStore* log = nullptr;
  StateStore* state = nullptr;
};

struct RecoveredShard {
  uint32_t generation = 0;
  bool was_done = false;  // an earlier run had recovered it, so the shard stays as it is
};

// `scratch` is empty, and of no use afterwards. Errors: FAILED_PRECONDITION, with what to do, if
// the cluster is not placed, the node is no voter, the source does not fit, or the generation is
// not new; those of StateRestorer, the reader and the stores. REQUIRES: the shard exists.
absl::StatusOr<RecoveredShard> RecoverOneShard(const ShardRecovery& recovery,
                                               const RecoveryStores& node,
                                               const RecoveryStores& scratch);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_RECOVERY_H_
