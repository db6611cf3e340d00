// Random commands for pending jobs, as a part of a random stream.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_QUEUE_TESTING_RANDOM_PENDING_H_
#define HOLDFAST_QUEUE_TESTING_RANDOM_PENDING_H_

#include <cstdint>
#include <variant>

#include "base/prng.h"
#include "queue/model/command.h"
#include "queue/testing/oracle.h"

namespace holdfast {

// Makes half of the enqueues pending, and replaces some other commands with settlements.
// `oracle` has applied the stream so far.
inline void AddPendingTo(CommandBody* body, const Oracle& oracle, Prng* prng) {
  if (auto* const enqueue = std::get_if<EnqueueCommand>(body)) {
    if (enqueue->batch.has_value() || enqueue->jobs.empty() || prng->Chance(1, 2)) return;
    enqueue->pending = {LeaseToken(prng->Between(1, 3)),
                        LogDuration::Seconds(static_cast<int64_t>(prng->Between(1, 40)))};
    if (prng->Chance(1, 4)) {  // Random keys rarely make a release replace a job.
      JobSpec& job = enqueue->jobs.back();
      job.dedup_key = "pending";
      job.dedup_scope = DedupScope::kWaiting;
      job.on_repeat = OnRepeat::kReplace;
    }
  } else if (prng->Chance(1, 8)) {
    SettlePendingCommand settle = {{}, static_cast<PendingAction>(prng->Below(3))};
    for (const auto& [id, job] : oracle.jobs()) {
      if (!prng->Chance(1, IsPending(job) ? 2 : 50)) continue;
      const LeaseRef named = {
          id, IsPending(job) && prng->Chance(7, 8) ? PendingTokenOf(job) : LeaseToken(1)};
      settle.leases.insert(prng->Chance(1, 2) ? settle.leases.begin() : settle.leases.end(), named);
    }
    if (!settle.leases.empty()) *body = settle;
  }
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_RANDOM_PENDING_H_
