// The wait of WaitForJob, for a call with another response.
//
// Thread-safety: call it on the call's loop.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_WAIT_CALL_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_WAIT_CALL_H_

#include <grpcpp/support/status.h>

#include <functional>

#include "base/types.h"
#include "rpc/call.h"
#include "server/engine/engine.h"
#include "server/services/jobs/service.h"

namespace holdfast {

// Fills the call's response, and returns its status. Runs at most once, on any thread. `view` is as
// JobWait describes it, or nullptr if the job was not found. `now`: the log time of its shard.
using WaitResponder = std::function<grpc::Status(const JobView* view, LogTime now)>;

// Waits, and finishes the call. A job that will leave no record ends the wait at once. A drain or
// an error of the engine fails the call without `respond`. REQUIRES: the environment's engine is
// confined to the caller.
void WaitForRecord(CallEnvironment environment, rpc::Call* call, JobWait wait,
                   WaitResponder respond);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_WAIT_CALL_H_
