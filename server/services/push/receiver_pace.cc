#include "server/services/push/receiver_pace.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/mutant.h"

namespace holdfast {
namespace {

// Until a receiver has responded, it is assumed to need this share of the timeout for a job.
constexpr double kColdStepShare = 0.7;
constexpr double kPaceBudgetMicrosMin = 1'000'000;
// With a lower latency, the network and this node hide whether the receiver is serial.
constexpr int64_t kNegligibleLatencyMicros = 10'000;
// Requests that were sent closer together can arrive in any order.
constexpr int64_t kClearLeadMicros = 20'000;
constexpr uint32_t kConcurrentCredit = 4;
constexpr int64_t kPaceWindowMicrosMin = 1'000'000;
constexpr int64_t kDrainEveryMicrosMin = 5'000'000;
// The pusher looks for free slots this often.
constexpr int64_t kSpacingSlackMicros = 100'000;
constexpr int64_t kBacklogRestTimeoutsMax = 6;
constexpr int64_t kBacklogRestMicrosMax = 60'000'000;
// A shorter latency may be the network's, and then says nothing about the receiver's workers.
constexpr int64_t kLongJobMicros = 200'000;
// When several jobs end together, a receiver seems to have up to half as many workers again.
constexpr double kSureWorkersShare = 2.0 / 3;
constexpr int64_t kQuickJobDivisor = 16;
constexpr uint32_t kWaryResponses = 100;
constexpr int64_t kSecondRequestMicrosMax = 500'000;
constexpr int64_t kSilenceMicrosMax = 3'000'000;
constexpr uint32_t kSilentRequestsMax = 5;
constexpr uint32_t kSilentTimeoutsMax = 10;
constexpr int64_t kRiskPauseMicrosMin = 600'000'000;
constexpr int64_t kRiskPauseMicrosMax = 86'400'000'000;
// A serial receiver with uneven jobs can seem to have fewer.
constexpr double kBoldWorkersMin = 4;

}  // namespace

void ReceiverPace::Configure(uint32_t ceiling, int64_t timeout) {
  ceiling_ = std::max(ceiling, 1u);
  limit_ = std::min<double>(limit_, ceiling_);
  if (timeout != timeout_) Restart(0, 0);
  timeout_ = timeout;
}

void ReceiverPace::Restart(double workers, int64_t now) {
  workers_ = workers;
  limit_ = RestingLimit(now);
  is_cold_ = true;
  credit_ = 0;
  peak_ = own_ = 0;
}

double ReceiverPace::RestingLimit(int64_t now) const {
  const double share = IsBold(now) && workers_ >= kBoldWorkersMin ? 2 : kSureWorkersShare;
  return std::clamp<double>(std::floor(workers_ * share), 1, ceiling_);
}

void ReceiverPace::Age(int64_t now) {
  if (now < window_end_) return;
  const int64_t window = std::max(kPaceWindowMicrosMin, 2 * newest_.latency);
  if (in_flight_ == 0 && now - progress_ >= window) {
    Restart(workers_, now);
    silent_timeouts_ = 0;
  } else {
    limit_ = std::min(limit_, std::max(RestingLimit(now), 2.0 * window_peak_));
  }
  window_peak_ = in_flight_;
  window_end_ = (in_flight_ == 0 ? progress_ : now) + window;
}

// Half of the time that a job leaves until the timeout. Short jobs need no backlog that long.
double ReceiverPace::Budget() const {
  const auto base = static_cast<double>(std::min(std::max(base_, own_ / 2), timeout_));
  const auto timeout = static_cast<double>(timeout_);
  return std::min((base + timeout) / 2, std::max({2.5 * base, timeout / 5, kPaceBudgetMicrosMin}));
}

double ReceiverPace::Served(int64_t now) const {
  if (in_flight_ == 0) return 0;
  const double cold = kColdStepShare * static_cast<double>(timeout_);
  const double step = std::max(static_cast<double>(step_), is_cold_ ? cold : Budget() / limit_);
  return std::min(1.0, static_cast<double>(now - progress_) / step);
}

// If a few workers began their long jobs together, the next request would wait for a whole job.
int64_t ReceiverPace::Spacing(int64_t now) const {
  const auto base = static_cast<double>(base_);
  const double budget = Budget();
  if (is_cold_ || 2 * base <= budget || (IsBold(now) && workers_ >= 2)) return 0;
  return static_cast<int64_t>((2 * base - budget) / std::max(1.0, limit_ * base / budget));
}

bool ReceiverPace::IsProbeDue(int64_t now) const {
  if (in_flight_ < limit() || now < probe_from_) return false;
  const int64_t silence = now - std::max(progress_, last_begin_);
  const bool seeks_overlap = probe_ == 0 && IsBold(now) && base_ >= kLongJobMicros;
  const int64_t delay = std::min(timeout_ / 20, kSecondRequestMicrosMax);
  if (in_flight_ == 1 && (is_cold_ || seeks_overlap) && silence >= delay) return true;
  // The jobs in flight may all be long or hang, and must not keep the others out.
  if (is_cold_ && silent_timeouts_ > 0 && in_flight_ <= 2 + silent_timeouts_) return true;
  if (MutantIs(Mutant::kSilenceAddsNoRequest)) return false;
  const int64_t usual = is_cold_ ? 0 : step_;
  return in_flight_ < kSilentRequestsMax &&
         silence >= usual + std::min(timeout_ * 3 / 10, kSilenceMicrosMax);
}

uint32_t ReceiverPace::Slots(int64_t now) const {
  if (MutantIs(Mutant::kPaceStartsAtCeiling)) return ceiling_;
  if (MutantIs(Mutant::kPaceNeverRises)) return in_flight_ == 0 ? 1 : 0;
  if (IsProbeDue(now)) return 1;
  if (in_flight_ > 0 && (now < drain_until_ || now < next_begin_)) return 0;
  const auto slots = static_cast<int64_t>(std::max(0.0, limit_ + Served(now) - in_flight_));
  const int64_t spacing = Spacing(now);
  return static_cast<uint32_t>(spacing == 0 ? slots
                                            : std::min(slots, 1 + kSpacingSlackMicros / spacing));
}

ReceiverPace::Ticket ReceiverPace::Begin(int64_t now) {
  const double served = Served(now);
  if (in_flight_ == 1 && limit_ + served < 2) probe_ = tickets_ + 1;
  if (in_flight_++ == 0) {
    progress_ = next_begin_ = now;
    drain_until_ = 0;
  }
  next_begin_ = std::max(next_begin_, now - kSpacingSlackMicros) + Spacing(now);
  last_begin_ = now;
  window_peak_ = std::max(window_peak_, in_flight_);
  return {.number = ++tickets_, .micros = now, .places = in_flight_ - served, .open = in_flight_};
}

void ReceiverPace::End(const Ticket& ticket, Result result, int64_t now) {
  --in_flight_;
  if (ticket.number == probe_) probe_ = 0;
  NoteOrder(ticket, result, now);
  if (result == Result::kRejected) return;
  if (result == Result::kTimedOut) NoteTimeout(ticket, now);
  const int64_t latency = std::max<int64_t>(now - ticket.micros, 1);
  bool is_overtaken = newest_.ticket.number > ticket.number;
  bool has_leapt = false;
  if (result == Result::kServed) {
    const int64_t gap = now - served_at_;
    gap_min_ = is_cold_ ? latency : std::min(gap_min_, gap);
    // Responses that come one job apart show a serial receiver, whatever their order. A blocked
    // event loop serves its open connections before a new one.
    if (gap_min_ >= base_ / 2 && step_ <= 3 * base_) is_overtaken = false;
    has_leapt = Leap(ticket, latency, gap, now);
    served_at_ = now;
    // The requests that this probe has passed may hang, and must not use up the limit.
    const uint32_t probes_max = kSilentRequestsMax + std::exchange(silent_timeouts_, 0);
    if (ticket.open <= probes_max && in_flight_ > tickets_ - ticket.number) {
      limit_ = std::clamp<double>(ticket.open, limit_, ceiling_);
    }
    step_ = std::max(std::min(latency, now - progress_), is_cold_ ? 0 : step_ - step_ / 8);
    NoteJobTime(ticket, latency, is_overtaken);
    is_cold_ = false;
    if (ticket.number > newest_.ticket.number) newest_ = {.ticket = ticket, .latency = latency};
  }
  progress_ = now;
  if (has_leapt) return;
  // It waited in the backlog no longer than a later request took. The rest is the job's own time.
  if (is_overtaken) return Adapt(ticket.places, std::min(latency, newest_.latency), now);
  result == Result::kServed ? Adapt(ticket.places, latency, now) : BackOff(now);
}

void ReceiverPace::NoteOrder(const Ticket& ticket, Result result, int64_t now) {
  if (ticket.number <= mark_.number) {
    --open_at_mark_;
  } else if (result == Result::kServed && open_at_mark_ > 0 &&
             ticket.micros - mark_.micros >= kClearLeadMicros) {
    credit_ = kConcurrentCredit;
  }
  if (open_at_mark_ > 0) return;
  mark_ = {.number = tickets_, .micros = now};
  open_at_mark_ = in_flight_;
}

void ReceiverPace::NoteJobTime(const Ticket& ticket, int64_t latency, bool is_overtaken) {
  const int64_t own = is_overtaken && credit_ > 0 ? latency - newest_.latency : 0;
  own_ = std::max(own_ - own_ / 16, own);
  // A job that passes slow ones at once shows that nothing waits. As the base, it would make them
  // all look like a backlog.
  const bool has_overtaken = in_flight_ > tickets_ - ticket.number;
  if (wary_ > 0) {
    --wary_;
  } else if (has_overtaken && !is_cold_ && base_ >= kLongJobMicros &&
             latency < base_ / kQuickJobDivisor) {
    return;
  }
  base_ = is_cold_ || (ticket.places <= 1 && !is_overtaken) ? latency : std::min(base_, latency);
  const double share = static_cast<double>(base_) / static_cast<double>(latency);
  workers_ = base_ < kLongJobMicros ? 0 : std::max(workers_, ticket.places * share);
}

// `gap`: since the last response. At a serial receiver, that is a whole job.
bool ReceiverPace::Leap(const Ticket& ticket, int64_t latency, int64_t gap, int64_t now) {
  if (now - cluster_since_ >= base_ * 2 / 3) {
    cluster_since_ = now;
    cluster_ = 0;
  }
  ++cluster_;
  if (is_cold_ || base_ < kLongJobMicros || ticket.open < 2 || !IsBold(now)) return false;
  const bool overlaps = gap < base_ / 2;
  if (latency > base_ + (overlaps ? base_ * 9 / 10 : base_ / 2)) {
    bold_from_ = now + kRiskPauseMicrosMin;
    return false;
  }
  if (!overlaps || latency > base_ + base_ / 2 || latency < base_ - base_ / 3) return false;
  // Up to half of the timeout, it is safe even if the receiver has no further worker.
  const int64_t safe = std::clamp<int64_t>(timeout_ * 85 / 100 / base_, 2, 4);
  const auto factor = static_cast<double>(2 * base_ > timeout_ ? 3 : safe);
  const double workers = std::min(ticket.open, cluster_);
  limit_ = std::clamp<double>(factor * workers, limit_, ceiling_);
  workers_ = std::max(workers_, workers);
  return true;
}

void ReceiverPace::NoteTimeout(const Ticket& ticket, int64_t now) {
  wary_ = kWaryResponses;
  if (newest_.ticket.number > ticket.number) return;
  // It has probably waited in a backlog if others were served meanwhile.
  const bool may_have_waited = served_at_ > ticket.micros;
  if (!may_have_waited && silent_timeouts_ < kSilentTimeoutsMax) {
    ++silent_timeouts_;
  } else if (now >= probe_from_) {
    probe_pause_ = std::min(std::max({4 * probe_pause_, kRiskPauseMicrosMin, 10 * timeout_}),
                            kRiskPauseMicrosMax);
    probe_from_ = now + probe_pause_;
  }
}

void ReceiverPace::Adapt(double places, int64_t latency, int64_t now) {
  peak_ = std::max(latency, peak_ - peak_ / 16);
  const double budget = Budget();
  const bool is_late = static_cast<double>(latency) > budget;
  const bool seems_serial = credit_ == 0 && latency > std::max(kNegligibleLatencyMicros, 4 * base_);
  if (MutantIs(Mutant::kPaceIgnoresLatency)) {
    limit_ += 1;
  } else if (is_late) {
    limit_ = std::min(limit_, places * budget / static_cast<double>(latency));
  } else {
    // At a serial receiver, a lucky run of short jobs must not raise the limit.
    const double fitting = places * budget / static_cast<double>(credit_ > 0 ? latency : peak_);
    const double wanted = std::max(limit_, std::min({fitting, limit_ + 1, 2 * places}));
    limit_ = seems_serial ? std::min(wanted, std::max(kSerialLimitMax, limit_ - 0.25)) : wanted;
  }
  limit_ = std::clamp<double>(limit_, 1, ceiling_);
  // Only a request with none before it can tell a backlog from jobs that have become slower.
  const bool is_held_back = is_late || (seems_serial && limit_ < ceiling_);
  if (is_held_back && latency > 2 * base_ && now >= next_drain_) {
    drain_until_ = now + latency + latency / 2;
    next_drain_ = now + std::max(kDrainEveryMicrosMin, 8 * latency);
  }
}

void ReceiverPace::BackOff(int64_t now) {
  // The last few requests may all hang for reasons of their own, with none behind them to show it.
  if (credit_ > 0 && --credit_ > 0) return;
  Restart(0, now);
  const int64_t longest = std::min(kBacklogRestTimeoutsMax * timeout_, kBacklogRestMicrosMax);
  rest_until_ = std::min(std::max(rest_until_, now) + step_, now + longest);
}

}  // namespace holdfast
