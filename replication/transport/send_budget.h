// Bounds the bytes in all send queues of a node together.
//
// Each queue has some room of its own, so peers that are stuck cannot silence the others. Only what
// it holds beyond that counts here, so short queues never touch the shared counter.
//
// Bounds: threads that ask at once may each exceed the limit by one record.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_SEND_BUDGET_H_
#define HOLDFAST_REPLICATION_TRANSPORT_SEND_BUDGET_H_

#include <algorithm>
#include <atomic>
#include <cstddef>

namespace holdfast {

class SendBudget {
 public:
  struct Limits {
    size_t own_bytes = 0;         // of each queue
    size_t shared_bytes_max = 0;  // of all queues, beyond that
  };
  // A queue's size before and after a change.
  struct Change {
    size_t from_bytes = 0;
    size_t to_bytes = 0;
  };

  explicit SendBudget(const Limits& limits) : limits_(limits) {}

  // REQUIRES: from_bytes <= to_bytes, and from_bytes is what was counted last for the queue.
  bool Allows(const Change& change) const {
    if (change.to_bytes <= limits_.own_bytes) return true;
    return shared_bytes_.load(std::memory_order_relaxed) + Growth(change) <=
           limits_.shared_bytes_max;
  }
  void Count(const Change& change) {
    const size_t growth = Growth(change);
    if (growth != 0) shared_bytes_.fetch_add(growth, std::memory_order_relaxed);
  }

 private:
  // Wraps around if the queue shrinks.
  size_t Growth(const Change& change) const {
    return std::max(change.to_bytes, limits_.own_bytes) -
           std::max(change.from_bytes, limits_.own_bytes);
  }

  const Limits limits_;
  std::atomic<size_t> shared_bytes_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_SEND_BUDGET_H_
