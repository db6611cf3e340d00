// Jobs whose workers vanish: what a lost connection counts against the jobs that were leased to it.
//
// Each of them counts a loss, and a job is buried when its failures and losses together reach the
// queue's max_attempts. But a worker may hold many jobs when one of them kills it, and the server
// cannot see which. So a loss buries a job only if no other can be to blame:
//
//   - A job whose next loss reaches the limit is on its *last try*.
//   - If a connection is lost with exactly one job on its last try, that job is buried.
//   - If there were several, none is buried. They become ready at different times, so that workers
//     take them one by one. Each time that several are lost together again, they are spread
//     further.
//
// The jobs that do no harm are then done, and the one that kills its workers ends alone. A job may
// be lost more than max_attempts times before.
//
// A worker whose leases outlive its connection gets the same protection. If it leaves with several
// jobs on their last try (HolderEnd::kLeft), their expired leases count as failures but bury none
// of them. A job is spared in this way at most kSparesMax times. A lease that expires while its
// worker is connected, or that has no holder, is the job's own failure.
//
// A worker that gets its next job without asking may leave before it has seen that job, and the
// server cannot distinguish this from a crash. Its leases are *abandoned* (AbandonCommand): they
// continue for a short time, and their expiry counts as a loss. Such a loss buries a job only from
// the job's kAbandonedLossesMin-th loss on, so that a deployment buries none. A job that is known
// to have reached its worker (Job::has_arrived) does not get these extra tries.
//
// A job that a worker reports as never received returns without a trace. But it may be what broke
// the stream, for example at a proxy that limits messages. So after kMissedArrivalsMax undelivered
// hand-outs, such a report counts as an expired lease. A basic worker may have gRPC's default limit
// on messages, so a job above that limit gets only one undelivered hand-out.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_LOST_JOBS_H_
#define HOLDFAST_QUEUE_MODEL_LOST_JOBS_H_

#include <cstdint>

#include "queue/model/job.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// True if the job's failures and losses have reached the limit.
inline bool IsExhausted(const RetryPolicy& policy, const Job& job) {
  return policy.max_attempts > 0 && uint64_t{job.failures} + job.losses >= policy.max_attempts;
}

// A basic worker's job keeps its record for this long if a lapsed lease makes it a dead letter.
// Without the record, a late Delete would look like the repeat of one that succeeded.
inline constexpr uint32_t kLapsedLetterKeepSeconds = 86'400;

// True if one more loss reaches the limit.
inline bool IsLastTry(const RetryPolicy& policy, const Job& job) {
  return policy.max_attempts > 0 && uint64_t{job.failures} + job.losses + 1 >= policy.max_attempts;
}

// How long a job waits that was lost together with others on their last try, `together` in all: by
// its id, up to one second for each of them. The time doubles with each loss beyond the limit; it
// is less than one hour. REQUIRES: IsExhausted(policy, job).
LogDuration DelayApart(const RetryPolicy& policy, const Job& job, uint64_t together);

inline constexpr uint32_t kAbandonedLossesMin = 5;
inline constexpr uint64_t kSparesMax = 10;
inline constexpr uint64_t kMissedArrivalsMax = 8;
inline constexpr uint32_t kDefaultMessageBytesMax = 4 << 20;

// An undelivered hand-out uses a token, but counts no reserve. A recovery raises the tokens to
// `floor`, and the count then starts again. REQUIRES: the job is reserved.
inline bool NeverArrives(const Job& job, LeaseToken floor) {
  const bool is_large = job.holder.has_slots() && job.payload_size_bytes > kDefaultMessageBytesMax;
  return job.token.value() >= floor.value() + job.reserves + (is_large ? 1 : kMissedArrivalsMax);
}

// True if a job whose lease expired in company is not buried. REQUIRES: IsExhausted(policy, job).
inline bool MayBeSpared(const RetryPolicy& policy, const Job& job) {
  return uint64_t{job.failures} + job.losses - policy.max_attempts < kSparesMax;
}

// The jobs on their last try that a worker left with, as seen by one of them.
struct Company {
  uint64_t together = 0;  // at least 2
  uint64_t sequence = 0;  // of this job's id
};

// How long a spared job waits, less than one hour. The first time, jobs with consecutive ids come
// back one lease apart. Later times are drawn by id from a span that doubles each time.
// REQUIRES: IsExhausted(policy, job), and the job still has its current_lease.
LogDuration DelayOfSpared(const RetryPolicy& policy, const Job& job, const Company& company);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_LOST_JOBS_H_
