// Keeps jobs with FlowMarks::needs_waits from older workers (workflow.h).
//
// The jobs that are set aside are the last of their queue's delayed set, in the order of their ids.
// So they need no further index, and cost nothing while only older workers are connected.

#ifndef HOLDFAST_QUEUE_COMMANDS_SET_ASIDE_H_
#define HOLDFAST_QUEUE_COMMANDS_SET_ASIDE_H_

#include <cstdint>
#include <vector>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/commands/reserve.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

inline bool MustSetAside(const Job& job, bool knows_waits) {
  return job.flow.needs_waits != 0 && !knows_waits && !MutantIs(Mutant::kOldWorkerGetsWaits);
}
// REQUIRES: the job is linked, ready and has needs_waits.
void SetAside(QueueState* queue, JobNode* node, MachineParts* machine);

// The first of a reserve's queues that can give it jobs which were set aside, or nullptr. The
// reserve then takes only those.
QueueState* FindQueueWithSetAside(const ReserveCommand& command, const NamedQueues& queues,
                                  LogTime now);
// For FirstSetAside.
void NeedSetAside(const QueueState& queue, uint32_t max, const MachineParts& machine, Needs* needs);
std::vector<JobId> FirstSetAside(const QueueState& queue, uint32_t max);
// True if the job may be leased now. Otherwise it expires, or becomes ready and waits with its
// group.
bool RecallSetAside(QueueState* queue, JobNode* node, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_SET_ASIDE_H_
