// Why ready jobs are not handed out: the limits of their queue and group, and their workers.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_READY_CAUSES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_READY_CAUSES_H_

#include <vector>

#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// A pause and a hold, which count even if no job is ready. REQUIRES for both: facts.queue is set.
void AddCausesOfStop(const WaitFacts& facts, std::vector<WaitCause>* causes);
// For a queue: the groups whose producers and schedules must wait for room.
void AddCausesOfFullGroups(const WaitFacts& facts, std::vector<WaitCause>* causes);
// For a job that is not ready: the pause of its group, if it has one.
void AddCauseOfGroupPause(const WaitFacts& facts, std::vector<WaitCause>* causes);
// The subscribers that are down or on hold.
void AddCausesOfSubscribers(const WaitFacts& facts, std::vector<WaitCause>* causes);
// The subscribers that have a backlog.
void AddCausesOfLag(const WaitFacts& facts, std::vector<WaitCause>* causes);
// All other causes, for the subject or the ready jobs of its queue. `causes` has those of the stop.
// Afterwards it is not empty.
void AddCausesOfReady(const WaitFacts& facts, const MayInspectFn& may_inspect,
                      std::vector<WaitCause>* causes);
// For a job that is set aside, or a queue with such jobs.
void AddCausesOfSetAside(const WaitFacts& facts, std::vector<WaitCause>* causes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_READY_CAUSES_H_
