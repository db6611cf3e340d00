// Finds the warnings of a change to a queue, a group or the defaults, before it is made.
//
// Each function either ends the call with WARNING_REJECTED or calls `proceed`, on any thread. The
// check is not atomic with the change, and a read that fails finds nothing.
//
// Thread-safety: thread-safe. Ownership: the request lives until the call ends.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_QUEUE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_QUEUE_WARNINGS_H_

#include <functional>
#include <string>

#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/engine/engine.h"

namespace holdfast {

struct ChangeReview {
  Engine* engine = nullptr;
  rpc::Call* call = nullptr;
  std::function<void(const CallWarnings&)> proceed = nullptr;
};

void ReviewQueueUpdate(const v1::UpdateQueueRequest* request, const PutQueueOptionsCommand& put,
                       const ChangeReview& review);
void ReviewDefaultRetry(const v1::RetryPolicy* policy, const ChangeReview& review);
void ReviewGroupUpdate(const UpdateGroupCommand& update, const ChangeReview& review);
void ReviewQueueResume(const std::string& queue, const ChangeReview& review);
// These look for a buried job whose dedup key another job has taken. They check the first 100 jobs,
// and only if the first one's queue has keys. They never reject. REQUIRES: the request is valid.
void ReviewKick(const v1::KickRequest& request, const ChangeReview& review);
void ReviewKick(const v1::KickJobsRequest& request, const ChangeReview& review);
// Call this after a kick that found no buried job. It never rejects.
void ReviewEmptyKick(const std::string& queue, const ChangeReview& review);
// The warning names schedules, subscribers and batches only if the caller may inspect the queue.
void ReviewQueueDelete(const std::string& queue, const ChangeReview& review);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_QUEUE_WARNINGS_H_
