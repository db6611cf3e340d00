// Runs a task soon after it is asked for. Requests that come before it runs share the run.
//
// Thread-safety: loop-bound. Ownership: it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PACED_TASK_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PACED_TASK_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "base/executor.h"

namespace holdfast {

class PacedTask {
 public:
  PacedTask(Executor* loop, std::function<void()> task) : loop_(loop), task_(std::move(task)) {}

  // Never runs the task within the call.
  void Request() {
    if (std::exchange(is_requested_, true)) return;
    Task run = [this] {
      is_requested_ = false;
      task_();
    };
    if (loop_->MonotonicMicros() >= free_at_micros_) return loop_->Post(std::move(run));
    loop_->RunAt(free_at_micros_, std::move(run));
  }
  // Later requests wait until this time has passed.
  void Pause(int64_t micros) { free_at_micros_ = loop_->MonotonicMicros() + micros; }

 private:
  Executor* const loop_;
  const std::function<void()> task_;
  bool is_requested_ = false;
  int64_t free_at_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PACED_TASK_H_
