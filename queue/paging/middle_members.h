// Reads members from the middle of a set, through the stretch (stretch.h). There is only one, so a
// command may do this for only one set.

#ifndef HOLDFAST_QUEUE_PAGING_MIDDLE_MEMBERS_H_
#define HOLDFAST_QUEUE_PAGING_MIDDLE_MEMBERS_H_

#include <cstddef>

#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "queue/paging/windows.h"
#include "queue/tables/paged_set.h"

namespace holdfast {

// The members from `from` up to the result are in memory.
SetKey EndOfHotMembers(const SetRef& ref, const PagedSet& set, SetKey from, const Windows& windows);
// Asks for the first `wanted` members from `from` on. REQUIRES: wanted > 0.
void NeedMembersFrom(const SetRef& ref, const PagedSet& set, SetKey from, size_t wanted,
                     const Windows& windows, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_MIDDLE_MEMBERS_H_
