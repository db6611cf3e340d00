// This node's copy of the cluster's tokens, for looking up credentials. The TokenStore fills it.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/auth/caller.h"

namespace holdfast::auth {

class TokenIndex {
 public:
  // Outlasts a leader election. After that, the copy may have missed a revocation.
  static constexpr absl::Duration kTrustedFor = absl::Seconds(5);

  using Callers = std::unordered_map<std::string, std::shared_ptr<Caller>>;
  struct Tables {
    Callers by_name;
    Callers by_digest;
    Callers by_certificate;
  };

  std::shared_ptr<const Tables> tables() const {
    absl::MutexLock lock(&mutex_);
    return tables_;
  }
  void Replace(Tables tables) {
    auto next = std::make_shared<const Tables>(std::move(tables));
    absl::MutexLock lock(&mutex_);
    tables_.swap(next);
  }

  // The copy has every change that was committed before `time`.
  void ConfirmAsOf(MonotonicTime time) { trusted_until_micros_ = MicrosOf(time + kTrustedFor); }
  bool WasConfirmed() const { return trusted_until_micros_ != 0; }
  bool IsCurrent() const { return MicrosOf(MonotonicTime::Now()) < trusted_until_micros_; }

 private:
  static int64_t MicrosOf(MonotonicTime time) {
    return absl::ToInt64Microseconds(time.since_zero());
  }

  std::atomic<int64_t> trusted_until_micros_{0};
  mutable absl::Mutex mutex_;
  std::shared_ptr<const Tables> tables_ ABSL_GUARDED_BY(mutex_) = std::make_shared<Tables>();
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_INDEX_H_
