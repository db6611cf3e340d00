// Estimates how many requests a receiver can have in flight, so that none times out in its backlog.
// Decision 0035 explains the rules.
//
// A request that had `places` in flight, itself included, and took `latency` shows that
// places * budget / latency would have finished within the budget, even at a serial receiver. The
// limit moves to that number: down at once, and up by at most one for each response.
//
// Places and the limit are fractions, because the receiver has partly served the first request. So
// with jobs of 6 s and a timeout of 10 s, the next request begins 2 s before the last one ends. A
// concurrent receiver responds to it sooner than a serial one, and gets more.
//
// That is safe but slow, so it also takes risks until they cause a timeout. It adds requests
// after silence, and multiplies the limit when long jobs overlap without added latency.
//
// Pure: times are monotonic microseconds, and are given.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_RECEIVER_PACE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_RECEIVER_PACE_H_

#include <cstdint>

namespace holdfast {

class ReceiverPace {
 public:
  // A receiver that seems serial gains nothing from more, and its jobs may turn slow at any time.
  static constexpr double kSerialLimitMax = 16;

  struct Ticket {
    uint64_t number = 0;
    int64_t micros = 0;
    double places = 1;
    uint32_t open = 1;  // in flight, itself included
  };
  enum class Result : uint8_t {
    kServed,
    kTimedOut,
    kRejected,  // the request ended without showing how long a job takes
  };

  // A new timeout starts it again from one request.
  void Configure(uint32_t ceiling, int64_t timeout);
  // Lowers a limit that has not been used lately. Call it before Slots.
  void Age(int64_t now);

  // How many requests may begin now, apart from the ceiling.
  uint32_t Slots(int64_t now) const;
  Ticket Begin(int64_t now);
  void End(const Ticket& ticket, Result result, int64_t now);
  void EndRest() { rest_until_ = 0; }

  uint32_t limit() const { return static_cast<uint32_t>(limit_); }
  uint32_t in_flight() const { return in_flight_; }
  // Of the newest request that was served, however long ago. 0: there is none.
  int64_t latency() const { return newest_.latency; }
  // There has been no response since the start or the last timeout.
  bool is_cold() const { return is_cold_; }
  // No request should begin before this, because the receiver still runs those that timed out.
  int64_t rest_until() const { return rest_until_; }

 private:
  struct Sample {
    Ticket ticket = {};
    int64_t latency = 0;
  };

  void Restart(double workers, int64_t now);
  // The limit after an idle time.
  double RestingLimit(int64_t now) const;
  double Budget() const;
  // The part of the first request that a serial receiver has served: 0 to 1.
  double Served(int64_t now) const;
  int64_t Spacing(int64_t now) const;
  // True if one request may begin above the limit.
  bool IsProbeDue(int64_t now) const;
  bool IsBold(int64_t now) const { return now >= probe_from_ && now >= bold_from_; }
  void NoteOrder(const Ticket& ticket, Result result, int64_t now);
  void NoteJobTime(const Ticket& ticket, int64_t latency, bool is_overtaken);
  // True if it has set the limit.
  bool Leap(const Ticket& ticket, int64_t latency, int64_t gap, int64_t now);
  void NoteTimeout(const Ticket& ticket, int64_t now);
  void Adapt(double places, int64_t latency, int64_t now);
  void BackOff(int64_t now);

  uint32_t ceiling_ = 1;
  int64_t timeout_ = 1;
  double limit_ = 1;
  uint32_t in_flight_ = 0;
  uint64_t tickets_ = 0;

  // --- Latencies.
  bool is_cold_ = true;
  int64_t base_ = 0;      // the latency without a backlog
  int64_t peak_ = 0;      // the highest recent latency
  int64_t step_ = 0;      // the longest recent time between two responses while it was busy
  int64_t progress_ = 0;  // the time of the last response or timeout, or when it became busy
  int64_t served_at_ = 0;
  int64_t gap_min_ = 0;  // the shortest time between two responses since it was cold
  Sample newest_;        // the highest ticket that was served

  // --- Responses that overtake others.
  int64_t own_ = 0;      // the longest recent time by which a request has outlasted a later one
  uint32_t wary_ = 0;    // how many more responses count as following a timeout
  uint32_t credit_ = 0;  // not 0: the receiver is concurrent. A timeout uses up one
  // The last ticket at some moment, and how many of the requests of that moment are still open.
  Ticket mark_;
  uint32_t open_at_mark_ = 0;

  // --- Probes after silence.
  uint64_t probe_ = 0;  // the ticket of the open second request
  int64_t last_begin_ = 0;
  uint32_t silent_timeouts_ = 0;  // since the last response
  int64_t probe_from_ = 0;        // a request has timed out in the backlog: no risks before this
  int64_t probe_pause_ = 0;

  // --- Long jobs that overlap.
  double workers_ = 0;  // how many it has run at once
  // Responses that came within less than a job's time, and so from different workers.
  uint32_t cluster_ = 0;
  int64_t cluster_since_ = 0;
  int64_t bold_from_ = 0;  // long jobs have waited in the backlog: no leap before this

  // --- Waits.
  int64_t rest_until_ = 0;
  int64_t next_begin_ = 0;
  int64_t drain_until_ = 0;  // before this, a request begins only if none is in flight
  int64_t next_drain_ = 0;

  // --- Recent use of the limit.
  int64_t window_end_ = 0;
  uint32_t window_peak_ = 0;  // of in_flight_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_RECEIVER_PACE_H_
