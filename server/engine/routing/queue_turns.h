// Numbers the reserves that name several queues, for ReserveCommand::turn.
//
// Each set of queues has its own counter. With one counter for all, two workers that reserve in
// turn could each begin with the same queue every time. Sets that share a counter by chance still
// take turns, only less evenly.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_TURNS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_TURNS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "queue/model/command.h"

namespace holdfast {

class QueueTurns {
 public:
  // Never 0. REQUIRES: the names are sorted, and there is at least one.
  uint32_t Next(std::span<const std::string> queues) {
    const size_t place = ShardOfQueue(queues.front(), kCounters).value() * 31 +
                         ShardOfQueue(queues.back(), kCounters).value() + queues.size();
    return counters_[place % kCounters].fetch_add(1, std::memory_order_relaxed) % kRound + 1;
  }

 private:
  static constexpr uint32_t kCounters = 1021;
  static constexpr uint32_t kRound = 720'720;  // a multiple of 1 to 16

  std::array<std::atomic<uint32_t>, kCounters> counters_ = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_QUEUE_TURNS_H_
