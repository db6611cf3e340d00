// Executes the Complete of a call or a Work stream, and notes it if it has to wait at a limit.
//
// A follow-up without a group gets that of its job if its queue is ordered, or cannot be read. The
// group is also part of the payload, so the machine cannot do this. The job is read only in that
// case, and from this node's replica if that has it.
//
// Thread-safety: bound to the call's loop.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_

#include <cstdint>
#include <memory>

#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/engine/engine.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/settlement_line.h"

namespace holdfast {

struct CompleteTerms {
  std::shared_ptr<SettlementLine> line = nullptr;  // nullptr: the call has only this Complete
  uint64_t shard = 0;
  // Refuses a lease that has lapsed, which the machine would accept.
  bool needs_valid_lease = false;
};

// Copies the command if it has to wait. `done` gets the follow-ups' warnings in its outcome.
// REQUIRES: the call stays open until `done` has been called.
void ExecuteComplete(const CallEnvironment& environment, const rpc::Call* call,
                     const Command& command, ExecuteDone done, const CompleteTerms& terms = {});

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_COMPLETE_H_
