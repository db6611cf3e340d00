// Reviews the result of a settlement, for the unary calls and the Work stream. It fails the items
// whose request id was first used for other jobs, and explains a lease that had expired.
//
// Bounds: at most one warning and one read for a settlement, and none if all went well.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

// It has been counted and logged. nullptr: none.
using SettleWarning = std::shared_ptr<const v1::CallWarning>;

struct WatchedSettlement {
  Engine* engine = nullptr;
  const rpc::Call* call = nullptr;
  LeaseRefs leases = {};
  bool in_slot = false;
};

LeaseRefs LeasesSettledBy(const Command& command);
void ReviewSettlement(const WatchedSettlement& settlement, ExecuteResult&& result,
                      absl::AnyInvocable<void(ExecuteResult&&, SettleWarning)> done);

// Returns the callback for `command`, which has leases. That calls `done(result, warning)` once, on
// any thread. REQUIRES: the call stays open until then.
template <class Done>
ExecuteDone WatchSettlement(Engine* engine, const rpc::Call* call, const Command& command,
                            Done done) {
  WatchedSettlement watched = {engine, call, LeasesSettledBy(command), command.request.in_slot()};
  return [watched = std::move(watched), done = std::move(done)](ExecuteResult&& result) mutable {
    if (result.outcome.code == OutcomeCode::kOk && !result.outcome.replayed) {
      return done(std::move(result), nullptr);
    }
    ReviewSettlement(watched, std::move(result), std::move(done));
  };
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_SETTLE_WARNINGS_H_
