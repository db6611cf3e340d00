// Executes the Complete of a call or a Work stream, and notes it if it has to wait at a limit.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_

#include <utility>

#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/services/jobs/service.h"
#include "server/services/manage/worker_registry.h"

namespace holdfast {

// REQUIRES: the environment's engine lives until `done` has been called.
inline void ExecuteComplete(const CallEnvironment& environment, const Command& command,
                            ExecuteDone done, ClientKey client) {
  if (environment.workers != nullptr) {
    done = environment.workers->completes().Watch(environment.engine, command, std::move(done));
  }
  environment.engine->Execute(command, std::move(done), client);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
