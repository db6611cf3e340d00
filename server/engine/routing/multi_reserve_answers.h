// What the shards of one reserve have answered, put together.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_ANSWERS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_ANSWERS_H_

#include <vector>

#include "server/engine/engine.h"

namespace holdfast {

// All grants with their payloads and times: smallest priority first, then the earliest enqueue.
// Those of one answer keep their order. kNothingReady if there are none.
ExecuteResult MergeGrants(std::vector<ExecuteResult> answers);

// Keeps the grants whose leases `touched`, the outcome of a touch of at least all of them in the
// same order, says are still valid; they expire when it says. A return of the leases may have
// answered in the touch's place: then none is valid.
void KeepConfirmed(const ExecuteResult& touched, ExecuteResult* answer);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_ANSWERS_H_
