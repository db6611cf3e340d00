// What to add to a log time to show it as a time of day. Log time follows the cluster's time, which
// ignores steps of the wall clock.
//
// The shift is 0 while the two clocks agree to within a second, and whole seconds otherwise. So a
// job's times do not jitter from one answer to the next, or between nodes with good clocks.
//
// Thread-safety: thread-safe if the function is.

#ifndef HOLDFAST_SERVER_ENGINE_WALL_SHIFT_H_
#define HOLDFAST_SERVER_ENGINE_WALL_SHIFT_H_

#include <cstdint>
#include <cstdlib>
#include <functional>

#include "base/types.h"

namespace holdfast {

struct WallShift {
  // By how much the cluster's time is ahead of the wall clock. Empty: they always agree.
  std::function<int64_t()> cluster_ahead_micros = nullptr;

  LogDuration Now() const {
    constexpr int64_t kSecondMicros = 1'000'000;
    const int64_t ahead = cluster_ahead_micros ? cluster_ahead_micros() : 0;
    if (std::abs(ahead) <= kSecondMicros) return LogDuration();
    const int64_t seconds = (std::abs(ahead) + kSecondMicros / 2) / kSecondMicros;
    return LogDuration::Micros((ahead > 0 ? -seconds : seconds) * kSecondMicros);
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_WALL_SHIFT_H_
