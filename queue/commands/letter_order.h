// The order in which a group's jobs become dead letters.
//
// The leases of a run can end in any order. So in a queue with group_runs, a letter waits buried
// (Job::awaits_outbox) until it is its *turn*: no earlier job of its group may still become one.
// The leader then sends it with MoveCommand::as_letters, because its row may be cold by then.
//
// A waiting letter that has a group has the place (0, id) among the buried jobs. So the next one
// to leave is the first of its group's buried set.

#ifndef HOLDFAST_QUEUE_COMMANDS_LETTER_ORDER_H_
#define HOLDFAST_QUEUE_COMMANDS_LETTER_ORDER_H_

#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// For a job that the current command has buried. False if it can leave without a look at the other
// jobs of its group, which may be cold.
bool MustAwaitTurn(const QueueState& queue, const Job& letter, const MachineParts& machine);

// True if memory shows an earlier job of the letter's group that is reserved or will run again.
bool IsBehindLiveJob(const QueueState& queue, const Job& letter, const MachineParts& machine);

// REQUIRES: the letter waits, and the rows of NeedLetterOrder are in memory.
bool IsLettersTurn(const QueueState& queue, const Job& letter, const MachineParts& machine);

// Takes two rounds: the jobs bring their groups.
void NeedLetterOrder(const MoveCommand& command, const MachineParts& machine, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_LETTER_ORDER_H_
