// A timeline on the time of the nodes' executors.
//
// Thread-safety: thread-compatible. Ownership: the event queue outlives it.

#ifndef HOLDFAST_TESTS_SIM_EXECUTOR_TIMELINE_H_
#define HOLDFAST_TESTS_SIM_EXECUTOR_TIMELINE_H_

#include <functional>
#include <utility>

#include "base/executor.h"
#include "base/testing/simulated_executor.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class ExecutorTimeline final : public Timeline {
 public:
  explicit ExecutorTimeline(holdfast::EventQueue* events) : world_(events) {}

  SimTime now() const override { return SimTime(world_.MonotonicMicros()); }
  void At(SimTime when, std::function<void()> what) override {
    Task run_at = [this, when, what = std::move(what)] { world_.RunAt(when.count(), what); };
    if (world_.IsCurrent()) return std::move(run_at)();
    world_.Post(std::move(run_at));
  }

 private:
  SimulatedExecutor world_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_EXECUTOR_TIMELINE_H_
