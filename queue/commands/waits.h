// Appends rows to a job, and decides when it wakes (workflow.h).

#ifndef HOLDFAST_QUEUE_COMMANDS_WAITS_H_
#define HOLDFAST_QUEUE_COMMANDS_WAITS_H_

#include <cstdint>
#include <string_view>

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// REQUIRES: the job is unlinked, or being changed in place.
void AppendStep(std::string_view step, QueueState* queue, Job* job, MachineParts* machine);

enum class ArrivedRow : uint8_t { kEnd, kMessage };
// Appends a row that does not come from the job's worker, and wakes the job if it has waited for
// that. kEnd also closes one child. REQUIRES: the job is linked.
void AppendArrivedStep(std::string_view step, ArrivedRow row, QueueState* queue, JobNode* node,
                       MachineParts* machine);

// Suspends the job, or makes it ready if its event has happened. `unseen`: its rows before this
// command, minus those that its worker has seen. REQUIRES: it is unlinked, and counts its children.
void BeginWait(const SuspensionWait& wait, int64_t unseen, QueueState* queue, JobNode* node,
               MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_WAITS_H_
