// Releases pending jobs (pending.h), for their producer or after their timeout.
//
// A release reads the rows of a dedup key, and may remove another job. The collection of due jobs
// cannot foresee that. So an expire command either releases the jobs of one queue or collects.

#ifndef HOLDFAST_QUEUE_COMMANDS_PENDING_JOBS_H_
#define HOLDFAST_QUEUE_COMMANDS_PENDING_JOBS_H_

#include <cstdint>

#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// The rows that the job's release reads. None unless it is in memory and pending.
void NeedRelease(JobId id, LogTime now, const MachineParts& machine, Needs* needs);

// The queue whose timeouts this command serves, or nullptr if it collects. In a backlog, the leader
// alternates the DueOrder, so both kinds of work go on.
QueueState* FindQueueWithTimeouts(const ExpireCommand& command, LogTime now,
                                  const MachineParts& machine);
void NeedTimeouts(const QueueState& queue, uint32_t max, LogTime now, const MachineParts& machine,
                  Needs* needs);
// Releases at most `max` jobs, and plans the queue's next check. Returns how many.
uint64_t ReleaseTimedOut(QueueState* queue, uint32_t max, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_PENDING_JOBS_H_
