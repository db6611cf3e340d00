// Lets waiting reserves join the log entry of a transfer, as they join that of an enqueue. That
// saves a sync for each child, each follow-up and each parent that wakes.
//
// Thread-safety: as the machine.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_EXPECTED_ARRIVALS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_EXPECTED_ARRIVALS_H_

#include "queue/machine.h"
#include "server/engine/shard/pacing/submission.h"

namespace holdfast {

// For a small DeliverCommand, sets `queue` and `jobs` to the first queue that will probably get
// ready jobs. After a wrong guess, the reserves just wait again.
void ExpectArrivals(const Machine& machine, Submission* submission);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_EXPECTED_ARRIVALS_H_
