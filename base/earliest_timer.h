// A timer that fires once, at the earliest time requested since it last fired.
//
// It forgets later times, so the callback must set the timer again if work remains. An Executor
// cannot cancel a task, so a replaced task stays queued and does nothing when it is due.
//
// Bounds: one queued task for each call that brings the time forward.
// Thread-safety: loop-bound. Use the same executor in every call.

#ifndef HOLDFAST_BASE_EARLIEST_TIMER_H_
#define HOLDFAST_BASE_EARLIEST_TIMER_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "base/executor.h"

namespace holdfast {

class EarliestTimer {
 public:
  // Runs `callback` at `at_micros` of the monotonic clock, in place of the previous callback. Does
  // nothing if the timer is set for that time or an earlier one, or if the time is INT64_MAX.
  // REQUIRES: the executor runs no task after the timer is destroyed.
  template <class Callback>
  void Set(Executor* executor, int64_t at_micros, Callback callback) {
    if (!BringForward(at_micros, std::move(callback))) return;
    executor->RunAt(at_micros, [this, at_micros] { Fire(at_micros); });
  }

  // The same for a timer that is destroyed with `owner`, perhaps before it fires. The owner stays
  // alive during the callback.
  template <class Callback>
  void Set(Executor* executor, int64_t at_micros, std::weak_ptr<void> owner, Callback callback) {
    if (!BringForward(at_micros, std::move(callback))) return;
    executor->RunAt(at_micros, [this, at_micros, owner = std::move(owner)] {
      if (const std::shared_ptr<void> alive = owner.lock()) Fire(at_micros);
    });
  }

 private:
  template <class Callback>
  bool BringForward(int64_t at_micros, Callback callback) {
    if (at_micros >= at_micros_) return false;
    at_micros_ = at_micros;
    callback_ = std::move(callback);
    return true;
  }

  void Fire(int64_t at_micros) {
    if (at_micros != at_micros_) return;
    at_micros_ = INT64_MAX;
    std::exchange(callback_, nullptr)();
  }

  int64_t at_micros_ = INT64_MAX;
  Task callback_;  // kept here, so that the executor's task is small and needs no allocation
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_EARLIEST_TIMER_H_
