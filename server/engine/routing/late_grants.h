// Leases that have spent some of their time on the way to the caller.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_LATE_GRANTS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_LATE_GRANTS_H_

#include <vector>

#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"

namespace holdfast {

// Advances the time of a leader's reply, which came `round_trip` after the request was sent. Any
// part of that may have passed since the leader made the reply, but no lease began before the
// request. So the time errs towards a shorter lease.
void AllowForTravel(LogDuration round_trip, ExecuteResult* reply);

bool HasEndedLease(const ExecuteResult& result);
// Takes those grants out. If none is left, the result becomes UNAVAILABLE.
std::vector<Grant> TakeEndedLeases(ExecuteResult* result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_LATE_GRANTS_H_
