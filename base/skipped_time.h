// The time that a test has skipped with `holdfast serve --test-clock`. It is 0 in any other
// process.
//
// Add it to the wall clock wherever that is compared with the times of jobs and schedules.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_BASE_SKIPPED_TIME_H_
#define HOLDFAST_BASE_SKIPPED_TIME_H_

#include <atomic>
#include <cstdint>

namespace holdfast {

// Only server/daemon/test_clock.cc changes it, and it never decreases.
inline std::atomic<int64_t> skipped_micros = 0;

}  // namespace holdfast

#endif  // HOLDFAST_BASE_SKIPPED_TIME_H_
