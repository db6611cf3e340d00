// Visits all connections of a loop at intervals, in short slices. With 18,000 connections, a visit
// to each would otherwise keep the loop from its clients for 60 ms.
//
// A round that finds no items ends the rounds, so an idle server sets no timer.
//
// Thread-safety: loop-bound, except for the constructor. Ownership: held by a std::shared_ptr,
// which its timers share. So `list` may be called after the server has released the sweeper.

#ifndef HOLDFAST_SERVER_NET_SWEEP_H_
#define HOLDFAST_SERVER_NET_SWEEP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.h"

namespace holdfast {

inline constexpr int64_t kSweepSliceMicros = 1000;

template <class Item>
class Sweeper : public std::enable_shared_from_this<Sweeper<Item>> {
 public:
  using Items = std::vector<std::weak_ptr<Item>>;

  // A round begins every `period_micros`, or when the last one ends if that is later. It calls
  // `visit` on each item of `list()` that still exists at its turn.
  Sweeper(Executor* loop, int64_t period_micros, void (Item::*visit)(), std::function<Items()> list)
      : loop_(loop), period_micros_(period_micros), visit_(visit), list_(std::move(list)) {}

  // Starts the rounds unless they are running. Call it for each new item.
  void Start() {
    if (std::exchange(running_, true)) return;
    round_micros_ = loop_->MonotonicMicros();
    ScheduleRound();
  }

 private:
  void ScheduleRound() {
    loop_->RunAt(round_micros_ + period_micros_,
                 [self = this->shared_from_this()] { self->BeginRound(); });
  }

  void BeginRound() {
    round_micros_ = loop_->MonotonicMicros();
    left_ = list_();
    running_ = !left_.empty();
    if (running_) VisitSlice();
  }

  void VisitSlice() {
    const int64_t end_micros = loop_->MonotonicMicros() + kSweepSliceMicros;
    while (!left_.empty()) {
      if (const std::shared_ptr<Item> item = left_.back().lock()) (item.get()->*visit_)();
      left_.pop_back();
      if (loop_->MonotonicMicros() < end_micros) continue;
      // A timer, unlike a task, lets the loop poll its sockets first.
      return loop_->RunAt(end_micros, [self = this->shared_from_this()] { self->VisitSlice(); });
    }
    ScheduleRound();
  }

  Executor* const loop_;
  const int64_t period_micros_;
  void (Item::*const visit_)();
  const std::function<Items()> list_;
  bool running_ = false;
  int64_t round_micros_ = 0;  // when the last round began
  Items left_;                // of this round
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_SWEEP_H_
