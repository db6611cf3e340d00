// What one replica writes into its log at once.

#ifndef HOLDFAST_REPLICATION_NODE_LOG_WRITE_H_
#define HOLDFAST_REPLICATION_NODE_LOG_WRITE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/types.h"
#include "replication/node/tombstone.h"
#include "replication/raft/types.h"
#include "storage/log_store.h"

namespace holdfast {

// Records for a log, in the order of its members. Thread-safety: a value.
struct LogWrite {
  std::optional<Tombstone> tombstone = std::nullopt;
  // All entries are dropped; the log goes on after the snapshot that ends here.
  std::optional<raft::EntryId> reset = std::nullopt;
  std::vector<raft::Entry> entries = {};
  std::optional<raft::HardState> hard_state = std::nullopt;
  // Entries through this one are not needed any more.
  std::optional<raft::EntryId> compact = std::nullopt;
  // kNow: it counts only when it is on stable storage.
  SyncMode sync = SyncMode::kLater;
  // No later write is stored before it, not even one of another shard.
  bool is_barrier = false;

  bool adds_nothing() const {
    return !tombstone.has_value() && !reset.has_value() && entries.empty() &&
           !hard_state.has_value();
  }
  bool empty() const { return !compact.has_value() && adds_nothing(); }
  bool only_frees_space() const { return compact.has_value() && adds_nothing(); }
  uint64_t size_bytes() const {
    uint64_t size = 0;
    for (const raft::Entry& entry : entries) size += entry.size_bytes();
    return size;
  }
  // The payloads added are views of `entries`.
  void AddTo(ShardId shard, LogBatch* batch) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_LOG_WRITE_H_
