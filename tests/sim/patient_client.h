// Sends each request to one node after another until it is answered. Commands carry a request id,
// so they take effect exactly once, and a workload can keep an exact model of the state.
//
// Thread-safety: thread-compatible. Ownership: the surroundings outlive it.

#ifndef HOLDFAST_TESTS_SIM_PATIENT_CLIENT_H_
#define HOLDFAST_TESTS_SIM_PATIENT_CLIENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class PatientClient {
 public:
  struct Surroundings {
    const Setup* setup;
    Timeline* timeline;
    RaftChecker* checker;
    RunStats* stats;
    std::function<Engine*(Slot)> engine_at;  // nullptr: the node is down
  };
  using OnOutcome = std::function<void(const Outcome&)>;
  // Never expires during a run.
  static constexpr LogDuration kLongLease = LogDuration::Seconds(30 * 86'400);

  PatientClient(uint64_t seed, Surroundings around) : random_(seed), around_(std::move(around)) {}

  // The text that a command or job points to must live as long as the run.
  void Execute(const CommandBody& body, OnOutcome done);
  void Enqueue(const std::string& queue, const std::vector<JobSpec>& jobs, OnOutcome done);
  // The same for commands that have their request ids already.
  void Execute(const Command& command, OnOutcome done);
  void Enqueue(const std::string& queue, const EnqueueEncoder& command, OnOutcome done);
  // Any call to an engine that is harmless to repeat.
  void Call(std::function<void(Engine*, ExecuteDone)> call, OnOutcome done);
  // The same, but it tries once. The status is not OK if no answer came in time after `wait`.
  void TryCall(const std::function<void(Engine*, ExecuteDone)>& call, SimTime wait,
               std::function<void(const ExecuteResult&)> done);
  RequestIdentity NewRequest();
  template <class Asked>
  void Ask(const Asked& query, std::function<void(const typename Asked::Result&)> done) {
    AskAny(query, [done](QueryResult result) { done(std::move(result)); });
  }
  // Does not wait. The outcome is replayed and empty if the engine has given the jobs back.
  void Reserve(const std::string& queue, uint32_t max, OnOutcome done);
  // Tries once. The status is not OK if no answer came in time.
  void TryReserve(const std::string& queue, uint32_t max, SimTime wait,
                  std::function<void(const ExecuteResult&)> done, LogDuration lease = kLongLease);

  // Runs `next` after a random time up to `longest`.
  void Think(SimTime longest, std::function<void()> next);
  void Wait(SimTime span, std::function<void()> next) const {
    around_.timeline->After(span, std::move(next));
  }
  // Fails the run unless `holds`, and returns `holds`.
  bool Expect(bool holds, const char* rule, const std::string& otherwise) const;
  SimTime now() const { return around_.timeline->now(); }
  Prng& random() { return random_; }
  RunStats& stats() const { return *around_.stats; }

 private:
  template <class Result>
  using Done = std::function<void(const Result&)>;
  template <class Result>
  using Send = std::function<void(Engine*, Done<Result>)>;

  template <class Result>
  void Try(const Send<Result>& send, SimTime timeout, Done<Result> done);
  template <class Result>
  void Insist(Send<Result> send, Done<Result> done);
  void AskAny(const Query& query, Done<QueryResult> done);

  Prng random_;
  const Surroundings around_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PATIENT_CLIENT_H_
