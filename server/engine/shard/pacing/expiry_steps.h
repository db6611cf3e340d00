// Chooses how many jobs and entries one Expire command may end or collect.
//
// A step holds up other clients on every replica, so it should take less time than a commit. It
// grows with the time that the last one took, so that a slow disk or a busy shard still keeps up.
// While BulkPace rests between the steps, large ones gain nothing, so they shrink.
//
// Thread-safety: loop-bound with its shard. Pure: time is given.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_EXPIRY_STEPS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_EXPIRY_STEPS_H_

#include <algorithm>
#include <cstdint>
#include <utility>

namespace holdfast {

class ExpirySteps {
 public:
  static constexpr int64_t kJobsMin = 128;
  static constexpr int64_t kJobsMax = 1000;
  static constexpr int64_t kCommitMicrosPerJob = 4;

  uint32_t jobs() const {
    return static_cast<uint32_t>(std::clamp(took_micros_ / kCommitMicrosPerJob, kJobsMin, limit_));
  }

  // The next step has to wait for BulkPace.
  void Rests() {
    if (!std::exchange(has_rested_, true)) limit_ = std::max<int64_t>(jobs() / 2, kJobsMin);
  }

  // A step was applied, so long after it began.
  void Applied(int64_t took_micros) {
    took_micros_ = took_micros;
    if (!std::exchange(has_rested_, false)) limit_ = std::min(limit_ + limit_ / 4, kJobsMax);
  }

 private:
  int64_t took_micros_ = 0;
  int64_t limit_ = kJobsMax;
  bool has_rested_ = false;  // since the last step was applied
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_EXPIRY_STEPS_H_
