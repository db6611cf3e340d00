// Keeps the answer of a reserve within the ReserveBudget where the machine does not: in a shard
// below kLevelOfReserveBytes, and for a repeat of a reserve from that time.
//
// The leader first lowers the number of jobs by an estimate. It gives back the jobs that still do
// not fit, before it reads their payloads.
//
// Thread-safety: functions without state; called on the machine's loop.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_

#include <string>
#include <vector>

#include "queue/machine.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"

namespace holdfast {

// Lowers `max` to the number of jobs that fit if they have their queue's average size; at least 1.
void LimitReserve(const Machine& machine, ReserveRequest* request);
// The same for an encoded command. Leaves other kinds of commands alone.
void LimitReserve(const Machine& machine, std::string* command);

// Removes the grants that do not fit, with their payloads, and returns them.
std::vector<Grant> TakeSurplusGrants(ExecuteResult* result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_ANSWER_SIZE_H_
