// Turns the step names of a kick into the rows that make those steps run again.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_KICKED_STEPS_H_
#define HOLDFAST_SERVER_API_KICKED_STEPS_H_

#include <functional>
#include <optional>

#include "base/executor.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

Violation CheckKickedSteps(const v1::KickJobsRequest& request);

// `kick` is valid only during the call, and has no steps if the job is gone.
using KickedStepsDone =
    std::function<void(const std::optional<Failure>& failure, const KickJobsCommand& kick)>;
// Reads the job's steps, and calls `done` on the loop. Fails if a name has no stored failure.
// REQUIRES: the request has passed CheckKickedSteps, and lives until then.
void ReadKickedSteps(Engine* engine, Executor* loop, const v1::KickJobsRequest* request,
                     KickedStepsDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_KICKED_STEPS_H_
