#include "replication/node/write_turns.h"

#include <algorithm>
#include <set>
#include <utility>

namespace holdfast {

void WriteTurns::Choose(std::vector<Write>* waiting) {
  const uint64_t turn_bytes = std::min(kTurnBytes, batch_bytes_max_);
  const bool after_small = std::exchange(small_went_last_, false);
  uint64_t total = 0;
  for (const Write& write : *waiting) total += write.bytes;
  if (total <= turn_bytes) {
    for (Write& write : *waiting) write.chosen = true;
  } else if (!after_small && ChooseSmall(waiting)) {
    small_went_last_ = true;
  } else {
    ChooseInTurn(waiting, after_small ? turn_bytes : batch_bytes_max_);
  }
}

bool WriteTurns::ChooseSmall(std::vector<Write>* waiting) const {
  std::set<ShardId> skipped;
  uint64_t bytes = 0;
  bool any = false;
  for (Write& write : *waiting) {
    if (write.bytes > kSmallBytes || bytes + write.bytes > batch_bytes_max_)
      skipped.insert(write.shard);
    if (skipped.contains(write.shard)) continue;
    bytes += write.bytes;
    any = write.chosen = true;
  }
  return any;
}

void WriteTurns::ChooseInTurn(std::vector<Write>* waiting, uint64_t bytes_max) {
  std::vector<Write*> order;
  order.reserve(waiting->size());
  for (Write& write : *waiting) order.push_back(&write);
  // By shard, beginning after the one that had the last turn.
  std::stable_sort(order.begin(), order.end(), [this](const Write* a, const Write* b) {
    return std::pair(a->shard <= last_turn_, a->shard) <
           std::pair(b->shard <= last_turn_, b->shard);
  });
  uint64_t bytes = 0;
  for (Write* write : order) {
    bytes += write->bytes;
    if (write != order.front() && bytes > bytes_max) return;
    write->chosen = true;
    last_turn_ = write->shard;
  }
}

}  // namespace holdfast
