// Random edits of failed jobs, as a part of a random stream.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_EDITS_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_EDITS_H_

#include <variant>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

// Turns some enqueues into edits, mostly of a failed job of their queue. `oracle` has applied the
// stream so far.
inline void AddEditTo(CommandBody* body, const Oracle& oracle, Prng* prng) {
  auto* const enqueue = std::get_if<EnqueueCommand>(body);
  if (enqueue == nullptr || enqueue->batch.has_value() || !enqueue->pending.none() ||
      enqueue->jobs.empty() || !prng->Chance(1, 3)) {
    return;
  }
  for (const auto& [id, job] : oracle.jobs()) {
    const bool fits = IsEditable(job) && oracle.QueueNameOf(job) == enqueue->queue;
    if (prng->Chance(1, fits ? 2 : 400)) enqueue->edits = id;
  }
  if (enqueue->edits == JobId() || prng->Chance(1, 30)) return;
  enqueue->jobs.resize(1);
  JobSpec& spec = enqueue->jobs.front();
  spec.dedup_key = {};
  spec.buried = false;
  spec.past.reset();
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_EDITS_H_
