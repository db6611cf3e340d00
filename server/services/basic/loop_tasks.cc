#include "server/services/basic/loop_tasks.h"

#include <algorithm>

#include "absl/time/time.h"

namespace holdfast {
namespace {

// A timer cannot be cancelled, so none is set for longer. One that is this late shows a freeze.
constexpr absl::Duration kBasicWakeEvery = absl::Seconds(4);

}  // namespace

void LoopTasks::WakeAt(MonotonicTime at, MonotonicTime now) {
  at = std::clamp(at, now, now + kBasicWakeEvery);
  if (at >= wake_at_) return;
  wake_at_ = at;
  loop_->RunAt(loop_->MonotonicMicros() + absl::ToInt64Microseconds(at - now) + 1,
               [this, at, alive = std::weak_ptr(alive_)] {
                 if (alive.expired() || at != wake_at_) return;
                 NoteFreeze(MonotonicTime::Now());
                 wake_at_ = MonotonicTime::InfiniteFuture();
                 owner_->Advance();
               });
}

bool LoopTasks::WasJustFrozen(MonotonicTime now) {
  NoteFreeze(now);
  return now < thawed_at_ + kBasicWakeEvery;
}

void LoopTasks::NoteFreeze(MonotonicTime now) {
  if (wake_at_ + kBasicWakeEvery < now) thawed_at_ = now;
}

}  // namespace holdfast
