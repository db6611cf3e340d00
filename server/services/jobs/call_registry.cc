#include "server/services/jobs/call_registry.h"

#include <algorithm>

#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/shrink.h"

namespace holdfast {

bool CallRegistry::Enter(LastingCall* call) {
  absl::MutexLock lock(&mutex_);
  if (draining_) return false;
  calls_.insert(call);
  return true;
}

void CallRegistry::Leave(LastingCall* call) {
  absl::MutexLock lock(&mutex_);
  calls_.erase(call);
  ShrinkIfSparse(&calls_);
}

void CallRegistry::Drain(MonotonicTime deadline) {
  absl::MutexLock lock(&mutex_);
  if (draining_) return;
  draining_ = true;
  for (LastingCall* call : calls_) call->Drain(deadline);
}

void CallRegistry::AwaitNone(MonotonicTime deadline) {
  const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return calls_.empty(); };
  absl::MutexLock lock(&mutex_);
  const absl::Duration left = std::max(deadline - MonotonicTime::Now(), absl::ZeroDuration());
  if (mutex_.AwaitWithTimeout(absl::Condition(&none), left)) return;
  for (LastingCall* call : calls_) call->EndNow();
}

bool CallRegistry::draining() const {
  absl::MutexLock lock(&mutex_);
  return draining_;
}

size_t CallRegistry::size() const {
  absl::MutexLock lock(&mutex_);
  return calls_.size();
}

}  // namespace holdfast
