#include "queue/model/totals.h"

namespace holdfast {

ShardTotals& ShardTotals::operator+=(const ShardTotals& other) {
  for (int state = 0; state < kJobStates; ++state) {
    jobs_by_state[state] += other.jobs_by_state[state];
  }
  urgent_jobs += other.urgent_jobs;
  enqueued += other.enqueued;
  timeouts += other.timeouts;
  queues += other.queues;
  hot_jobs += other.hot_jobs;
  garbage_jobs += other.garbage_jobs;
  holders += other.holders;
  requests += other.requests;
  sessions += other.sessions;
  entries += other.entries;
  entry_bytes += other.entry_bytes;
  outbox_traffic += other.outbox_traffic;
  running_batches += other.running_batches;
  finished_jobs += other.finished_jobs;
  return *this;
}

}  // namespace holdfast
