// The oracle's kicks.

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

void Oracle::KickJob(Job* job) {
  ++job->kicks;
  if (level_ >= FeatureLevel(8) && IsSuspended(*job) && job->kin.open_children > 0) {
    job->flow.resends_children = 1;
  }
  if (job->state == JobState::kBuried) {
    Unbury(job);
    job->attempts = job->failures = job->losses = 0;
    // Else it would be buried again at once.
    if (job->expires <= now_) {
      job->expires = LogTime::Never();
      job->has_own_ttl = level_ >= FeatureLevel(7);
    }
  }
  MakeReadyOrDelayed(job, LogDuration());
}

Outcome Oracle::Do(const KickCommand& command) {
  const QueueRecord* queue = Queue(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kQueueNotFound);
  JobState from = JobState::kBuried;
  if (command.from == KickFrom::kDelayed ||
      (command.from == KickFrom::kBuriedElseDelayed && Count(queue->id, from) == 0)) {
    from = JobState::kDelayed;
  }
  Outcome outcome;
  std::vector<JobId> unburied;
  std::set<std::string> keys;
  for (const Job& job : Range(queue->id, from)) {
    if (outcome.number.jobs() >= std::min(command.bound, kKickMax)) break;
    if (IsPending(job)) continue;
    const bool sleeps = level_ >= FeatureLevel(8) && IsSleeping(job) && !command.takes_sleepers;
    if (sleeps || HasWakeTime(job)) {
      Use("bulk kick skips a sleeper");
      outcome.number.AddSleepers(1);
      continue;
    }
    if (IsSuspended(job) || IsSetAside(job)) {
      Use("bulk kick stops at a parent");
      break;
    }
    const std::string key = KeyOf(job);
    if (command.skips_doubles && from == JobState::kBuried && !key.empty() &&
        (RivalOf(job) != nullptr || !keys.insert(key).second)) {
      Use("bulk kick skips a double");
      outcome.number.AddSleepers(1);
      continue;
    }
    KickJob(Find(job.id));
    outcome.number.AddJobs(1);
    if (from == JobState::kBuried) unburied.push_back(job.id);
  }
  for (const JobId id : unburied) RegainKey(id);
  return outcome;
}

Outcome Oracle::Do(const KickJobsCommand& command) {
  Outcome outcome;
  for (const JobId id : command.jobs) {
    Job* job = Refreshed(Scoped(id));
    const bool may_double = command.skips_doubles && job != nullptr && IsBuried(*job);
    const Job* const rival = may_double ? RivalOf(*job) : nullptr;
    if (rival != nullptr) {
      Use("kick would double a job");
      outcome.items.push_back(Refused(rival->id, OutcomeCode::kWarningRejected));
    } else if (command.steps.empty() && KickStopping(id)) {
      outcome.number.AddJobs(1);
      outcome.items.emplace_back().job = id;
    } else if (job == nullptr) {
      outcome.items.push_back(Refused(id, OutcomeCode::kJobNotFound));
    } else if ((job->state != JobState::kBuried && job->state != JobState::kDelayed) ||
               IsPending(*job) ||
               (!command.steps.empty() &&
                (job->token != command.token || job->kin.steps + command.steps.size() > 20'000))) {
      outcome.items.push_back(Refused(id, OutcomeCode::kNotKickable));
    } else {
      KickJob(job);
      RegainKey(id);
      for (const std::string_view step : command.steps) AppendStep(job, step);
      outcome.number.AddJobs(1);
      outcome.items.push_back(Done(*job));
    }
  }
  return Summed(std::move(outcome));
}

}  // namespace holdfast
