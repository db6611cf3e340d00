// What a replica remembers of a log that it has dropped. Its term and vote stay in its hard state.
//
// The tombstone is in the node's log store, as the hard state of a shard that does not exist
// (storage/FORMAT.md). So snapshots and backups never see it, and a full disk has room for it.
//
// Thread-safety: a value, and functions without state.

#ifndef HOLDFAST_REPLICATION_NODE_TOMBSTONE_H_
#define HOLDFAST_REPLICATION_NODE_TOMBSTONE_H_

#include <optional>

#include "base/types.h"
#include "replication/raft/types.h"
#include "storage/log_store.h"

namespace holdfast {

struct Tombstone {
  raft::EntryId last = {};  // the latest entry that the replica has ever dropped
  // The log and the state may not be empty yet, and need not fit each other.
  bool is_dropping = false;

  bool operator==(const Tombstone&) const = default;
};

// nullopt: this node has never dropped a replica of the shard.
std::optional<Tombstone> ReadTombstone(const LogStore& store, ShardId shard);
void AddTombstone(ShardId shard, const Tombstone& tombstone, LogBatch* batch);

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_TOMBSTONE_H_
