// The commands' parts that concern steps and children (workflow.h).

#ifndef HOLDFAST_QUEUE_COMMANDS_CHILDREN_H_
#define HOLDFAST_QUEUE_COMMANDS_CHILDREN_H_

#include <string_view>

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// False if the command's steps or its wait do not suit its mode, or exceed their bounds.
bool AreValidSteps(const CompleteCommand& command);
// As CheckFollowUps, for kSuspend and kContinue.
OutcomeCode CheckChildren(const CompleteCommand& command, const MachineParts& machine);

// These two return the outcome of the command. REQUIRES: it is valid, and so is its lease of
// `node`. AddSteps leaves the lease as it is, unless it buries the job.
Outcome AddSteps(const CompleteCommand& command, QueueState* queue, JobNode* node,
                 MachineParts* machine);
Outcome Suspend(const CompleteCommand& command, QueueState* queue, JobNode* node,
                MachineParts* machine);

// Delivers a child's end, a child or a cancel.
ItemOutcome DeliverToWorkflow(const Arrival& arrival, MachineParts* machine);

// nullptr if no job of the queue has that ChildKey. REQUIRES: the key and its job are loaded.
JobNode* FindLiveChild(const QueueState& queue, std::string_view key, const MachineParts& machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_CHILDREN_H_
