// Why a job runs again and again: its leases expire, or its workers release it without a failure.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_REPEAT_CAUSES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_REPEAT_CAUSES_H_

#include <vector>

#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// Adds expired leases to the messages of `causes`, and inserts kJobReturns before the causes that
// it explains. Call it when the other causes are complete.
void AddCausesOfRepeats(const WaitFacts& facts, std::vector<WaitCause>* causes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_REPEAT_CAUSES_H_
