// How long jobs wait and run, for monitoring. A replica counts the commands that it applies, so
// this is no part of the state.
//
// Thread-safety: values.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_TIMES_H_
#define HOLDFAST_QUEUE_MODEL_JOB_TIMES_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/types.h"

namespace holdfast {

// So many queues of a shard have times. The others have none.
inline constexpr size_t kTimedQueuesMax = 1024;

struct TimeHistogram {
  // The upper bounds of the buckets, in microseconds.
  static constexpr std::array<int64_t, 20> kBounds = {
      1'000,      2'500,       5'000,       10'000,        25'000,         50'000,     100'000,
      250'000,    500'000,     1'000'000,   2'500'000,     5'000'000,      15'000'000, 30'000'000,
      60'000'000, 300'000'000, 900'000'000, 3'600'000'000, 21'600'000'000, INT64_MAX};

  std::array<uint64_t, kBounds.size()> counts = {};  // not cumulative
  double sum_micros = 0;

  void Add(LogDuration time) {
    const int64_t micros = std::max<int64_t>(time.micros(), 0);
    size_t bucket = micros > kBounds[7] ? 8 : 0;
    while (micros > kBounds[bucket]) ++bucket;
    ++counts[bucket];
    sum_micros += static_cast<double>(micros);
  }
  TimeHistogram& operator+=(const TimeHistogram& other) {
    for (size_t bucket = 0; bucket < counts.size(); ++bucket)
      counts[bucket] += other.counts[bucket];
    sum_micros += other.sum_micros;
    return *this;
  }
};

struct JobTimes {
  TimeHistogram wait;  // from the end of its first delay to its first hand-out
  TimeHistogram run;   // of the attempt that was done

  JobTimes& operator+=(const JobTimes& other) {
    wait += other.wait;
    run += other.run;
    return *this;
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_TIMES_H_
