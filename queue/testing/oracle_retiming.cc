// A new retention or delay for the jobs that a queue has. The oracle applies it at once.

#include <algorithm>

#include "queue/testing/oracle.h"

namespace holdfast {

void Oracle::Retime(const ConfigureQueueCommand& command, const QueueRecord& before) {
  const LogDuration new_ttl = Queue(command.queue)->options.ttl;
  const LogDuration old_ttl = before.options.ttl;
  const bool extends = command.extends_ttl && old_ttl > LogDuration() &&
                       (new_ttl == LogDuration() || new_ttl > old_ttl);
  for (auto& [id, job] : jobs_) {
    if (job.queue != before.id) continue;
    const auto expiry = [created = job.created](LogDuration ttl) {
      return ttl > LogDuration() ? created + ttl : LogTime::Never();
    };
    const bool applies = command.retimes_ttl ? job.expires != expiry(new_ttl)
                                             : extends && job.expires < expiry(new_ttl);
    if (applies && !job.has_own_ttl) {
      // It came after the last change of options, and yet it lacks the queue's ttl.
      job.has_own_ttl =
          job.created > ChangeTimeOf(before) && job.expires != expiry(before.options.ttl);
      if (!job.has_own_ttl) job.expires = expiry(new_ttl);
      if (!job.has_own_ttl) Use(command.retimes_ttl ? "ttl is retimed" : "ttl is extended");
    }
    if (!command.delay_change.has_value() || job.reserves != 0 || job.kicks != 0) continue;
    if (IsPending(job)) continue;
    const auto [was, delay] = *command.delay_change;
    // It has waited as long as the queue had asked, or it waits for the new delay.
    const LogTime due = job.created + was <= now_ ? job.created : job.created + delay;
    const bool is_covered =
        job.state == JobState::kDelayed
            ? job.due != due && job.delay <= std::max(was, delay)
            : job.state == JobState::kReady && job.created + job.delay > now_ && due > now_;
    if (!is_covered) continue;
    Use("delay is retimed");
    MakeReadyOrDelayed(&job, due > now_ ? due - now_ : LogDuration());
    job.delay = due - job.created;
  }
}

}  // namespace holdfast
