// The causes of jobs that wait for their children, for timers or for messages.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_CHILD_CAUSES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_CHILD_CAUSES_H_

#include <vector>

#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// The causes of each suspended job on the way down, and then those of the deepest child.
// REQUIRES: the subject is a suspended job.
void AddCausesOfSuspension(const WaitFacts& facts, const MayInspectFn& may_inspect,
                           std::vector<WaitCause>* causes);
// REQUIRES: the subject is a queue with suspended jobs.
WaitCause CauseOfSuspendedJobs(const WaitFacts& facts);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_CHILD_CAUSES_H_
