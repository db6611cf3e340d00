#include "server/services/basic/worker_slots.h"

#include "base/check.h"

namespace holdfast {
namespace {

// The pause before a failed step is repeated grows with the time that it has been failing.
constexpr absl::Duration kSlotPauseMin = absl::Milliseconds(250);
constexpr absl::Duration kSlotPauseMax = absl::Seconds(1);
// This node's clock and the shard's may differ by this much over a job's run time.
constexpr absl::Duration kSlotClockSlack = absl::Seconds(1);

}  // namespace

void WorkerSlots::Take(const LeaseRef& lease, const LeaseSpan& span) {
  CHECK_GT(free(), 0u);
  const absl::Duration run =
      run_max_ == absl::ZeroDuration() ? std::max(kRunDefault, span.length) : run_max_;
  Slot& slot = taken_[{lease.job, lease.token}];
  slot.limit = span.start + run;
  slot.extends = run > span.length;
  Schedule(&slot.look_at, span.start + kLookEvery);
  // A longer lease stays as it is until the job's time is up.
  if (run != span.length) Schedule(&slot.touch_at, slot.extends ? span.half() : slot.limit);
}

void WorkerSlots::Name(const LeaseRef& lease, MonotonicTime now) {
  Slot& slot = taken_[{lease.job, lease.token}];
  slot.state = State::kNamed;
  slot.is_adopted = true;
  slot.seen_at = MonotonicTime::InfinitePast();
  Schedule(&slot.touch_at, now);
  Schedule(&slot.look_at, now + kLookEvery);
}

void WorkerSlots::Sent(const LeaseRef& lease, MonotonicTime now) {
  const auto slot = Find(lease);
  if (slot != taken_.end()) slot->second.seen_at = std::max(now, settled_at_ + kExitTime);
}

bool WorkerSlots::Free(const LeaseRef& lease) {
  const auto slot = Find(lease);
  if (slot == taken_.end()) return false;
  Erase(slot);
  return true;
}

void WorkerSlots::ExpectSettlement(const LeaseRef& lease) {
  const auto slot = Find(lease);
  if (slot == taken_.end() || slot->second.is_last) return;
  if (!std::exchange(slot->second.is_settling, true)) ++settling_;
}

void WorkerSlots::ExpectNoSettlement() {
  for (auto& [key, slot] : taken_) slot.is_settling = false;
  settling_ = 0;
}

void WorkerSlots::Hear(const EndedLease& notice, MonotonicTime now) {
  using Why = EndedLease::Why;
  const auto found = Find({notice.job, notice.token});
  if (found == taken_.end()) return;
  Slot& slot = found->second;
  if (notice.why == Why::kLast) {
    slot.is_last = true;
  } else if (notice.why == Why::kSettledLate ||
             (notice.why == Why::kSettled && slot.state < State::kCancelling)) {
    settled_at_ = now;
    Erase(found);
  } else if (slot.has_ended()) {
    return;
  } else if (notice.why == Why::kCancelling) {
    // Its end counts as kSettled even if it expires, so only kSettledLate frees the slot.
    slot.state = State::kCancelling;
  } else {
    End(found, notice.why == Why::kExpired ? State::kTimedOut : State::kEnded);
  }
}

void WorkerSlots::Lapsed(const LeaseRef& lease, MonotonicTime now) {
  const auto found = Find(lease);
  if (found == taken_.end() || found->second.has_ended()) return;
  Slot& slot = found->second;
  if (now + kSlotClockSlack >= slot.limit) return End(found, State::kTimedOut);
  if (slot.state != State::kNamed) slot.state = State::kLapsed;
  slot.extends = true;
  Schedule(&slot.touch_at, now);
}

void WorkerSlots::Kept(const LeaseRef& lease, MonotonicTime end) {
  const auto found = Find(lease);
  if (found == taken_.end()) return;
  Slot& slot = found->second;
  slot.failing_since = kNever;
  if (slot.is_adopted) slot.limit = end;
  if (slot.state < State::kCancelling) slot.state = State::kRunning;
}

// A running job's lease has ended too, but only its notice says whether it was settled.
void WorkerSlots::Refused(const LeaseRef& lease) {
  const auto slot = Find(lease);
  if (slot == taken_.end()) return;
  slot->second.failing_since = kNever;
  const State state = slot->second.state;
  if (state == State::kNamed || state == State::kLapsed) End(slot, State::kEnded);
}

void WorkerSlots::Found(const LeaseRef& lease) {
  if (const auto slot = Find(lease); slot != taken_.end()) slot->second.failing_since = kNever;
}

void WorkerSlots::Vanished(const LeaseRef& lease) {
  const auto slot = Find(lease);
  if (slot == taken_.end()) return;
  if (slot->second.state == State::kCancelling) return End(slot, State::kEnded);
  // Without any notice, the lost one was most likely that of a settlement.
  if (slot->second.state == State::kRunning) Erase(slot);
}

absl::Duration WorkerSlots::Failed(const LeaseRef& lease, Step step, MonotonicTime began,
                                   MonotonicTime now) {
  const auto found = Find(lease);
  if (found == taken_.end()) return {};
  Slot& slot = found->second;
  slot.failing_since = std::min(slot.failing_since, began);
  const absl::Duration failing = now - slot.failing_since;
  const MonotonicTime again = now + std::clamp(failing / 8, kSlotPauseMin, kSlotPauseMax);
  if (step == Step::kLook) {
    if (looks_) Schedule(&slot.look_at, again);
  } else if (slot.state == State::kNamed && !adopts_) {
    Erase(found);
  } else if (!slot.has_ended() && now < slot.limit + kLookEvery) {
    Schedule(&slot.touch_at, again);
  }
  return failing;
}

WorkerSlots::Due WorkerSlots::TakeDue(MonotonicTime now) {
  Due due;
  if (now < next_due_) return due;
  next_due_ = kNever;
  for (auto& [key, slot] : taken_) {
    const LeaseRef lease = {key.first, key.second};
    if (slot.touch_at <= now) {
      slot.touch_at = kNever;
      // Rounded up, so that jobs of about the same age share a command.
      const absl::Duration left = absl::Ceil(slot.limit - now, absl::Milliseconds(100));
      (slot.state == State::kNamed ? due.named : due.touches[std::max(left, absl::Milliseconds(1))])
          .push_back(lease);
    }
    if (slot.look_at <= now) {
      slot.look_at = now + kLookEvery;
      if (slot.state != State::kNamed) due.looks.push_back(lease);
      if (slot.has_ended() && now >= slot.limit + kPatience) due.overdue = lease.job;
    }
    next_due_ = std::min({next_due_, slot.touch_at, slot.look_at});
  }
  return due;
}

void WorkerSlots::ExtendAll(MonotonicTime now) {
  adopts_ = false;
  for (auto next = taken_.begin(); next != taken_.end();) {
    const auto each = next++;
    Slot& slot = each->second;
    if (slot.touch_at == kNever) continue;
    if (slot.state == State::kNamed) {
      Erase(each);
    } else {
      slot.touch_at = slot.extends ? now : kNever;
    }
  }
  next_due_ = now;
}

void WorkerSlots::StopLooking() {
  if (!std::exchange(looks_, false)) return;
  next_due_ = kNever;
  for (auto& [key, slot] : taken_) {
    slot.look_at = kNever;
    next_due_ = std::min(next_due_, slot.touch_at);
  }
}

WorkerSlots::Running WorkerSlots::RunningAt(MonotonicTime alive_at) const {
  Running running;
  for (const auto& [key, slot] : taken_) {
    if (slot.has_ended()) continue;
    (slot.seen_at <= alive_at ? running.arrived : running.in_doubt)
        .push_back({key.first, key.second});
  }
  return running;
}

void WorkerSlots::Schedule(MonotonicTime* field, MonotonicTime at) {
  *field = at;
  next_due_ = std::min(next_due_, at);
}

void WorkerSlots::End(Slots::iterator slot, State state) {
  if (slot->second.is_adopted) return Erase(slot);
  slot->second.state = state;
  slot->second.touch_at = kNever;
  ++ended_;
  if (state == State::kTimedOut) ++timed_out_;
}

void WorkerSlots::Erase(Slots::iterator slot) {
  if (slot->second.is_last && slots_ > 0) --slots_;
  if (slot->second.has_ended()) --ended_;
  if (slot->second.state == State::kTimedOut) --timed_out_;
  if (slot->second.is_settling) --settling_;
  taken_.erase(slot);
  if (taken_.empty()) next_due_ = kNever;
}

}  // namespace holdfast
