#include "queue/model/retry_delay.h"

#include <algorithm>

#include "base/check.h"
#include "base/prng.h"

namespace holdfast {

LogDuration RetryDelay(const RetryPolicy& policy, uint32_t failures) {
  CHECK_GE(failures, 1u);
  const bool is_capped = policy.backoff_max != LogDuration();
  const LogDuration longest = is_capped ? policy.backoff_max : kBackoffLongest;
  unsigned __int128 delay = static_cast<unsigned __int128>(policy.backoff_min.micros());
  const auto cap = static_cast<unsigned __int128>(longest.micros());
  for (uint32_t n = 1; n < failures && delay < cap; ++n) {
    const auto next = delay * policy.multiplier_percent / 100;
    if (next == delay) break;  // a step too small to count: it never grows
    delay = next;
  }
  return LogDuration::Micros(static_cast<int64_t>(std::min(delay, cap)));
}

LogDuration SpreadDelay(LogDuration delay, JobId job, uint32_t failures) {
  const uint64_t quarter = static_cast<uint64_t>(delay.micros()) / 4;
  const uint64_t more = Prng(Prng(job.value()).Next() + failures).Below(quarter + 1);
  const uint64_t longer = static_cast<uint64_t>(delay.micros()) + more;
  return LogDuration::Micros(static_cast<int64_t>(std::min<uint64_t>(longer, INT64_MAX)));
}

}  // namespace holdfast
