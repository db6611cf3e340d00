// Counts the clients that `--auth required` would refuse.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_
#define HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/striped_count.h"

namespace holdfast::auth {

class AnonymousCallers {
 public:
  // Counts as an open stream until it is destroyed. Do not copy it.
  using Stream = std::shared_ptr<void>;

  void Count(std::string_view peer, std::string_view action);
  // An idle worker makes no calls, but would be refused when it reconnects.
  Stream OpenStream() const { return streams_; }
  // The next call is logged with its address.
  void LogNext() { logs_next_ = true; }

  uint64_t calls() const;
  uint64_t streams() const { return static_cast<uint64_t>(streams_.use_count() - 1); }

 private:
  // Each thread counts in its stripe, so that loops do not share a cache line.
  struct alignas(64) Stripe {
    std::atomic<uint64_t> calls = 0;
  };

  const Stream streams_ = std::make_shared<char>();
  std::array<Stripe, kThreadStripes> stripes_;
  std::atomic<bool> logs_next_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_
