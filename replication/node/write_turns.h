// Chooses which waiting writes go into the log's next batch, so that one shard's large entries do
// not hold up the small entries of the others.
//
// While little waits, all of it is one batch. Otherwise two kinds of batch alternate: the small
// writes of all shards, and a bounded batch for which the shards take turns. A write above the
// bound goes alone. The writes of one shard always keep their order.
//
// Thread-safety: thread-compatible. Pure.

#ifndef HOLDFAST_REPLICATION_NODE_WRITE_TURNS_H_
#define HOLDFAST_REPLICATION_NODE_WRITE_TURNS_H_

#include <cstdint>
#include <vector>

#include "base/types.h"

namespace holdfast {

class WriteTurns {
 public:
  static constexpr uint64_t kSmallBytes = 64 << 10;
  // The bound of a batch between two batches of small writes.
  static constexpr uint64_t kTurnBytes = 1 << 20;

  struct Write {
    ShardId shard;
    uint64_t bytes = 0;
    bool chosen = false;
  };

  explicit WriteTurns(uint64_t batch_bytes_max) : batch_bytes_max_(batch_bytes_max) {}

  // Marks at least one write as chosen. REQUIRES: `waiting` is in order of arrival and not empty.
  void Choose(std::vector<Write>* waiting);

 private:
  // False if no small write is first in its shard.
  bool ChooseSmall(std::vector<Write>* waiting) const;
  void ChooseInTurn(std::vector<Write>* waiting, uint64_t bytes_max);

  const uint64_t batch_bytes_max_;
  bool small_went_last_ = false;
  ShardId last_turn_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_WRITE_TURNS_H_
