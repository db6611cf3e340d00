// Tells an approval, which someone answers with FinishJob, from a child whose worker is missing.
//
// No call says which it is, so this guesses. It requires a ttl, because a wrong guess then cannot
// hide a job forever: its parent resumes, and the problem queue_expiring appears.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_APPROVALS_H_
#define HOLDFAST_SERVER_SERVICES_WHY_APPROVALS_H_

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/model/workflow.h"

namespace holdfast {

inline bool MayBeApproval(const Job& job) {
  return IsChild(job) && job.reserves == 0 && job.expires != LogTime::Never();
}

// False if the record shows that the queue has had a worker or has subscribers.
inline bool MayHoldApprovals(const QueueRecord& queue) {
  return queue.push == nullptr && queue.total_failed + queue.total_timeouts == 0 &&
         queue.counts[static_cast<int>(JobState::kReserved)] == 0;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_APPROVALS_H_
