#include "server/engine/shard/replica_size.h"

#include <string>

#include "queue/history_queries.h"

namespace holdfast {

uint64_t EstimateReplicaBytes(const Machine& machine) {
  const Machine::Totals totals = machine.totals();
  uint64_t bytes = totals.entry_bytes;
  uint64_t records = totals.garbage_jobs + totals.finished_jobs + totals.entries + totals.requests;
  for (const uint64_t jobs : totals.jobs_by_state) records += jobs;
  const HistoryQueries histories(machine);
  for (const std::string& name : machine.ListQueues("", SIZE_MAX)) {
    const QueueRecord& queue = *machine.FindQueue(name);
    bytes += queue.bytes;
    records += queue.dedup_count;
    if (const QueueRecord* const history = histories.FindHistory(name)) bytes += history->bytes;
  }
  return bytes + records * kStoredRecordBytes;
}

}  // namespace holdfast
