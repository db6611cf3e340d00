#include "queue/model/retiming.h"

#include <algorithm>

#include "base/mutant.h"
#include "queue/model/pending.h"

namespace holdfast {
namespace {

LogTime EndOfTtl(LogTime start, LogDuration ttl) {
  return ttl == LogDuration() ? LogTime::Never() : start + ttl;
}

}  // namespace

Job WithNewRetention(Job job, const Retiming& rule) {
  if (job.id >= rule.ttl_end || job.has_own_ttl) return job;
  const LogTime start = MutantIs(Mutant::kRetentionCountsFromChange) ? rule.served : job.created;
  const LogTime expires = EndOfTtl(start, rule.ttl);
  if (expires == job.expires || (rule.only_extends && expires < job.expires)) return job;
  if (MutantIs(expires > job.expires ? Mutant::kRetentionSkipsWaiting
                                     : Mutant::kShorterRetentionIgnored)) {
    return job;
  }
  // Jobs from before kLevelOfRetiming lack the mark. One that did not get the ttl which its queue
  // is known to have had must have asked for its own.
  if (job.created > rule.known_since && job.expires != EndOfTtl(job.created, rule.known_ttl)) {
    job.has_own_ttl = true;
  } else {
    job.expires = expires;
  }
  return job;
}

void RetimeOnLink(const QueueRecord& queue, Job* job) {
  if (MutantIs(Mutant::kRetentionSkipsMovingJobs)) return;
  *job = WithNewRetention(*job, *queue.retiming);
}

LogTime RetimedExpiryOf(const Job& job, const QueueRecord& queue) {
  if (MutantIs(Mutant::kExpiryOvertakesRetention)) return job.expires;
  return WithNewRetention(job, *queue.retiming).expires;
}

std::optional<LogTime> NewDueOf(const Job& job, const Retiming& rule, LogTime now) {
  if (job.id >= rule.delay_end || job.reserves > 0 || job.kicks > 0 || IsPending(job) ||
      MutantIs(Mutant::kDelaySkipsWaiting)) {
    return std::nullopt;
  }
  const LogTime due = job.created <= rule.last_due ? job.created : job.created + rule.delay;
  if (job.state == JobState::kReady) {
    // Its old delay may have ended between the change and this visit.
    const bool came_early =
        job.delay > LogDuration() && job.created + job.delay > rule.delay_changed && due > now;
    return came_early ? std::optional(due) : std::nullopt;
  }
  const bool has_own_delay = job.delay > std::max(rule.delay, rule.earlier_delay);
  if (job.state != JobState::kDelayed || has_own_delay || job.due == due) return std::nullopt;
  return due;
}

Job Retimed(const Job& job, const QueueRecord& queue) {
  const Retiming& rule = *queue.retiming;
  Job retimed = WithNewRetention(job, rule);
  if (const std::optional<LogTime> due = NewDueOf(job, rule, rule.served)) {
    retimed.state = JobState::kDelayed;
    retimed.due = *due;
    retimed.delay = *due - job.created;
  }
  return retimed;
}

}  // namespace holdfast
