#include "server/services/basic/worker_slots.h"

#include <algorithm>

#include "base/check.h"

namespace holdfast {

void WorkerSlots::Take(const LeaseRef& lease, const LeaseSpan& span) {
  CHECK_GT(free(), 0u);
  const absl::Duration run =
      run_max_ == absl::ZeroDuration() ? std::max(kRunDefault, span.length) : run_max_;
  Slot slot = {.limit = span.start + run,
               .touch_at = kNever,
               .look_at = span.start + kLookEvery,
               .extends = run > span.length};
  // A longer lease stays as it is until the job's time is up.
  if (run != span.length) slot.touch_at = slot.extends ? span.half() : slot.limit;
  next_due_ = std::min({next_due_, slot.touch_at, slot.look_at});
  taken_[{lease.job, lease.token}] = slot;
}

void WorkerSlots::Free(const LeaseRef& lease) {
  if (const auto slot = taken_.find({lease.job, lease.token}); slot != taken_.end()) Erase(slot);
}

void WorkerSlots::Hear(const EndedLease& notice) {
  using Why = EndedLease::Why;
  const auto found = taken_.find({notice.job, notice.token});
  if (found == taken_.end()) return;
  Slot& slot = found->second;
  if (notice.why == Why::kLast) {
    slot.is_last = true;
  } else if (notice.why == Why::kSettledLate ||
             (notice.why == Why::kSettled && slot.state == State::kRunning)) {
    Erase(found);
  } else if (slot.has_ended()) {
    return;
  } else if (notice.why == Why::kCancelling) {
    // Its end counts as kSettled even if it expires, so only kSettledLate frees the slot.
    slot.state = State::kCancelling;
  } else {
    End(&slot, notice.why == Why::kExpired ? State::kTimedOut : State::kEnded);
  }
}

void WorkerSlots::Vanished(const LeaseRef& lease) {
  const auto slot = taken_.find({lease.job, lease.token});
  if (slot == taken_.end() || slot->second.has_ended()) return;
  // Without any notice, the lost one was most likely that of a settlement.
  slot->second.state == State::kRunning ? Erase(slot) : End(&slot->second, State::kEnded);
}

void WorkerSlots::Retry(const LeaseRef& lease, MonotonicTime at) {
  const auto slot = taken_.find({lease.job, lease.token});
  if (slot == taken_.end() || slot->second.has_ended()) return;
  slot->second.touch_at = at;
  next_due_ = std::min(next_due_, at);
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
      due.touches[std::max(left, absl::Milliseconds(1))].push_back(lease);
    }
    if (slot.look_at <= now && slot.has_ended()) {
      slot.look_at = kNever;
      due.overdue = lease.job;
    } else if (slot.look_at <= now) {
      slot.look_at = now + kLookEvery;
      due.looks.push_back(lease);
    }
    next_due_ = std::min({next_due_, slot.touch_at, slot.look_at});
  }
  return due;
}

void WorkerSlots::ExtendAll(MonotonicTime now) {
  next_due_ = now;
  for (auto& [key, slot] : taken_) {
    slot.look_at = kNever;
    if (slot.touch_at != kNever) slot.touch_at = slot.extends ? now : kNever;
  }
}

LeaseRefs WorkerSlots::Running() const {
  LeaseRefs leases;
  for (const auto& [key, slot] : taken_) {
    if (!slot.has_ended()) leases.push_back({key.first, key.second});
  }
  return leases;
}

void WorkerSlots::End(Slot* slot, State state) {
  slot->state = state;
  slot->touch_at = kNever;
  // After ExtendAll, nothing may become due again.
  if (slot->look_at != kNever) slot->look_at = slot->limit + kPatience;
  ++ended_;
  if (state == State::kTimedOut) ++timed_out_;
}

void WorkerSlots::Erase(Slots::iterator slot) {
  if (slot->second.is_last) --slots_;
  if (slot->second.has_ended()) --ended_;
  if (slot->second.state == State::kTimedOut) --timed_out_;
  taken_.erase(slot);
  if (taken_.empty()) next_due_ = kNever;
}

}  // namespace holdfast
