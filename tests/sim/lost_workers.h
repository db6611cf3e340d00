// Workers that vanish with their jobs, and jobs that fail together: what becomes of such jobs.
//
// Each try has a queue of its own, and follows its jobs as far as the answers are certain. It says
// nothing where a node did not answer.
//
// Thread-safety: thread-compatible. Ownership: what is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_LOST_WORKERS_H_
#define HOLDFAST_TESTS_SIM_LOST_WORKERS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/engine/engine.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class LostWorkers {
 public:
  // Of who leads; nullptr: nobody does.
  using EngineOfLeader = std::function<Engine*()>;

  LostWorkers(Timeline* timeline, RaftChecker* checker, EngineOfLeader engine)
      : timeline_(timeline), checker_(checker), engine_(std::move(engine)) {}

  // A worker takes `jobs` jobs of a queue that allows one attempt, and vanishes. A job that was
  // alone must be buried, and others must not. The same must hold for a worker whose leases expire
  // after it has left. If they expire while it is connected, all its jobs must be buried.
  // Abandoned jobs must come back with a loss, even one that was alone.
  void Lose(uint32_t jobs);

 private:
  enum class Ending : uint8_t { kLost, kLeft, kTimedOut, kAbandoned, kReported };
  struct Try {
    Ending ending = Ending::kLost;
    std::string queue;
    uint32_t jobs = 0;
    Holder holder;
    std::vector<LeaseRef> leases;
    int looks = 0;
  };
  using TryPtr = std::shared_ptr<Try>;
  using Then = std::function<void(const ExecuteResult&)>;

  // Calls `then` if the command was certainly done.
  void Do(CommandBody body, Then then);
  // Makes the queue, fills it and reserves all its jobs.
  void Begin(const RetryPolicy& retry, const TryPtr& one, std::function<void()> then);
  void Reserve(const TryPtr& one, std::function<void()> then);
  void LetExpire(uint32_t jobs, Ending ending);
  void Abandon(const TryPtr& one);
  void LookLater(const TryPtr& one);
  void Judge(const Job& job, const TryPtr& one);
  // Only the first of a stream's jobs arrive, and its worker reports them after a while, twice. A
  // reserve of the old stream comes even later, as from a node that was frozen.
  void LoseHandOuts(uint32_t received);
  void Report(const TryPtr& one, uint32_t received, int times);
  void JudgeReport(const TryPtr& one, uint32_t received);
  // Jobs that fail together must not come back together.
  void FailTogether();

  Timeline* const timeline_;
  RaftChecker* const checker_;
  const EngineOfLeader engine_;
  uint64_t tries_ = 0;
  uint64_t streams_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_LOST_WORKERS_H_
