#include "queue/model/lost_jobs.h"

#include <algorithm>

#include "base/check.h"
#include "base/prng.h"

namespace holdfast {

LogDuration DelayApart(const RetryPolicy& policy, const Job& job, uint64_t together) {
  CHECK(IsExhausted(policy, job));
  constexpr uint64_t kSecondsMax = 60 * 60;
  const uint64_t beyond = uint64_t{job.failures} + job.losses - policy.max_attempts;
  const uint64_t seconds =
      std::min(std::min(together, kSecondsMax) << std::min<uint64_t>(beyond, 12), kSecondsMax);
  Prng place(Prng(job.id.value()).Next() + job.losses);
  return LogDuration::Micros(static_cast<int64_t>(place.Below(seconds * 1'000'000)));
}

LogDuration DelayOfSpared(const RetryPolicy& policy, const Job& job, const Company& company) {
  CHECK(IsExhausted(policy, job));
  constexpr uint64_t kSecond = 1'000'000;
  constexpr uint64_t kHour = 3600 * kSecond;
  const uint64_t beyond = uint64_t{job.failures} + job.losses - policy.max_attempts;
  const uint64_t lease = std::max(static_cast<uint64_t>(job.current_lease.micros()), kSecond);
  const uint64_t gap = std::min(lease, kHour / company.together);
  uint64_t micros = gap * (company.sequence % company.together);
  if (beyond > 0) {
    const uint64_t span = (gap * company.together) << std::min(beyond, kSparesMax);
    micros = Prng(Prng(job.id.value()).Next() + beyond).Below(std::min(span, kHour));
  }
  return LogDuration::Micros(static_cast<int64_t>(micros));
}

}  // namespace holdfast
