// Visits all connections of a loop in short slices. With 18,000 connections, a visit to each would
// otherwise keep the loop from its clients for 60 ms.
//
// Thread-safety: loop-bound.

#ifndef HOLDFAST_SERVER_NET_SWEEP_H_
#define HOLDFAST_SERVER_NET_SWEEP_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.h"

namespace holdfast {

inline constexpr int64_t kSweepSliceMicros = 1000;

// Calls `visit` on each item that still exists at its turn, and then `done`.
template <class Item>
void Sweep(Executor* loop, std::vector<std::weak_ptr<Item>> items, void (Item::*visit)(),
           Task done) {
  const int64_t end_micros = loop->MonotonicMicros() + kSweepSliceMicros;
  while (!items.empty()) {
    if (const std::shared_ptr<Item> item = items.back().lock()) (item.get()->*visit)();
    items.pop_back();
    if (loop->MonotonicMicros() < end_micros) continue;
    // A timer, unlike a task, lets the loop poll its sockets first.
    return loop->RunAt(end_micros,
                       [loop, items = std::move(items), visit, done = std::move(done)]() mutable {
                         Sweep(loop, std::move(items), visit, std::move(done));
                       });
  }
  std::move(done)();
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_SWEEP_H_
