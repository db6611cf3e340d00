#include "server/net/lazy_loop.h"

#include <memory>
#include <utility>

namespace holdfast {

void LazyLoop::Post(Task task) {
  const absl::MutexLock lock(&mutex_);
  if (EventLoop* const loop = GetLocked()) loop->Post(std::move(task));
}

EventLoop* LazyLoop::Get() {
  const absl::MutexLock lock(&mutex_);
  return GetLocked();
}

void LazyLoop::Stop(Task last) {
  std::unique_ptr<EventLoop> loop;  // joined after the lock is released, because tasks may post
  const absl::MutexLock lock(&mutex_);
  is_stopped_ = true;
  loop.swap(loop_);
  if (loop != nullptr && last != nullptr) loop->Post(std::move(last));
}

EventLoop* LazyLoop::GetLocked() {
  if (loop_ == nullptr && !is_stopped_) loop_ = std::make_unique<EventLoop>(name_);
  return loop_.get();
}

}  // namespace holdfast
