// The steps by which a forced recovery moves shards between a stopped node's stores and scratch
// stores.
//
// Errors of all functions: DATA_LOSS; those of the stores. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_REPLICA_COPY_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_REPLICA_COPY_H_

#include "absl/status/status.h"
#include "base/types.h"
#include "server/engine/codec/row_codec.h"
#include "server/services/backup/backup_visitor.h"
#include "storage/log_store.h"
#include "storage/state_store.h"

namespace holdfast {

struct RecoveryStores {
  LogStore* log = nullptr;
  StateStore* state = nullptr;
};

// Copies the shard's rows, and the entries that follow them. REQUIRES: `to` lacks the shard.
absl::Status CopyReplica(ShardId shard, const RecoveryStores& from, const RecoveryStores& to);
// Copies only the entries that follow `rows`. REQUIRES: as above.
absl::Status CopyShardLog(ShardId shard, const StateSnapshot& rows, const LogStore& from,
                          LogStore* to);

// Passes the shard's rows to the visitor, with the checks of a backup. Also fails if the visitor
// does. The visitor may write to the same store.
absl::Status VisitShard(ShardId shard, const StateStore& state, BackupVisitor* visitor);

// Empties the shard's log, which continues after `applied`.
absl::Status BeginRecoveredLog(ShardId shard, const AppliedRow& applied, LogStore* log);

// Where a replaced shard continues.
struct ShardRestart {
  ShardId shard = {};
  LogIndex index = {};  // beyond the node's log
  Term term = {};
  ReplicaId voter = {};  // the only one
};
// Replaces the node's rows of the shard by those in `from`, in one step, and then resets its log.
// After a crash in between, the node's start resets the log.
absl::Status ReplaceShard(const ShardRestart& restart, const StateStore& from,
                          const RecoveryStores& node);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_REPLICA_COPY_H_
