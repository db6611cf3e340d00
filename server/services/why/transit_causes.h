// The causes of waits at the outbox and at other limits for new jobs.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_TRANSIT_CAUSES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_TRANSIT_CAUSES_H_

#include <string>

#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// Why the lane's jobs do not arrive. The message is about the target alone, and can follow a colon.
WaitCause CauseOfLane(const LaneFacts& lane, LogTime now, const MayInspectFn& may_inspect);
// The same for a lane of `facts.queue_name`, with its jobs and their direction.
WaitCause CauseOfTransit(const LaneFacts& lane, const WaitFacts& facts,
                         const MayInspectFn& may_inspect);

// A verb that takes their jobs as its object.
const char* ActionOfCompletes(const CompleteWait& wait);
// The limit that the Completes wait at, and what helps, as a clause that can follow "because".
std::string LimitOfCompletes(const CompleteWait& wait);
WaitCause CauseOfCompletes(const CompleteWait& wait, const WaitFacts& facts,
                           const MayInspectFn& may_inspect);
// REQUIRES: facts.queue has waiting letters.
WaitCause CauseOfLetters(const WaitFacts& facts, const MayInspectFn& may_inspect);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_TRANSIT_CAUSES_H_
