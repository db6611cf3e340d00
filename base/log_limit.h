// Limits how often one kind of event is logged, so that a flood of them does not flood the log.
//
//   if (const uint64_t events = refusals_.Count(); events > 0) {
//     spdlog::warn("refused {} connections since the last such line", events);
//   }
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_BASE_LOG_LIMIT_H_
#define HOLDFAST_BASE_LOG_LIMIT_H_

#include <atomic>
#include <chrono>
#include <cstdint>

namespace holdfast {

class LogLimit {
 public:
  // A line at most once in this time.
  static constexpr int64_t kEveryMicros = 10'000'000;

  // Counts an event. Returns 0 if it is not to be logged now, else how many events there were since
  // the last line, this one included. `now_micros`: of a monotonic clock.
  uint64_t Count(int64_t now_micros) {
    events_.fetch_add(1, std::memory_order_relaxed);
    int64_t next = next_micros_.load(std::memory_order_relaxed);
    if (now_micros < next || !next_micros_.compare_exchange_strong(next, now_micros + kEveryMicros))
      return 0;
    return events_.exchange(0, std::memory_order_relaxed);
  }
  uint64_t Count() {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    return Count(std::chrono::duration_cast<std::chrono::microseconds>(now).count());
  }

 private:
  std::atomic<uint64_t> events_{0};
  std::atomic<int64_t> next_micros_{INT64_MIN};
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_LOG_LIMIT_H_
