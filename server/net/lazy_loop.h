// An EventLoop that starts on first use. Until then it has no thread and no descriptor.
//
// Bounds: those of EventLoop. Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_NET_LAZY_LOOP_H_
#define HOLDFAST_SERVER_NET_LAZY_LOOP_H_

#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "server/net/event_loop.h"

namespace holdfast {

class LazyLoop {
 public:
  // `name`: of the thread, a literal of at most 15 characters.
  explicit LazyLoop(const char* name) : name_(name) {}
  ~LazyLoop() { Stop(); }

  // Starts the loop if necessary. After Stop, drops the task.
  void Post(Task task);
  // Starts the loop if necessary. Stop destroys it, and the result is nullptr from then on.
  EventLoop* Get();
  // If the loop has started, runs the posted tasks and then `last`, and joins the thread.
  // REQUIRES: not called on the loop.
  void Stop(Task last = nullptr);

 private:
  EventLoop* GetLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const char* const name_;
  absl::Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<EventLoop> loop_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_LAZY_LOOP_H_
