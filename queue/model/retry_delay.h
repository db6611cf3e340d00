// How long a job waits after a failure.

#ifndef HOLDFAST_QUEUE_MODEL_RETRY_DELAY_H_
#define HOLDFAST_QUEUE_MODEL_RETRY_DELAY_H_

#include <cstdint>

#include "base/types.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// min(backoff_max, backoff_min * multiplier^(failures - 1)), computed in whole microseconds a
// step; backoff_max 0 stands for kBackoffLongest. REQUIRES: failures >= 1.
LogDuration RetryDelay(const RetryPolicy& policy, uint32_t failures);

// `delay` and up to a quarter more, by the job's id and its number of failures: jobs that fail
// together do not come back together. Also beyond backoff_max, or the longest delays would not be
// spread.
LogDuration SpreadDelay(LogDuration delay, JobId job, uint32_t failures);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_RETRY_DELAY_H_
