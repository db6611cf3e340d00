// Keeps the answer of a reserve within the ReserveBudget where the machine does not: for a repeat
// of a reserve that was logged below kLevelOfReserveBytes. The leader gives back the jobs that do
// not fit, before it reads their payloads.
//
// Thread-safety: functions without state; called on the machine's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_

#include <vector>

#include "queue/model/outcome.h"
#include "server/engine/engine.h"

namespace holdfast {

// Removes the grants that do not fit, with their payloads, and returns them.
std::vector<Grant> TakeSurplusGrants(ExecuteResult* result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_
