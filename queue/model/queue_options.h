// What a user may set on a queue. All of it is in the log, so every replica decides alike.

#ifndef HOLDFAST_QUEUE_MODEL_QUEUE_OPTIONS_H_
#define HOLDFAST_QUEUE_MODEL_QUEUE_OPTIONS_H_

#include <cstdint>
#include <string>

#include "base/types.h"
#include "queue/model/labels.h"

namespace holdfast {

inline constexpr LogDuration kBackoffLongest = LogDuration::Seconds(24 * 60 * 60);

// When a job fails (a release that says so, or an expired lease) the n-th time it waits
// min(backoff_max, backoff_min * multiplier^(n-1)) and is ready again. Once its failures and losses
// together (lost_jobs.h) reach `max_attempts`, it is buried (attempts_exhausted).
//
// A queue whose policy equals RetryPolicy() has none, and the shard's default applies (globals.h).
struct RetryPolicy {
  uint32_t max_attempts = 0;          // 0: no limit
  LogDuration backoff_min;            // 0: ready again at once
  LogDuration backoff_max;            // 0: no upper bound but kBackoffLongest
  uint32_t multiplier_percent = 200;  // [100, 1000]

  auto operator<=>(const RetryPolicy&) const = default;
};

// A policy that decides as `policy` does and never counts as none: it spells the longest wait out.
constexpr RetryPolicy AsOwnPolicy(RetryPolicy policy) {
  if (policy == RetryPolicy()) policy.backoff_max = kBackoffLongest;
  return policy;
}

// What decides about a queue's failed jobs: its own policy, or `otherwise` if it has none.
constexpr const RetryPolicy& PolicyOr(const RetryPolicy& own, const RetryPolicy& otherwise) {
  return own == RetryPolicy() ? otherwise : own;
}

enum class ExpiryAction : uint8_t { kBury = 0, kDelete = 1 };

// What a job that was given back does to the other jobs of its group.
enum class GroupFailure : uint8_t {
  kNext = 0,  // they go on
  kWait = 1,  // they wait while it is delayed
  // They also wait while any job of the group is buried. From kLevelOfKeptOrder on, such a job does
  // not become a dead letter.
  kStop = 2,
};

// When a reserved job ends after a cancel.
enum class CancelMode : uint8_t {
  kNow = 0,
  kWait = 1,  // with its lease, however that ends. Until then it keeps its group and its batch
  // From kLevelOfKeptOrder on, as kWait if the queue has a max_reserved, or if the job has a group
  // and the queue is ordered or has a group_max_reserved. Otherwise as kNow.
  kAuto = 2,
};

// As it is stored and hashed. Before kLevelOfKeptOrder, 0 was both the default and kNow. The
// function is its own inverse.
constexpr uint8_t StoredCancelMode(uint8_t mode) { return static_cast<uint8_t>(2 - mode); }

// What the API accepts, for a queue and for a job.
inline constexpr LogDuration kLeaseShortest = LogDuration::Millis(1);
inline constexpr LogDuration kLeaseLongest = LogDuration::Seconds(30 * 24 * 60 * 60);
inline constexpr LogDuration kTtlShortest = LogDuration::Millis(1);
inline constexpr LogDuration kTtlLongest = LogDuration::Seconds(3650 * 24 * 60 * 60);
inline constexpr LogDuration kDefaultDedupWindow = LogDuration::Seconds(300);
inline constexpr LogDuration kDedupWindowMax = LogDuration::Seconds(30 * 24 * 60 * 60);
inline constexpr LogDuration kKeepFinishedMax = LogDuration::Seconds(90 * 24 * 60 * 60);

inline constexpr uint32_t kRateJobsMax = 1'000'000;  // also bounds the burst
inline constexpr LogDuration kRatePeriodMin = LogDuration::Seconds(1);
inline constexpr LogDuration kRatePeriodMax = LogDuration::Seconds(24 * 60 * 60);

// At most burst + jobs / period * (t + 50 ms) hand-outs in any span t. RateLimit(): no limit.
struct RateLimit {
  uint32_t jobs = 0;        // [1, kRateJobsMax]
  uint32_t burst = 1;       // [1, kRateJobsMax]
  LogDuration period = {};  // [kRatePeriodMin, kRatePeriodMax]

  bool none() const { return jobs == 0; }
  bool valid() const {
    if (none()) return burst == 1 && period == LogDuration();
    return jobs <= kRateJobsMax && burst >= 1 && burst <= kRateJobsMax &&
           period >= kRatePeriodMin && period <= kRatePeriodMax;
  }
  auto operator<=>(const RateLimit&) const = default;
};

// Each member has a row in option_table.h.
struct QueueOptions {
  LogDuration default_lease = LogDuration::Seconds(60);  // for jobs enqueued without one
  RetryPolicy retry;
  LogDuration ttl;  // for jobs enqueued without one; 0: none
  ExpiryAction on_expiry = ExpiryAction::kBury;
  uint64_t max_jobs = 0;      // 0: no limit
  uint64_t max_bytes = 0;     // sum of payload sizes; 0: no limit
  uint64_t max_reserved = 0;  // jobs leased at once, cluster wide; 0: no limit
  // How long a dedup key keeps answering with its first job; (0, kDedupWindowMax].
  LogDuration dedup_window = kDefaultDedupWindow;
  RateLimit max_rate = {};
  // Monitoring warns when a ready job is older. 0: the node's default. Changes no outcome.
  LogDuration alert_age = {};
  // These apply to each group, and not to jobs without one.
  uint64_t group_max_reserved = 0;  // 0: no limit
  GroupFailure group_failure = GroupFailure::kNext;
  RateLimit group_max_rate = {};
  // A turn takes consecutive jobs, and a group has no turn while an earlier job is reserved.
  bool group_runs = false;
  // Gets the jobs that the retry policy or the ttl would bury. Empty: none.
  std::string dead_letter_queue = {};
  // The records of finished jobs (history.h).
  LogDuration keep_finished = {};  // 0: none, unless the job asks for one
  uint64_t keep_finished_max_jobs = 1'000'000;
  uint64_t keep_finished_max_bytes = 1'073'741'824;
  QueueLabels labels = {};
  // A dead letter does not create its target. If that is missing, it comes back (outbox.h).
  bool dead_letter_must_exist = false;
  // A job that arrived as a dead letter becomes one again when it runs out of attempts here.
  bool dead_letter_chain = false;
  CancelMode cancel_mode = CancelMode::kAuto;
  // From so many attempts on, a job returns to the back of its queue (back_places.h). 0: never.
  uint64_t back_after_attempts = 0;
  // A group with so many reserved jobs yields to less busy ones (group_rules.h). 0: never.
  uint64_t group_balance = 0;
  // Producers cannot add to a group that has so many jobs (group_rules.h). 0: no limit.
  uint64_t group_max_jobs = 0;

  auto operator<=>(const QueueOptions&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_QUEUE_OPTIONS_H_
