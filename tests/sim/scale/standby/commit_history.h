// What each shard has committed and when, and how much of that a replica has synced.
//
// It reads the transfers from the log entries, so it trusts neither a leader nor a state machine.
//
// Thread-safety: thread-compatible. Ownership: the cluster outlives it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_COMMIT_HISTORY_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_COMMIT_HISTORY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/types.h"
#include "replication/raft/types.h"
#include "tests/sim/scale/cluster.h"

namespace holdfast::sim::scale {

// The source and the target of transfers. They differ.
using ShardPair = std::pair<ShardId, ShardId>;

// The target and the number of each transfer that the entry acknowledges.
std::vector<std::pair<ShardId, uint64_t>> AcknowledgementsIn(const raft::Entry& entry);

class CommitHistory {
 public:
  // Transfer n is at [n - 1].
  struct Transfers {
    std::vector<LogIndex> delivered;     // in the target's log
    std::vector<LogIndex> acknowledged;  // in the source's log
    std::vector<int64_t> tries;          // when the last one was delivered, and each repeat of it
  };
  // The pairs whose transfer an entry delivers or ends.
  struct Effects {
    std::vector<ShardPair> delivered;
    std::vector<ShardPair> acknowledged;
  };

  explicit CommitHistory(Cluster* cluster) : cluster_(cluster), commits_(cluster->shape().shards) {}

  Effects OnCommitted(ShardId shard, const raft::Entry& entry);

  LogIndex committed(ShardId shard) const { return LogIndex(commits_[shard.value()].size()); }
  // Of the last committed entry.
  Term TermOf(ShardId shard) const;
  const std::map<ShardPair, Transfers>& transfers() const { return transfers_; }

  // The last committed entry in the replica's synced log.
  LogIndex SyncedAt(ReplicaId replica, ShardId shard) const;
  // When the oldest entry that it lacks was committed. nullopt: it lacks none.
  std::optional<int64_t> LacksSince(ReplicaId replica, ShardId shard) const;
  // How many transfers the replica's synced logs have. A recovery also keeps the entries that are
  // not committed, so their acknowledgements count.
  uint64_t DeliveredAt(ReplicaId replica, const ShardPair& pair) const;
  uint64_t AcknowledgedAt(ReplicaId replica, const ShardPair& pair) const;

 private:
  struct Commit {
    Term term;
    int64_t at = 0;
  };

  Cluster* const cluster_;
  std::vector<std::vector<Commit>> commits_;  // by shard; entry i is at [i - 1]
  std::map<ShardPair, Transfers> transfers_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_COMMIT_HISTORY_H_
