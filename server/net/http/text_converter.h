// Moves the work on large requests and responses to a separate thread, because the loops that serve
// HTTP also serve Raft. The thread starts with the first large text.
//
// Bounds: HasRoomFor. Thread-safety: thread-safe. The destructor finishes the pending steps.

#ifndef HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_
#define HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/base/call_once.h"
#include "server/net/event_loop.h"

namespace holdfast {

class TextConverter {
 public:
  static constexpr size_t kSmallBytesMax = 32 << 10;
  static constexpr size_t kPendingBytesMax = 128 << 20;

  explicit TextConverter(const char* thread_name, size_t pending_bytes_max = kPendingBytesMax)
      : thread_name_(thread_name), pending_bytes_max_(pending_bytes_max) {}

  // False if a new request of this size must be refused.
  bool HasRoomFor(size_t bytes) const {
    return bytes <= kSmallBytesMax || pending_bytes_ < pending_bytes_max_;
  }

  // Runs `step` at once if its text is small.
  template <class Step>
  void Run(size_t bytes, Step step) {
    if (bytes <= kSmallBytesMax) return step();
    absl::call_once(started_, [this] { loop_ = std::make_unique<EventLoop>(thread_name_); });
    pending_bytes_ += bytes;
    loop_->Post([this, bytes, step = std::move(step)]() mutable {
      step();
      pending_bytes_ -= bytes;
    });
  }

 private:
  const char* const thread_name_;
  const size_t pending_bytes_max_;
  std::atomic<size_t> pending_bytes_ = 0;
  absl::once_flag started_;
  std::unique_ptr<EventLoop> loop_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_TEXT_CONVERTER_H_
