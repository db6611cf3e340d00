// The invariants of groups, for Machine::CheckInvariants.

#ifndef HOLDFAST_QUEUE_GROUP_INVARIANTS_H_
#define HOLDFAST_QUEUE_GROUP_INVARIANTS_H_

#include "queue/machine_parts.h"

namespace holdfast {

// CHECKs everything that memory shows; O(hot).
void CheckGroupInvariants(const MachineParts& machine);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_GROUP_INVARIANTS_H_
