// Decides how many requests one subscriber gets, and when: its pace, its hold and its breaker.
//
//   flowing ──ten requests in a row find nobody──▶ down ──┐ a probe finds nobody: wait longer
//      ▲                                           │ ▲    │
//      └───────────any other answer────────────────┘ └────┘
//
// A request *finds nobody* if it gets no answer, or 502, 503 or 504. Other failures may be the
// job's own, and a run of bad jobs must not stop the queue. "In a row" is by the order of sending:
// requests that hang collect in the slots and then time out together, although those between them
// succeeded.
//
// Bad jobs can cause those responses too, and they are the oldest. So probes prefer untried jobs,
// and a retry that fails as a probe hardly delays the next untried job.
//
// Pure: times are monotonic microseconds, and are given.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_GATE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_GATE_H_

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/receiver_pace.h"

namespace holdfast {

inline bool IsPushSuccess(const PushAnswer& answer) { return answer.status_code / 100 == 2; }
// True of a 429, and of any other failure with a Retry-After.
bool AsksForPause(const PushAnswer& answer);

// What a request would be for its job, at one subscriber.
enum class PushTryKind : uint8_t { kFirst, kRetry, kLastRetry };

class SubscriberGate {
 public:
  static constexpr uint32_t kMissesToTrip = 10;
  static constexpr int64_t kProbeMicrosMin = 500'000;
  static constexpr int64_t kProbeMicrosMax = 15'000'000;
  static constexpr int64_t kProbeChoiceMicros = 1'000'000;

  struct Ticket {
    ReceiverPace::Ticket pace = {};
    bool is_probe = false;
    PushTryKind kind = PushTryKind::kFirst;
  };

  // The limit adapts up to the concurrency, unless the pace is fixed or there is no timeout.
  void Configure(uint32_t concurrency, LogDuration timeout = {},
                 PushPace pace = PushPace::kAdaptive);
  // Call it before Slots, when time has passed.
  void Age(int64_t now) { pace_.Age(now); }

  // How many requests may begin now.
  uint32_t Slots(int64_t now) const;
  // False during a hold or a rest, and while it is down.
  bool IsFlowing(int64_t now) const { return !down_since_.has_value() && Wait(now) == 0; }
  // The time until the hold or rest ends, and the next probe is due.
  int64_t Wait(int64_t now) const;
  // How much longer such a job must leave the next probe to better ones. 0 unless it is down.
  int64_t YieldTime(PushTryKind kind, int64_t now) const;
  // How many jobs should wait for a slot, so that none idles during a reserve: as many as it has
  // lately answered in 50 ms. Slow answers do not count, because jobs that wait cannot be passed by
  // more urgent ones.
  uint32_t Ahead(int64_t now) const;

  // REQUIRES: Slots(now) > 0.
  Ticket Begin(int64_t now, PushTryKind kind = PushTryKind::kFirst);
  // Returns how long the request's job should stay away. A failed probe makes way for another job,
  // in case this one is to blame.
  LogDuration End(const Ticket& ticket, const PushAnswer& answer, int64_t now);
  // What the answer says about the time that the receiver needs.
  ReceiverPace::Result ResultOf(const Ticket& ticket, const PushAnswer& answer, int64_t now) const;
  // No request begins before `until`, for a reason that is not the receiver's.
  void Rest(int64_t until);
  // Ends the hold, and makes the next probe due.
  void Resume(int64_t now);

  // How many requests may be in flight at present, unless it has to wait.
  uint32_t Limit() const;
  uint32_t concurrency() const { return concurrency_; }
  uint32_t in_flight() const { return pace_.in_flight(); }
  bool adapts() const { return adapts_; }
  bool is_cold() const { return pace_.is_cold(); }
  int64_t latency() const { return pace_.latency(); }
  std::optional<int64_t> resumed_at() const { return resumed_at_; }
  int64_t held_until() const { return held_until_; }
  std::optional<int64_t> down_since() const { return down_since_; }

 private:
  void CountQuickAnswer(int64_t now);
  void Hold(const PushAnswer& answer, int64_t now);
  LogDuration Miss(const Ticket& ticket, int64_t now);

  uint32_t concurrency_ = 1;
  int64_t timeout_micros_ = 0;
  bool adapts_ = false;
  ReceiverPace pace_;

  int64_t held_until_ = 0;
  int64_t unstated_hold_micros_ = 0;  // of the last 429 without a Retry-After
  int64_t rest_until_ = 0;
  std::optional<int64_t> resumed_at_;

  uint64_t last_answered_ = 0;  // the highest ticket that found somebody
  uint32_t misses_ = 0;         // of later tickets
  std::optional<int64_t> down_since_;
  int64_t probe_micros_ = 0;
  int64_t probe_at_ = 0;
  int64_t retry_probe_at_ = 0;  // before this, only an untried job may be the probe

  int64_t window_ = 0;  // its number
  uint32_t answers_in_window_ = 0;
  uint32_t answers_before_ = 0;  // in the window before it
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SUBSCRIBER_GATE_H_
