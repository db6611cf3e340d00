// Shares the jobs and payload bytes that a shard's pusher may hold between its queues.
//
// Each queue that holds jobs gets an equal share, and one more share is kept free. A queue that had
// a larger share earlier keeps those jobs, so the shard stops at twice its budget. A queue that
// holds nothing may always take one job, so that no receiver can stop another queue.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HELD_SHARES_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HELD_SHARES_H_

#include <algorithm>
#include <cstdint>

namespace holdfast {

struct HeldLoad {
  uint64_t jobs = 0;
  uint64_t bytes = 0;
};

class HeldShares {
 public:
  static constexpr HeldLoad kBudget = {.jobs = 8192, .bytes = 32 << 20};

  void LimitBytes(uint64_t bytes) { bytes_max_ = std::min(bytes, kBudget.bytes); }
  void set_queues(uint64_t queues) { queues_ = queues; }

  // `own`: what the job's queue holds.
  void Add(uint64_t bytes, HeldLoad* own) {
    if (own->jobs++ == 0) ++busy_;
    own->bytes += bytes;
    ++all_.jobs;
    all_.bytes += bytes;
  }
  void Remove(uint64_t bytes, HeldLoad* own) {
    if (--own->jobs == 0) --busy_;
    own->bytes -= bytes;
    --all_.jobs;
    all_.bytes -= bytes;
  }

  // How many more jobs of about `job_bytes` the queue may reserve.
  uint64_t Room(const HeldLoad& own, uint64_t job_bytes) const {
    // All idle queues wait for jobs at the same time.
    const uint64_t parts = 1 + std::max<uint64_t>(own.jobs == 0 ? queues_ : busy_, 1);
    const uint64_t jobs =
        std::min(Left(kBudget.jobs / parts, own.jobs), Left(2 * kBudget.jobs, all_.jobs));
    const uint64_t bytes =
        std::min(Left(bytes_max_ / parts, own.bytes), Left(2 * bytes_max_, all_.bytes));
    return std::max<uint64_t>(std::min(jobs, bytes / (job_bytes + 1)), own.jobs == 0 ? 1 : 0);
  }
  // True if the queue has used half of its share.
  bool IsCrowded(const HeldLoad& own) const {
    const uint64_t halves = 2 * (busy_ + 1);
    return own.jobs >= kBudget.jobs / halves || own.bytes >= bytes_max_ / halves;
  }

 private:
  static uint64_t Left(uint64_t limit, uint64_t used) { return limit - std::min(limit, used); }

  uint64_t bytes_max_ = kBudget.bytes;
  uint64_t queues_ = 0;
  uint64_t busy_ = 0;  // queues that hold jobs
  HeldLoad all_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HELD_SHARES_H_
