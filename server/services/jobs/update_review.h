// Completes and checks the options of an UpdateQueue that depend on the stored ones: an unset
// backoff, the failure mode of runs, and the guard against a group's limit in an ordered queue.
//
// Bounds: it reads the queue, and all groups with overrides if the queue becomes ordered.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_UPDATE_REVIEW_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_UPDATE_REVIEW_H_

#include <functional>
#include <optional>

#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/engine/engine.h"

namespace holdfast {

struct ReviewedUpdate {
  PutQueueOptionsCommand put = {};
  CallWarnings warnings = {};
  // The revision that the review has read, or 0 if the queue was missing. nullopt: it read nothing.
  std::optional<QueueRevision> basis = std::nullopt;
};

// Either ends the call with an error or calls `proceed`, on any thread.
// REQUIRES: `put` comes from ToCommand, and the request lives until the call ends.
void ReviewQueueUpdate(Engine* engine, rpc::Call* call, const v1::UpdateQueueRequest* request,
                       const PutQueueOptionsCommand& put,
                       std::function<void(const ReviewedUpdate&)> proceed);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_UPDATE_REVIEW_H_
