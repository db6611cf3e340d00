// Messages, and the ends of a lease that must not lose one (workflow.h).

#ifndef HOLDFAST_QUEUE_COMMANDS_MESSAGES_H_
#define HOLDFAST_QUEUE_COMMANDS_MESSAGES_H_

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// Also true if the command has none.
bool IsValidSuccessor(const CompleteCommand& command);

// All of these require that the command is valid, and so is its lease of `node`.

// Takes over the worker's count, if the command has one.
void CountUnreadMessages(const CompleteCommand& command, QueueState* queue, JobNode* node,
                         MachineParts* machine);

// True if the command would finish a job whose worker has not seen all its steps.
bool MayMissMessages(const CompleteCommand& command, const Job& job);
// Makes that job ready, and returns the command's outcome.
Outcome ReplayForMessages(const CompleteCommand& command, QueueState* queue, JobNode* node,
                          MachineParts* machine);

// Call the first before the job is done, and the second afterwards. `queue` is the job's.
void UncountMovedMessages(const SuccessorJob& successor, QueueState* queue, JobNode* node,
                          MachineParts* machine);
ItemOutcome StartSuccessor(const SuccessorJob& successor, JobId predecessor, QueueState* queue,
                           MachineParts* machine);

// REQUIRES: IsRestart(command).
Outcome RestartJob(const CompleteCommand& command, QueueState* queue, JobNode* node,
                   MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_MESSAGES_H_
