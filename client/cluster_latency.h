// How long a client's cluster takes to respond, so that a slow node is not taken for a silent one.
//
// The estimate rises at once with a slow response, and falls gradually with fast ones.
//
// Bounds: the estimate is at most 15 s.
// Thread-safety: thread-safe. One of two concurrent updates may be lost.

#ifndef HOLDFAST_CLIENT_CLUSTER_LATENCY_H_
#define HOLDFAST_CLIENT_CLUSTER_LATENCY_H_

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "absl/time/time.h"

namespace holdfast {

class ClusterLatency {
 public:
  // An attempt got its response, or was given up, after `took`.
  void Observe(absl::Duration took) {
    const int64_t sample_ms = absl::ToInt64Milliseconds(std::min(took, absl::Seconds(15)));
    const int64_t old_ms = estimate_ms_.load(std::memory_order_relaxed);
    if (sample_ms == old_ms) return;
    estimate_ms_.store(std::max(sample_ms, (3 * old_ms + sample_ms) / 4),
                       std::memory_order_relaxed);
  }

  // How long to wait for one attempt: twice the estimate, and at least `usual`.
  absl::Duration Limit(absl::Duration usual = absl::ZeroDuration()) const {
    return std::max(usual, absl::Milliseconds(2 * estimate_ms_.load(std::memory_order_relaxed)));
  }

 private:
  std::atomic<int64_t> estimate_ms_{0};
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_CLUSTER_LATENCY_H_
