// How long this node may trust its copy of something that can be revoked: the cluster's tokens, or
// the keys of JWTs.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_FRESHNESS_H_
#define HOLDFAST_SERVER_AUTH_FRESHNESS_H_

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast::auth {

class Freshness {
 public:
  // Outlasts a leader election, and the rewriting of a file. After that, the copy may have missed a
  // revocation.
  static constexpr absl::Duration kTrustedFor = absl::Seconds(5);

  // The copy has every change that was made before `time`.
  void ConfirmAsOf(MonotonicTime time) { trusted_until_micros_ = MicrosOf(time + kTrustedFor); }
  bool WasConfirmed() const { return trusted_until_micros_ != 0; }
  bool IsCurrent() const { return MicrosOf(MonotonicTime::Now()) < trusted_until_micros_; }
  // Whether the copy is not current, but has been at `time` or later.
  bool HasRunOutSince(MonotonicTime time) const {
    const int64_t until = trusted_until_micros_;
    return MicrosOf(time) <= until && until <= MicrosOf(MonotonicTime::Now());
  }

 private:
  static int64_t MicrosOf(MonotonicTime time) {
    return absl::ToInt64Microseconds(time.since_zero());
  }

  std::atomic<int64_t> trusted_until_micros_{0};
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_FRESHNESS_H_
