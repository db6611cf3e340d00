#include "server/services/jobs/call_registry.h"

#include <algorithm>

#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/shrink.h"

namespace holdfast {

bool CallRegistry::Enter(LastingCall* call) {
  absl::MutexLock lock(&mutex_);
  if (draining_) return false;
  calls_.emplace(call, Span::kLasting);
  return true;
}

bool CallRegistry::EnterBriefly(LastingCall* call) {
  absl::MutexLock lock(&mutex_);
  if (awaited_) return false;
  calls_.emplace(call, Span::kBrief);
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
  for (const auto& [call, span] : calls_) {
    if (span == Span::kLasting) call->Drain(deadline);
  }
}

bool CallRegistry::AwaitNone(MonotonicTime deadline) {
  const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return calls_.empty(); };
  absl::MutexLock lock(&mutex_);
  const absl::Duration left = std::max(deadline - MonotonicTime::Now(), absl::ZeroDuration());
  awaited_ = true;
  return mutex_.AwaitWithTimeout(absl::Condition(&none), left);
}

void CallRegistry::EndAll() {
  absl::MutexLock lock(&mutex_);
  for (const auto& entry : calls_) entry.first->EndNow();
}

void CallRegistry::AbortAll() {
  absl::MutexLock lock(&mutex_);
  for (const auto& entry : calls_) entry.first->Abort();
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
