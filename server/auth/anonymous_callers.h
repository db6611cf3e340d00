// Counts the clients that `--auth required` would refuse.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_
#define HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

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

  uint64_t calls() const { return calls_; }
  uint64_t streams() const { return static_cast<uint64_t>(streams_.use_count() - 1); }

 private:
  const Stream streams_ = std::make_shared<char>();
  std::atomic<uint64_t> calls_ = 0;
  std::atomic<bool> logs_next_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_ANONYMOUS_CALLERS_H_
