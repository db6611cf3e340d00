#include "server/services/jobs/call_registry.h"

#include <algorithm>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/striped_count.h"

namespace holdfast {

bool CallRegistry::Add(LastingCall* call, Span span) {
  call->registry_stripe_ = ThreadStripe();
  Stripe& stripe = stripes_[call->registry_stripe_];
  absl::MutexLock lock(&stripe.mutex);
  // Read under the lock: a stop sets the flag before it visits the stripes, so it misses no call.
  if (span == Span::kLasting ? draining_ : awaited_) return false;
  call->span_ = span;
  call->link_ = &stripe.first;
  call->next_ = std::exchange(stripe.first, call);
  if (call->next_ != nullptr) call->next_->link_ = &call->next_;
  return true;
}

void CallRegistry::Leave(LastingCall* call) {
  Stripe& stripe = stripes_[call->registry_stripe_];
  absl::MutexLock lock(&stripe.mutex);
  if (call->link_ == nullptr) return;
  if (call->next_ != nullptr) call->next_->link_ = call->link_;
  *std::exchange(call->link_, nullptr) = call->next_;
}

void CallRegistry::Drain(MonotonicTime deadline) {
  if (draining_.exchange(true)) return;
  for (Stripe& stripe : stripes_) {
    absl::MutexLock lock(&stripe.mutex);
    for (LastingCall* call = stripe.first; call != nullptr; call = call->next_) {
      if (call->span_ == Span::kLasting) call->Drain(deadline);
    }
  }
}

bool CallRegistry::AwaitNone(MonotonicTime deadline) {
  awaited_ = true;
  for (Stripe& stripe : stripes_) {
    const auto none = [&stripe]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(stripe.mutex) {
      return stripe.first == nullptr;
    };
    absl::MutexLock lock(&stripe.mutex);
    const absl::Duration left = std::max(deadline - MonotonicTime::Now(), absl::ZeroDuration());
    if (!stripe.mutex.AwaitWithTimeout(absl::Condition(&none), left)) return false;
  }
  return true;
}

void CallRegistry::EndAll() {
  for (Stripe& stripe : stripes_) {
    absl::MutexLock lock(&stripe.mutex);
    for (LastingCall* call = stripe.first; call != nullptr; call = call->next_) call->EndNow();
  }
}

void CallRegistry::AbortAll() {
  for (Stripe& stripe : stripes_) {
    absl::MutexLock lock(&stripe.mutex);
    for (LastingCall* call = stripe.first; call != nullptr; call = call->next_) call->Abort();
  }
}

}  // namespace holdfast
