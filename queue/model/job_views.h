// Typed views of the jobs whose fields have a second meaning. Read and write those fields through
// a view, so that only this file, the codecs and the hash depend on the packing.
//
// A view is a reference to a Job. It does not check the job's kind, and its setters compile only
// for a mutable job.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_VIEWS_H_
#define HOLDFAST_QUEUE_MODEL_JOB_VIEWS_H_

#include <algorithm>

#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

// A job in the outbox (outbox.h).
template <class JobType>
class AsOutboxEntry {
 public:
  explicit AsOutboxEntry(JobType& job) : job_(job) {}

  // Rises with each entry of a shard.
  LogTime departure() const { return job_.due; }
  void set_departure(LogTime time) { job_.due = time; }

  // For a follow-up: the job that added it, if that job's record lists its follow-ups. Otherwise 0.
  JobId predecessor() const { return JobId(job_.token.value()); }
  void set_predecessor(JobId id) { job_.token = LeaseToken(id.value()); }

  // A moved job's delay and ttl keep running in transit. Call this before set_departure.
  void CarryTimes(LogTime now, LogTime expires) {
    job_.delay = job_.state == JobState::kDelayed ? job_.due - now : LogDuration();
    job_.expires = expires <= now ? LogTime::Never() : expires;
  }
  // The delay counts from the departure, so call this before the entry departs again.
  void DeductElapsedDelay(LogTime now) {
    now = std::max(now, departure());
    job_.delay = std::max(departure() + job_.delay, now) - now;
  }
  LogDuration DelayLeft(LogTime now) const {
    const LogTime ready = departure() + job_.delay;
    return ready > now ? std::min(ready - now, job_.delay) : LogDuration();
  }
  // Never 0, and Max() without a ttl. REQUIRES: !is_renewed().
  LogDuration TtlLeft(LogTime now) const {
    if (job_.expires == LogTime::Never()) return LogDuration::Max();
    return job_.expires > now ? job_.expires - now : LogDuration::Micros(1);
  }

  // A renewed job drops its ttl, and gets that of its target.
  bool is_renewed() const { return job_.travel == Travel::kMove && job_.expires == LogTime(); }
  void Renew() { job_.expires = LogTime(); }

 private:
  JobType& job_;
};

// False for a follow-up in the outbox, which stores its predecessor there.
inline bool HasLeaseToken(const Job& job) { return job.travel != Travel::kFollowUp; }

// A job that has an ending (history.h).
template <class JobType>
class AsFinished {
 public:
  explicit AsFinished(JobType& job) : job_(job) {}

  LogTime end_time() const { return job_.due; }
  void set_end_time(LogTime time) { job_.due = time; }

  // False only in the response to a wait, for a job that left no record.
  bool has_record() const { return job_.expires != LogTime(); }
  void ClearRecord() { job_.expires = LogTime(); }
  LogTime record_expiry() const { return job_.expires; }
  void set_record_expiry(LogTime time) { job_.expires = time; }

 private:
  JobType& job_;
};

// A job under a lease. The lease belongs to a worker, or to a push that awaits its acknowledgement.
template <class JobType>
class AsReserved {
 public:
  explicit AsReserved(JobType& job) : job_(job) {}

  // True if it has a holder, and one more loss reaches the queue's limit (lost_jobs.h).
  bool is_last_try() const { return job_.last_try && !job_.holder.none(); }
  // REQUIRES: it has a holder.
  void MarkLastTry() { job_.last_try = true; }

  // True after PushStep::kAwait: no handler runs. False for a job that is not reserved.
  bool awaits_ack() const {
    return job_.last_try && job_.holder.none() && job_.state == JobState::kReserved;
  }
  void AwaitAck(LogTime deadline) {
    job_.holder = Holder();
    job_.last_try = true;
    job_.due = deadline;
  }

  // Also clears both marks, and Job::has_arrived.
  void SetHolder(const Holder& holder) {
    job_.holder = holder;
    job_.last_try = false;
    job_.has_arrived = false;
  }

 private:
  JobType& job_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_VIEWS_H_
