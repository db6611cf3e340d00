// Jobs that fail again and again, and are then watched at one node through flushes, restarts and
// state transfers. Whenever the node answers, it must have the first record and the last four, each
// with the text of its attempt.
//
// Thread-safety: thread-compatible. Ownership: what is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_FAILING_JOBS_H_
#define HOLDFAST_TESTS_SIM_FAILING_JOBS_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "server/engine/engine.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class FailingJobs {
 public:
  // nullptr: the node is down, or nobody leads.
  using EngineAt = std::function<Engine*(Slot slot)>;

  FailingJobs(Timeline* timeline, RaftChecker* checker, EngineAt engine_at)
      : timeline_(timeline), checker_(checker), engine_at_(std::move(engine_at)) {}

  // Begins one job, whose worker is at `slot`.
  void Begin(Slot slot);

 private:
  struct Watched {
    JobId job;
    Slot slot;
    int steps = 0;
  };
  void Step(Watched watched);
  void FailOnce(const Watched& watched, Engine* engine);
  void Judge(const JobView& view);

  Timeline* const timeline_;
  RaftChecker* const checker_;
  const EngineAt engine_at_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_FAILING_JOBS_H_
