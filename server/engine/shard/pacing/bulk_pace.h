// Slows a shard's mass events (expiry, purge, kick) while the node has clients to serve.
//
// Each step is short, but steps that follow each other at once keep the loop, the reader and the
// flusher of every replica busy, and clients queue for the cores. So a step must be paid for, with
// time or with the shard's own traffic. The latter lets expiry keep up with any producer.
//
// Thread-safety: loop-bound with its shard. Pure: time is given.
// Ownership: the shards of a node share `clients_seen_micros`, which outlives them.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_PACE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_PACE_H_

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace holdfast {

// What a log entry has done.
struct EntryWork {
  uint64_t bulk_jobs = 0;      // ended, collected or kicked
  uint64_t client_jobs = 0;    // by all other commands, each of which counts at least once
  bool has_small_job = false;  // it enqueued or handed out a job that is not large
};

class BulkPace {
 public:
  static constexpr int64_t kMicrosPerJob = 25;
  // Smaller events are never slowed.
  static constexpr int64_t kBurstJobs = 4000;
  // Other queues' deadlines and large jobs wait for a rest too.
  static constexpr int64_t kRestMicrosMax = 50'000;
  // After so long without a client's command, mass events run at full speed.
  static constexpr int64_t kQuietMicros = 200'000;

  explicit BulkPace(std::atomic<int64_t>* clients_seen_micros) : seen_(clients_seen_micros) {}

  void Applied(EntryWork work, int64_t now_micros) {
    const int64_t quiet = now_micros - seen_->load(std::memory_order_relaxed);
    // Rarely, or all loops would fight for this cache line.
    if (work.client_jobs > 0 && quiet > kQuietMicros / 4) {
      seen_->store(now_micros, std::memory_order_relaxed);
    }
    if (quiet > kQuietMicros) return;
    const int64_t owed =
        static_cast<int64_t>(work.bulk_jobs) - static_cast<int64_t>(work.client_jobs);
    rests_until_micros_ = std::max(rests_until_micros_, now_micros - kBurstJobs * kMicrosPerJob) +
                          owed * kMicrosPerJob;
    rests_until_micros_ = std::min(rests_until_micros_, now_micros + kRestMicrosMax);
  }

  // The next step should wait until then. Monotonic.
  int64_t rests_until_micros() const { return rests_until_micros_; }

 private:
  std::atomic<int64_t>* const seen_;
  int64_t rests_until_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_PACE_H_
