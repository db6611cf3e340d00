#include "server/engine/shard/holder_registry.h"

#include <utility>

namespace holdfast {

Holder HolderRegistry::Open(LeasesAtClose leases, LeaseEndedFn ended, EndsHeard heard,
                            StreamDigest digest) {
  auto listener = std::make_shared<Listener>();
  {
    absl::MutexLock lock(&listener->mutex);
    listener->ended = std::move(ended);
  }
  absl::MutexLock lock(&mutex_);
  const uint64_t incarnation =
      leases == LeasesAtClose::kExpire ? outliving_ : incarnation_.load(std::memory_order_relaxed);
  Holder holder = {.node = node_, .incarnation = incarnation, .n = ++last_};
  if (digest != StreamDigest()) {
    holder.n = heard == EndsHeard::kSlots ? Holder::NumberWithSlots(digest.value())
                                          : Holder::ReportableNumber(digest.value());
  }
  if (heard == EndsHeard::kAll) holder.HearAllEnds();
  if (heard == EndsHeard::kSlots) holder.GiveSlots();
  listeners_.emplace(holder.n, std::move(listener));
  return holder;
}

bool HolderRegistry::Lose(uint64_t incarnation) {
  uint64_t now = incarnation_.load(std::memory_order_relaxed);
  while (now <= incarnation) {
    if (incarnation_.compare_exchange_weak(now, incarnation + 1)) return true;
  }
  return false;
}

Holder HolderRegistry::CurrentHolder(const Holder& holder) const {
  if (!IsOfThisRun(holder) || holder.outlives_node()) return holder;
  return {
      .node = node_, .incarnation = incarnation_.load(std::memory_order_relaxed), .n = holder.n};
}

void HolderRegistry::Close(const Holder& holder) {
  std::shared_ptr<Listener> listener;
  {
    absl::MutexLock lock(&mutex_);
    const auto it = listeners_.find(holder.n);
    if (!IsOfThisRun(holder) || it == listeners_.end()) return;
    listener = std::move(it->second);
    listeners_.erase(it);
  }
  if (listener->caller.load(std::memory_order_relaxed) == std::this_thread::get_id()) {
    // From within `ended`, which must outlive its own call.
    listener->mutex.AssertHeld();
    listener->closed = true;
    return;
  }
  absl::MutexLock lock(&listener->mutex);
  listener->closed = true;
  listener->ended = nullptr;
}

bool HolderRegistry::HasOpenHolders() {
  absl::MutexLock lock(&mutex_);
  return !listeners_.empty();
}

bool HolderRegistry::IsRepeat(const EndedLease& lease) {
  // These are harmless twice, and come in addition to the lease's end.
  if (lease.why >= EndedLease::Why::kCancelling) return false;
  // A resumed lease can expire again.
  if (lease.why == EndedLease::Why::kExpired && lease.holder.has_slots()) return false;
  const Ends::value_type end(lease.job, lease.token, lease.holder.n, lease.why);
  if (older_ends_.contains(end) || !recent_ends_.insert(end).second) return true;
  if (recent_ends_.size() == kEndsRemembered) older_ends_ = std::exchange(recent_ends_, {});
  return false;
}

void HolderRegistry::Notify(const EndedLease& lease) {
  if (!IsOfThisRun(lease.holder)) return;
  // Other listeners would take these notices for an end.
  if (lease.why >= EndedLease::Why::kLast && !lease.holder.has_slots()) return;
  std::shared_ptr<Listener> listener;
  {
    absl::MutexLock lock(&mutex_);
    const auto it = listeners_.find(lease.holder.n);
    if (it == listeners_.end()) return;
    if (expects_repeats_.load(std::memory_order_relaxed) && IsRepeat(lease)) return;
    listener = it->second;
  }
  absl::MutexLock lock(&listener->mutex);
  if (listener->closed || listener->ended == nullptr) return;
  listener->caller.store(std::this_thread::get_id(), std::memory_order_relaxed);
  listener->ended(lease);
  listener->caller.store(std::thread::id(), std::memory_order_relaxed);
}

}  // namespace holdfast
