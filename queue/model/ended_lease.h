// A lease that ended, for the notice to its holder.
//
// The machine reports leases that ended other than by being settled. For holders that hear all ends
// (Holder::hears_all_ends) it also reports the settled ones, whichever client settled them.

#ifndef HOLDFAST_QUEUE_MODEL_ENDED_LEASE_H_
#define HOLDFAST_QUEUE_MODEL_ENDED_LEASE_H_

#include <cstdint>

#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

struct EndedLease {
  JobId job;
  LeaseToken token;
  Holder holder;
  // kCancelling is no end yet: the job has Job::is_cancelled. Its end is then reported as kSettled,
  // to any holder, unless it is purged.
  enum class Why : uint8_t {
    kExpired,
    kDeleted,
    kPurged,
    kHolderClosed,
    kSettled,
    kCancelling,
    // These two come from a NotifyHolderCommand, and may be repeated.
    kLast,        // no end yet: its worker is about to settle it, and wants no job in its place
    kSettledLate  // it had ended before, and now its worker is done with it too
  } why;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_ENDED_LEASE_H_
