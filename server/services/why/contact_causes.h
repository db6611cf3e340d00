// The causes of reserved jobs whose basic worker is out of contact.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_CONTACT_CAUSES_H_
#define HOLDFAST_SERVER_SERVICES_WHY_CONTACT_CAUSES_H_

#include <span>
#include <vector>

#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// One cause for each holder. Its command releases the first 100 of that holder's jobs.
std::vector<WaitCause> CausesOfLostContacts(std::span<const LostContact> contacts);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_CONTACT_CAUSES_H_
