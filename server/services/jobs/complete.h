// Executes the Complete of a call or a Work stream, adds its follow-ups' warnings, and notes it if
// it has to wait at a limit.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_

#include <utility>

#include "base/executor.h"
#include "queue/model/command.h"
#include "server/api/catch_up.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/follow_up_warnings.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/settle_warnings.h"

namespace holdfast {

// `answer`: as for SettleWarnings::Watch. REQUIRES: the environment's engine lives until its call.
template <class Answer>
void ExecuteComplete(const CallEnvironment& environment, const Command& command, Answer answer,
                     const rpc::Call* call) {
  ExecuteDone done = environment.settle_warnings->Watch(
      {.engine = environment.engine, .call = call}, command, std::move(answer));
  if (environment.follow_ups != nullptr) {
    done = environment.follow_ups->Watch(std::get<CompleteCommand>(command.body),
                                         call->loop()->MonotonicMicros(), std::move(done));
  }
  if (environment.workers != nullptr) {
    done = environment.workers->completes().Watch(environment.engine, command, std::move(done));
  }
  if (NeedsCatchUp(std::get<CompleteCommand>(command.body))) {
    return CatchUpAndExecute(environment.engine, call->loop(), command, std::move(done),
                             ClientOf(call));
  }
  environment.engine->Execute(command, std::move(done), ClientOf(call));
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
