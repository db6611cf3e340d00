#include "server/auth/usage.h"

#include <algorithm>

namespace holdfast::auth {
namespace {

absl::Duration TimeToPay(uint64_t amount, uint64_t per_second) {
  if (per_second == 0) return absl::ZeroDuration();
  return absl::Seconds(static_cast<double>(amount) / static_cast<double>(per_second));
}

// A limit may be so high that a sum would overflow.
bool Exceeds(uint64_t used, uint64_t limit, uint64_t extra) {
  return used > limit && used - limit > extra;
}

}  // namespace

std::optional<Excess> Usage::TakeConnection(const Limits& limits, Seat* seat) {
  return TakeSeat(&connections_, {limits.connections, "connections"}, seat);
}

std::optional<Excess> Usage::TakeWaiter(const Limits& limits, Seat* seat) {
  return TakeSeat(&waiters_, {limits.waiting_workers, "waiting workers"}, seat);
}

std::optional<Excess> Usage::TakeSeat(std::atomic<uint64_t>* taken, Excess excess, Seat* seat) {
  if (excess.limit == 0) return std::nullopt;
  if (taken->fetch_add(1) >= excess.limit) {
    taken->fetch_sub(1);
    return excess;
  }
  *seat = Seat(taken, [self = shared_from_this()](std::atomic<uint64_t>* count) { --*count; });
  return std::nullopt;
}

std::optional<Excess> Usage::TakeCall(const Limits& limits, uint64_t bytes, MonotonicTime now,
                                      absl::Duration burst) {
  if (!limits.limits_rate()) return std::nullopt;
  const MonotonicTime burst_end = now + burst;
  const auto wait_for = [burst_end](MonotonicTime paid) {
    return absl::Ceil(paid - burst_end, absl::Milliseconds(1));
  };
  absl::MutexLock lock(&mutex_);
  const MonotonicTime calls_paid =
      std::max(calls_paid_, now) + TimeToPay(1, limits.calls_per_second);
  if (calls_paid > burst_end)
    return Excess{limits.calls_per_second, "calls per second", wait_for(calls_paid)};
  if (bytes_paid_ > burst_end)
    return Excess{limits.bytes_per_second, "bytes per second", wait_for(bytes_paid_)};
  calls_paid_ = calls_paid;
  bytes_paid_ = std::max(bytes_paid_, now) + TimeToPay(bytes, limits.bytes_per_second);
  return std::nullopt;
}

std::optional<Excess> Usage::BeginEnqueue(const Limits& limits, StoredAmount amount,
                                          StoredAmount extra) {
  absl::MutexLock lock(&mutex_);
  if (limits.stored_jobs != 0 && amount.jobs > 0 &&
      Exceeds(stored_.jobs + amount.jobs, limits.stored_jobs, extra.jobs)) {
    return Excess{limits.stored_jobs, "stored jobs"};
  }
  if (limits.stored_bytes != 0 && amount.jobs + amount.bytes > 0 &&
      Exceeds(stored_.bytes + amount.bytes, limits.stored_bytes, extra.bytes)) {
    return Excess{limits.stored_bytes, "stored bytes"};
  }
  for (StoredAmount* sum : {&stored_, &in_flight_, &unsurveyed_}) {
    sum->jobs += amount.jobs;
    sum->bytes += amount.bytes;
  }
  return std::nullopt;
}

void Usage::EndEnqueue(StoredAmount amount) {
  absl::MutexLock lock(&mutex_);
  in_flight_.jobs -= amount.jobs;
  in_flight_.bytes -= amount.bytes;
}

void Usage::BeginSurvey() {
  absl::MutexLock lock(&mutex_);
  unsurveyed_ = in_flight_;
}

void Usage::EndSurvey(StoredAmount found) {
  absl::MutexLock lock(&mutex_);
  stored_ = {.jobs = found.jobs + unsurveyed_.jobs, .bytes = found.bytes + unsurveyed_.bytes};
}

}  // namespace holdfast::auth
