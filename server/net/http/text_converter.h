// Moves the work on large requests and responses to a separate thread, because the loops that serve
// HTTP also serve Raft. The thread starts with the first large text.
//
// Bounds: HasRoomFor. Thread-safety: thread-safe. The destructor finishes the pending steps.

#ifndef HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_
#define HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_

#include <atomic>
#include <cstddef>
#include <utility>

#include "server/net/lazy_loop.h"

namespace holdfast {

class TextConverter {
 public:
  static constexpr size_t kSmallBytesMax = 32 << 10;
  static constexpr size_t kPendingBytesMax = 128 << 20;

  explicit TextConverter(const char* thread_name, size_t pending_bytes_max = kPendingBytesMax)
      : pending_bytes_max_(pending_bytes_max), loop_(thread_name) {}

  // False if a new request of this size must be refused.
  bool HasRoomFor(size_t bytes) const {
    return bytes <= kSmallBytesMax || pending_bytes_ < pending_bytes_max_;
  }

  // Runs `step` at once if its text is small.
  template <class Step>
  void Run(size_t bytes, Step step) {
    if (bytes <= kSmallBytesMax) return step();
    pending_bytes_ += bytes;
    loop_.Post([this, bytes, step = std::move(step)]() mutable {
      step();
      pending_bytes_ -= bytes;
    });
  }

 private:
  const size_t pending_bytes_max_;
  std::atomic<size_t> pending_bytes_ = 0;
  LazyLoop loop_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_
