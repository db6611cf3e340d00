// Sends a failing job to the back of its queue (QueueOptions::back_after_attempts).
//
// The job draws the shard's next job id as its place (PlaceOf in job.h). So it stands behind all
// jobs that exist, and before all later ones. A hand-out ends the place. If that is undone, the job
// returns to the place of its id, and so to the front where it was.

#ifndef HOLDFAST_QUEUE_COMMANDS_BACK_PLACES_H_
#define HOLDFAST_QUEUE_COMMANDS_BACK_PLACES_H_

#include <cstdint>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/tables/globals.h"

namespace holdfast {

// REQUIRES: the job has just become ready, and is unlinked.
inline void SendBackIfFailing(const QueueOptions& options, Globals* globals, Job* job) {
  if (options.back_after_attempts == 0 || MutantIs(Mutant::kFailingJobStaysFirst)) return;
  const uint64_t early = MutantIs(Mutant::kJobGoesBackEarly) ? 1 : 0;
  if (job->attempts + early < options.back_after_attempts) return;
  // These options promise an order.
  if (options.group_runs || (HasGroup(*job) && options.group_failure != GroupFailure::kNext))
    return;
  const uint64_t too_far = MutantIs(Mutant::kBackJobStarves) ? kJobIdEnd : 0;
  SendToBack(globals->DrawJobId().value() + too_far, job);
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_BACK_PLACES_H_
