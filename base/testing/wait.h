// Waiting for a condition instead of a time.

#ifndef HOLDFAST_BASE_TESTING_WAIT_H_
#define HOLDFAST_BASE_TESTING_WAIT_H_

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast::testing {

// Long enough for an overloaded machine. Only a failing test waits this long.
inline constexpr absl::Duration kWaitPatience = absl::Minutes(2);

// Calls `condition` until it is true, with pauses that grow to 50 ms. False: it was still false
// after `timeout`.
[[nodiscard]] inline bool WaitUntil(absl::FunctionRef<bool()> condition,
                                    absl::Duration timeout = kWaitPatience) {
  const MonotonicTime deadline = MonotonicTime::Now() + timeout;
  for (absl::Duration pause = absl::Milliseconds(1);;
       pause = std::min(2 * pause, absl::Milliseconds(50))) {
    // Read before the call, so that a stalled process tries once more before it gives up.
    const absl::Duration left = deadline - MonotonicTime::Now();
    if (condition()) return true;
    if (left <= absl::ZeroDuration()) return false;
    absl::Notification().WaitForNotificationWithTimeout(std::min(pause, left));
  }
}

}  // namespace holdfast::testing

#endif  // HOLDFAST_BASE_TESTING_WAIT_H_
