// Brings the engine's callbacks and timers to an object that is bound to one loop. After each
// event, or after the last of those that were posted together, the object gets Advance.
//
// Thread-safety: loop-bound, except for Post. Tasks that are left at its destruction do nothing.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_LOOP_TASKS_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_LOOP_TASKS_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/executor.h"
#include "base/monotonic_time.h"

namespace holdfast {

class LoopTasks {
 public:
  class Owner {
   public:
    // Does all that is due. It may destroy the LoopTasks, unless a callback is awaited.
    virtual void Advance() = 0;

   protected:
    ~Owner() = default;
  };

  LoopTasks(Executor* loop, Owner* owner) : loop_(loop), owner_(owner) {}

  Executor* loop() const { return loop_; }
  bool awaits() const { return awaited_ > 0; }

  // A task for the loop that runs `change`.
  template <class Change>
  auto TaskOf(Change change) {
    return [owner = owner_, alive = std::weak_ptr(alive_), change = std::move(change)]() mutable {
      if (alive.expired()) return;
      change();
      owner->Advance();
    };
  }

  template <class Change>
  void Post(Change change) {
    ++posted_;
    loop_->PostInBatch([this, alive = std::weak_ptr(alive_), change = std::move(change)]() mutable {
      if (alive.expired()) return;
      change();
      // So the slots that one entry of the log frees share a reserve.
      if (--posted_ == 0) owner_->Advance();
    });
  }

  // A callback for the engine that posts `then(result)`.
  template <class Result, class Then>
  auto Await(Then then) {
    ++awaited_;
    return [this, then = std::move(then)](Result result) mutable {
      Post([this, then = std::move(then), result = std::move(result)]() mutable {
        --awaited_;
        then(std::move(result));
      });
    };
  }

  // The owner gets Advance at this time, and in any case within a few seconds.
  void WakeAt(MonotonicTime at, MonotonicTime now);
  // True if a timer has just been several seconds late.
  bool WasJustFrozen(MonotonicTime now);

 private:
  void NoteFreeze(MonotonicTime now);

  Executor* const loop_;
  Owner* const owner_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::atomic<size_t> posted_ = 0;  // tasks that have not run yet
  size_t awaited_ = 0;
  MonotonicTime wake_at_ = MonotonicTime::InfiniteFuture();  // of the earliest timer
  MonotonicTime thawed_at_ = MonotonicTime::InfinitePast();
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_LOOP_TASKS_H_
