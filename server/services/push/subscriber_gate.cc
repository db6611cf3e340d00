#include "server/services/push/subscriber_gate.h"

#include <algorithm>
#include <cstdint>

#include "base/mutant.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr int64_t kPaceWindowMicros = 50'000;
constexpr int64_t kQuickAnswerMicros = 100'000;
constexpr uint32_t kJobsAheadMax = 1000;
constexpr int64_t kUnstatedHoldMicrosMin = 1'000'000;
constexpr int64_t kUnstatedHoldMicrosMax = 60'000'000;
constexpr int64_t kUnsentRestMicros = 100'000;
constexpr int64_t kProbedJobRestMicrosMax = 600'000'000;

bool HasFoundNobody(const PushAnswer& answer) {
  return answer.status_code == 0 || (answer.status_code >= 502 && answer.status_code <= 504);
}

LogDuration StatedPauseOf(const PushAnswer& answer) {
  return std::clamp(answer.retry_after.value_or(LogDuration()), LogDuration(), kHoldMax);
}

}  // namespace

bool AsksForPause(const PushAnswer& answer) {
  return answer.status_code == 429 ||
         (!IsPushSuccess(answer) && StatedPauseOf(answer) > LogDuration());
}

void SubscriberGate::Configure(uint32_t concurrency, LogDuration timeout, PushPace pace) {
  concurrency_ = concurrency;
  timeout_micros_ = timeout.micros();
  if (MutantIs(Mutant::kFixedPaceAdapts)) pace = PushPace::kAdaptive;
  adapts_ = timeout_micros_ > 0 && pace == PushPace::kAdaptive;
  if (timeout_micros_ > 0) pace_.Configure(concurrency, timeout_micros_);
}

uint32_t SubscriberGate::Limit() const {
  if (down_since_.has_value()) return 1;
  return adapts_ ? pace_.limit() : concurrency_;
}

uint32_t SubscriberGate::Slots(int64_t now) const {
  if (Wait(now) > 0) return 0;
  const uint32_t ceiling = down_since_.has_value() ? 1 : concurrency_;
  const uint32_t free = ceiling - std::min(ceiling, in_flight());
  return adapts_ ? std::min(free, pace_.Slots(now)) : free;
}

int64_t SubscriberGate::Wait(int64_t now) const {
  const int64_t backlog_end = adapts_ ? pace_.rest_until() : 0;
  return std::max({held_until_, rest_until_, backlog_end, probe_at_, now}) - now;
}

int64_t SubscriberGate::YieldTime(PushTryKind kind, int64_t now) const {
  if (MutantIs(Mutant::kProbesWithTriedJobs)) return 0;
  if (retry_probe_at_ == 0 || kind == PushTryKind::kFirst) return 0;
  const int64_t extra = kind == PushTryKind::kLastRetry ? kProbeChoiceMicros : 0;
  return std::max<int64_t>(retry_probe_at_ + extra - now, 0);
}

uint32_t SubscriberGate::Ahead(int64_t now) const {
  const int64_t age = now / kPaceWindowMicros - window_;
  if (age > 1 || !IsFlowing(now)) return 0;
  return std::min(kJobsAheadMax, std::max(answers_in_window_, age == 0 ? answers_before_ : 0));
}

SubscriberGate::Ticket SubscriberGate::Begin(int64_t now, PushTryKind kind) {
  if (MutantIs(Mutant::kProbesWithTriedJobs)) kind = PushTryKind::kFirst;
  return {.pace = pace_.Begin(now), .is_probe = down_since_.has_value(), .kind = kind};
}

ReceiverPace::Result SubscriberGate::ResultOf(const Ticket& ticket, const PushAnswer& answer,
                                              int64_t now) const {
  if (answer.is_unsent || timeout_micros_ == 0) return ReceiverPace::Result::kRejected;
  // With a 504, a proxy has given up on the request before this node did.
  const bool is_late = now - ticket.pace.micros >= timeout_micros_ - timeout_micros_ / 10;
  if (answer.status_code == 504 || (answer.status_code == 0 && is_late)) {
    return ReceiverPace::Result::kTimedOut;
  }
  return HasFoundNobody(answer) || AsksForPause(answer) ? ReceiverPace::Result::kRejected
                                                        : ReceiverPace::Result::kServed;
}

LogDuration SubscriberGate::End(const Ticket& ticket, const PushAnswer& answer, int64_t now) {
  pace_.End(ticket.pace, ResultOf(ticket, answer, now), now);
  if (answer.is_unsent) {
    Rest(now + kUnsentRestMicros);
    return {};
  }
  if (AsksForPause(answer)) {
    Hold(answer, now);
  } else if (HasFoundNobody(answer)) {
    return Miss(ticket, now);
  } else if (now >= held_until_) {
    unstated_hold_micros_ = 0;
  }
  last_answered_ = std::max(last_answered_, ticket.pace.number);
  misses_ = 0;
  down_since_.reset();
  probe_micros_ = probe_at_ = retry_probe_at_ = 0;
  if (now - ticket.pace.micros < kQuickAnswerMicros) CountQuickAnswer(now);
  return {};
}

void SubscriberGate::Rest(int64_t until) { rest_until_ = std::max(rest_until_, until); }

void SubscriberGate::Resume(int64_t now) {
  held_until_ = probe_at_ = retry_probe_at_ = 0;
  pace_.EndRest();
  resumed_at_ = now;
}

void SubscriberGate::CountQuickAnswer(int64_t now) {
  const int64_t window = now / kPaceWindowMicros;
  if (window != window_) {
    answers_before_ = window == window_ + 1 ? answers_in_window_ : 0;
    answers_in_window_ = 0;
    window_ = window;
  }
  ++answers_in_window_;
}

void SubscriberGate::Hold(const PushAnswer& answer, int64_t now) {
  if (MutantIs(Mutant::kPushIgnoresHold)) return;
  int64_t micros = StatedPauseOf(answer).micros();
  if (micros == 0) {
    // The other requests that were in flight say nothing new.
    if (now < held_until_) return;
    micros = std::clamp(2 * unstated_hold_micros_, kUnstatedHoldMicrosMin, kUnstatedHoldMicrosMax);
    unstated_hold_micros_ = micros;
  }
  held_until_ = std::max(held_until_, now + micros);
}

LogDuration SubscriberGate::Miss(const Ticket& ticket, int64_t now) {
  if (down_since_.has_value() ? !ticket.is_probe
                              : ticket.pace.number < last_answered_ || ++misses_ < kMissesToTrip) {
    return {};
  }
  const int64_t since = down_since_.value_or(now);
  down_since_ = since;
  probe_micros_ = std::clamp(2 * probe_micros_, kProbeMicrosMin, kProbeMicrosMax);
  probe_at_ = now + (ticket.kind == PushTryKind::kFirst ? probe_micros_ : kProbeMicrosMin);
  retry_probe_at_ = probe_at_ + probe_micros_;
  return LogDuration::Micros(std::min((now - since) / 2, kProbedJobRestMicrosMax));
}

}  // namespace holdfast
