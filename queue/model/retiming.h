// A new retention or delay for the jobs that a queue already has (ConfigureQueueCommand).
//
// Most of those jobs may be cold, so the command only stores the rule (Retiming). Expire commands
// then rewrite the jobs in one *pass* (retiming_pass.h), and remove the rule.
//
// A retention holds from the command on. During the pass, Job::expires may be out of date, so every
// decision uses ExpiryOf. A job that changes its state is rewritten at once, and so cannot slip
// behind the pass.
//
// A delay changes which jobs are ready. The queue hands out nothing until the pass has ended, so no
// job overtakes an earlier one.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_RETIMING_H_
#define HOLDFAST_QUEUE_MODEL_RETIMING_H_

#include <optional>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"

namespace holdfast {

// A ttl of 0 means none.
inline bool IsLongerTtl(LogDuration ttl, LogDuration than) {
  return than != LogDuration() && (ttl == LogDuration() || ttl > than);
}

inline bool IsRetiming(const QueueRecord& queue) { return !queue.retiming.empty(); }
// True while the queue hands out nothing because of a new delay.
inline bool AwaitsNewDelay(const QueueRecord& queue) {
  return IsRetiming(queue) && queue.retiming->delay_end != JobId();
}

// The job with the `expires` and `has_own_ttl` that the rule gives it. May be repeated.
Job WithNewRetention(Job job, const Retiming& rule);
// REQUIRES: the job is unlinked, and IsRetiming(queue).
void RetimeOnLink(const QueueRecord& queue, Job* job);
// REQUIRES: IsRetiming(queue).
LogTime RetimedExpiryOf(const Job& job, const QueueRecord& queue);
// When the ttl of a job of this queue ends.
inline LogTime ExpiryOf(const Job& job, const QueueRecord& queue) {
  return IsRetiming(queue) ? RetimedExpiryOf(job, queue) : job.expires;
}

// When the job becomes ready under the new delay; nullopt if the rule leaves it as it is.
std::optional<LogTime> NewDueOf(const Job& job, const Retiming& rule, LogTime now);

// The job as the pass would leave it, for readers of stored rows. A delayed one may be overdue.
Job Retimed(const Job& job, const QueueRecord& queue);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_RETIMING_H_
