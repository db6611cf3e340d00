// The data of a node that does not serve, as forced recoveries read and change it.
//
// Thread-safety: thread-compatible. Ownership: the data directory outlives it.

#ifndef HOLDFAST_SERVER_DAEMON_STOPPED_NODE_H_
#define HOLDFAST_SERVER_DAEMON_STOPPED_NODE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/members/recovery.h"
#include "server/cluster/placement/placement_table.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_check.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/engine/node/node_engine.h"
#include "server/services/backup/replica_copy.h"

namespace holdfast {

struct StoppedNode {
  enum class Access : uint8_t { kReadOnly, kReadWrite };
  // Errors: those of the directory and the stores.
  static absl::StatusOr<StoppedNode> Open(DataDir* data, Access mode = Access::kReadWrite);

  const Identity& identity() const { return data->identity(); }
  ReplicaId replica() const;
  RecoveryStores stores() const { return {log.get(), state.get()}; }
  NodeEngine::Options EngineOptions() const;

  // Without voters if the cluster is not placed, or the table is damaged.
  PlacementRow RowOf(ShardId shard) const;
  // `latest`: the members, as a survey has found them.
  RecoveryCase CaseOf(ShardId shard, const MembersView& latest) const;
  // The position that the other nodes' copies must not pass.
  RecoveryEvidence::Kept KeptOf(ShardId shard, PreparedRecovery::YieldsTo yields_to) const;
  // Whether a tool that keeps file times, such as cp -a, has made the directory, and no node has
  // run on it since. False if the file system does not record when files are created.
  bool WasCopied() const;
  // Whether the node's replica has that recovery's generation, or a later one.
  bool HasInstalled(ShardId shard, const PreparedRecovery& recovery) const;
  // Whether it is whole, not installed, and the node has not served since it was prepared.
  bool MayInstall(ShardId shard, const PreparedRecovery& recovery) const;
  // Replaces the replica, and updates `positions`. Errors: those of the stores.
  // REQUIRES: MayInstall.
  absl::Status Install(ShardId shard, const PreparedRecovery& recovery);

  // Calls `use` with empty stores in the data directory, closes them, and calls `keep` with the
  // folder of their state. Removes what is left. Returns the first error.
  absl::Status InScratch(absl::FunctionRef<absl::Status(const RecoveryStores&)> use,
                         absl::FunctionRef<absl::Status(const std::string&)> keep) const;

  DataDir* data = nullptr;
  MembersView members;
  absl::StatusOr<PlacementTable> table;  // the recovery of a whole node does without it
  bool is_damaged = false;
  std::unique_ptr<LogStore> log;
  std::unique_ptr<StateStore> state;
  std::vector<CopyPosition> positions;  // by shard
};

// For the engines of a recovery: prints the failure and exits. A crash is always safe.
void EndRecoveryAtOnce(const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_STOPPED_NODE_H_
