// What one look at a queue shows.
//
// Thread-safety: values.

#ifndef HOLDFAST_SERVER_METRICS_QUEUE_SAMPLE_H_
#define HOLDFAST_SERVER_METRICS_QUEUE_SAMPLE_H_

#include <array>
#include <cstdint>
#include <string>

#include "base/types.h"
#include "queue/job.h"

namespace holdfast {

struct QueueTotals {
  uint64_t enqueued = 0;
  uint64_t deleted = 0;
  uint64_t timeouts = 0;
};

struct QueueSample {
  std::string name;
  QueueId id;  // changes when a queue is deleted and created again
  std::array<uint64_t, kJobStates> jobs = {};
  uint64_t bytes = 0;
  uint64_t waiting_workers = 0;
  bool paused = false;
  LogDuration oldest_ready;  // a lower bound; 0 without ready jobs
  QueueTotals totals;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_METRICS_QUEUE_SAMPLE_H_
