// The limits of an identity, and how much of them it uses on this node.
//
// Thread-safety: thread-safe. A limit that is not set takes no lock.
// Ownership: held by a std::shared_ptr; all JWTs of one subject share one.

#ifndef HOLDFAST_SERVER_AUTH_USAGE_H_
#define HOLDFAST_SERVER_AUTH_USAGE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast::auth {

// As holdfast.auth.v1.Limits. 0: no limit.
struct Limits {
  uint64_t connections = 0;
  uint64_t calls_per_second = 0;
  uint64_t bytes_per_second = 0;
  uint64_t stored_jobs = 0;
  uint64_t stored_bytes = 0;
  uint64_t waiting_workers = 0;

  bool limits_rate() const { return calls_per_second != 0 || bytes_per_second != 0; }
  bool limits_storage() const { return stored_jobs != 0 || stored_bytes != 0; }
};

// A limit that has been reached.
struct Excess {
  uint64_t limit = 0;
  const char* unit = "";
  absl::Duration retry_after = absl::Seconds(1);
};

struct StoredAmount {
  uint64_t jobs = 0;
  uint64_t bytes = 0;
};

class Usage : public std::enable_shared_from_this<Usage> {
 public:
  // Counts as one connection or waiting worker until its last copy is destroyed.
  using Seat = std::shared_ptr<void>;

  std::optional<Excess> TakeConnection(const Limits& limits, Seat* seat);
  std::optional<Excess> TakeWaiter(const Limits& limits, Seat* seat);
  // Allows `burst`'s worth at once. A larger request passes, and delays the next ones.
  std::optional<Excess> TakeCall(const Limits& limits, uint64_t bytes, MonotonicTime now,
                                 absl::Duration burst = absl::Seconds(1));

  // Stored jobs are those of the last survey, plus those that this node has admitted since.
  // Follow each admission with EndEnqueue, whatever the outcome.
  // `extra` raises the limits that are set, for this admission only.
  std::optional<Excess> BeginEnqueue(const Limits& limits, StoredAmount amount,
                                     StoredAmount extra = {});
  void EndEnqueue(StoredAmount amount);
  // REQUIRES: one survey at a time. A failed survey needs no end.
  void BeginSurvey();
  void EndSurvey(StoredAmount found);

 private:
  std::optional<Excess> TakeSeat(std::atomic<uint64_t>* taken, Excess excess, Seat* seat);

  std::atomic<uint64_t> connections_{0};
  std::atomic<uint64_t> waiters_{0};

  absl::Mutex mutex_;
  // When everything admitted so far will have been paid for at the allowed rate.
  MonotonicTime calls_paid_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime bytes_paid_ ABSL_GUARDED_BY(mutex_);
  StoredAmount stored_ ABSL_GUARDED_BY(mutex_);
  StoredAmount in_flight_ ABSL_GUARDED_BY(mutex_);
  StoredAmount unsurveyed_ ABSL_GUARDED_BY(mutex_);  // the running survey may miss these
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_USAGE_H_
