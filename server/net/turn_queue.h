// Connections with a backlog of input, which take turns at their loop.
//
// Only a few of them continue in each turn of the loop. So the length of a turn, and with it the
// latency of all other connections, hardly depends on how many have a backlog.
//
// Bounds: none of its own. A connection must have at most one task here.
// Thread-safety: loop-bound. Ownership: shared by its owner and its timer.

#ifndef HOLDFAST_SERVER_NET_TURN_QUEUE_H_
#define HOLDFAST_SERVER_NET_TURN_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "base/executor.h"

namespace holdfast {

class TurnQueue : public std::enable_shared_from_this<TurnQueue> {
 public:
  static constexpr size_t kTasksPerTurn = 2;
  // A longer queue gets more of each turn, so that many busy connections cannot starve it.
  static constexpr size_t kWaitingPerExtraTask = 64;

  explicit TurnQueue(Executor* loop) : loop_(loop) {}

  // Runs `task` after those that were added before. It must only ask for the work, which then
  // happens at the end of the turn.
  void Add(Task task) {
    tasks_.push_back(std::move(task));
    Schedule();
  }

 private:
  // A timer, unlike a task, lets the loop poll its sockets first.
  void Schedule() {
    if (tasks_.empty() || std::exchange(is_scheduled_, true)) return;
    loop_->RunAt(loop_->MonotonicMicros(), [self = shared_from_this()] { self->RunSome(); });
  }

  void RunSome() {
    const size_t share = kTasksPerTurn + tasks_.size() / kWaitingPerExtraTask;
    for (size_t left = std::min(share, tasks_.size()); left > 0; --left) {
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      std::move(task)();
    }
    is_scheduled_ = false;
    Schedule();
  }

  Executor* const loop_;
  std::deque<Task> tasks_;
  bool is_scheduled_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TURN_QUEUE_H_
