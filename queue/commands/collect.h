// Ending what is due, a bounded number of jobs at a time.

#ifndef HOLDFAST_QUEUE_COMMANDS_COLLECT_H_
#define HOLDFAST_QUEUE_COMMANDS_COLLECT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "queue/machine_parts.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// How much one expire command may end and collect, in jobs or entries.
inline constexpr uint32_t kExpireMax = 10'000;
constexpr size_t ExpireRoom(uint32_t max) { return std::min(max, kExpireMax); }

// The sets of a queue whose members are due at some time.
inline constexpr SetKind kTimedSets[] = {SetKind::kReserved, SetKind::kDelayed, SetKind::kTtl,
                                         SetKind::kDedup, SetKind::kGroupWakes};

// Ends the queue's leases, delays, ttls, dedup keys and limits that are due, trims it if it is a
// history, and visits the groups whose wake has come or that lack a review: at most `room` jobs,
// entries and groups. Returns how many. Afterwards either the room is used up, or nothing of the
// queue is due and its deadline is exact.
size_t CollectQueue(QueueState* queue, size_t room, MachineParts* machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_COLLECT_H_
