// Pending jobs, which wait for their producer's transaction.
//
//     enqueue --> pending --+-- release, timeout --> ready, delayed, or finished as a duplicate
//                  ^   |    +-- cancel ------------> finished
//                  renew
//
// A pending job is delayed until kPendingBase plus the end of its timeout. So no rule for delays
// makes it ready, and its queue's delayed set orders it by that end. It has no lease, so it keeps
// its token in `charged` and its timeout in `current_lease`. It is not in the set of ttls.
//
// Its dedup key is *parked*: the job holds a unique entry under a derived key, which stops no other
// job. That entry is in memory whenever the job is, and ends with it.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_PENDING_H_
#define HOLDFAST_QUEUE_MODEL_PENDING_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_spec.h"

namespace holdfast {

// More than 2000 years, so no delay reaches it.
inline constexpr uint64_t kPendingBase = uint64_t{1} << 56;
inline constexpr LogDuration kPendingTimeoutDefault = LogDuration::Seconds(60);
inline constexpr LogDuration kPendingTimeoutMax = LogDuration::Seconds(3600);

struct PendingTerms {
  LeaseToken token = {};     // 0: the jobs are not pending
  LogDuration timeout = {};  // above 0, and at most kPendingTimeoutMax

  bool none() const { return token == LeaseToken(); }
  bool operator==(const PendingTerms&) const = default;
};

inline bool IsPending(const Job& job) {
  return job.state == JobState::kDelayed && job.charged != LogTime() &&
         job.due.micros() >= kPendingBase && job.due != LogTime::Never();
}
// These three require that the job is pending.
inline LogTime PendingUntil(const Job& job) {
  return LogTime::FromMicros(job.due.micros() - kPendingBase);
}
inline LeaseToken PendingTokenOf(const Job& job) { return LeaseToken(job.charged.micros()); }
inline PendingTerms PendingTermsOf(const Job& job) {
  return {PendingTokenOf(job), job.current_lease};
}

// The job's timeout starts at `now`.
inline void SetPending(const PendingTerms& terms, LogTime now, Job* job) {
  job->state = JobState::kDelayed;
  job->due = LogTime::FromMicros(kPendingBase + (now + terms.timeout).micros());
  job->charged = LogTime::FromMicros(terms.token.value());
  job->current_lease = terms.timeout;
}

// When a delayed job becomes ready if no command names it. For any other job, its `due`.
inline LogTime ReadyTimeOf(const Job& job) {
  return IsPending(job) ? std::max(PendingUntil(job), job.created + job.delay) : job.due;
}

// No user's key has this byte, because it is not UTF-8.
inline constexpr char kParkedKeyMark = '\xfd';
// Holds the spec's dedup_key, dedup_scope, on_repeat, dedup_window and max_delay.
std::string ParkedKey(JobId job, const JobSpec& spec);
// A spec with only those fields. It points into `parked`. REQUIRES: ParkedKey has made that.
JobSpec SpecOfParkedKey(std::string_view parked);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_PENDING_H_
