// What a reserve looks at, for the command itself (reserve.cc) and for the rows that it needs
// (needs.cc).

#ifndef HOLDFAST_QUEUE_COMMANDS_RESERVE_H_
#define HOLDFAST_QUEUE_COMMANDS_RESERVE_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "queue/commands/turn_plan.h"
#include "queue/machine_parts.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// How much of what is due a reserve may collect on its way, in jobs.
constexpr size_t ReserveRoom(uint32_t max) { return size_t{max} + 16; }

// kHolderGone if the holder is closed, else kOk.
OutcomeCode CheckHolder(const Holder& holder, const MachineParts& machine);
using NamedQueues = absl::InlinedVector<QueueState*, 4>;
// The queues that exist among those named, each once, by id.
NamedQueues QueuesOf(const ReserveCommand& command, const MachineParts& machine);
// What the command may do in one of its queues that has groups.
TurnRoom TurnRoomOf(const ReserveCommand& command, const QueueState& queue, LogTime now);
// True if the queue's max_reserved allows one more lease.
bool IsUnderReservedCap(const QueueState& queue);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_RESERVE_H_
