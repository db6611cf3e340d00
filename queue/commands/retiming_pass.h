// The pass that rewrites a queue's jobs for a new retention or delay (retiming.h).
//
// It walks through the queue's sets in the order of RetimingStage, and keeps its place in the
// queue's record. Each expire command serves one queue, and the queues take turns.

#ifndef HOLDFAST_QUEUE_COMMANDS_RETIMING_PASS_H_
#define HOLDFAST_QUEUE_COMMANDS_RETIMING_PASS_H_

#include <cstddef>

#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/job_table.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// A queue's ttl option, and since when it has certainly had that value.
struct KnownTtl {
  LogDuration ttl = {};
  LogTime since = {};
};

// Begins the pass that the command asks for, or restarts the one that is under way.
// REQUIRES: the queue has the command's options. `before` is from before that.
void BeginRetiming(const ConfigureQueueCommand& command, const KnownTtl& before, QueueState* queue,
                   MachineParts* machine);

// Stores the new retention in a linked job. REQUIRES: IsRetiming(queue->record).
void ApplyRetention(QueueState* queue, JobNode* node, MachineParts* machine);

// Visits at most `room` jobs of the queue whose turn it is, and returns how many.
size_t ContinueRetiming(size_t room, MachineParts* machine);
// For a command with this room that ends with ContinueRetiming.
void NeedRetiming(size_t room, const MachineParts& machine, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_RETIMING_PASS_H_
