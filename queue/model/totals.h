// Counts over all queues of a shard, or of several shards.
//
// Thread-safety: a value.

#ifndef HOLDFAST_QUEUE_MODEL_TOTALS_H_
#define HOLDFAST_QUEUE_MODEL_TOTALS_H_

#include <cstdint>

#include "queue/model/job.h"

namespace holdfast {

struct ShardTotals {
  uint64_t jobs_by_state[kJobStates] = {};
  uint64_t urgent_jobs = 0;  // ready with priority < 1024
  uint64_t enqueued = 0;     // jobs that ever were; after a kept id all below it count
  uint64_t timeouts = 0;     // leases that expired since the machine was made
  uint64_t queues = 0;
  uint64_t hot_jobs = 0;
  uint64_t garbage_jobs = 0;  // ended, not yet collected
  uint64_t holders = 0;
  uint64_t requests = 0;
  uint64_t sessions = 0;
  uint64_t entries = 0;  // in none of the counts above but hot_jobs
  uint64_t entry_bytes = 0;
  uint64_t outbox_traffic = 0;   // OutboxRow::traffic
  uint64_t running_batches = 0;  // not finished
  uint64_t finished_jobs = 0;    // records; in none of the counts above but hot_jobs

  ShardTotals& operator+=(const ShardTotals& other);
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_TOTALS_H_
