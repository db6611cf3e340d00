// Finds the warnings and the guard of a bulk task before it changes anything:
// dead_letters_elsewhere, batch_stays_failed and move_breaks_order.
//
// Bounds: it examines 20,000 jobs, 1,000 of their batches, and 10 pages of groups. Beyond that, the
// guard applies. A read that fails gives no warning.
// Thread-safety: as DeadLetterCensus.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_WARNINGS_H_

#include <optional>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/call_warnings.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/inspection/dead_letter_census.h"

namespace holdfast {

// Reads only the action and the selection of `spec`.
// Fails only if a read fails and move_breaks_order could reject the call.
// REQUIRES: for a move, the caller may inspect the queue.
std::optional<Failure> FindTaskWarnings(BlockingEngine* engine, DeadLetterCensus* letters,
                                        const auth::Caller& caller,
                                        const manage::v1::TaskSpec& spec, CallWarnings* warnings);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_WARNINGS_H_
