// Warns of a worker on a topic, and of limits of attempts (Subscribe.max_attempts) that do not suit
// the options of its queues.
//
// Bounds: one read for each subscribed queue.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_WORKER_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_WORKER_WARNINGS_H_

#include <functional>

#include "proto/holdfast/v1/work.pb.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/engine/engine.h"

namespace holdfast {

// True if the worker must get nothing until its warnings are known.
bool MayRejectWorker(const rpc::Call* call);

// Calls `done` once, in a later task of the call's loop, even if the call has ended. A queue that
// cannot be read gives no warning. REQUIRES: the subscription's queues are valid.
void FindWorkerWarnings(Engine* engine, const rpc::Call* call, const v1::Subscribe& subscription,
                        std::function<void(const CallWarnings&)> done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_WORKER_WARNINGS_H_
