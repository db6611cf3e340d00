// Asks the daemon's `why` about jobs, and compares its causes with those of the WaitModel.
//
// A job *stands still* if nothing that its causes depend on changes during the call. Only then does
// an answer count.
//
// Thread-safety: thread-compatible. Ownership: it outlives the nodes, which hold its callbacks.

#ifndef HOLDFAST_TESTS_SIM_WHY_WHY_JUDGE_H_
#define HOLDFAST_TESTS_SIM_WHY_WHY_JUDGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/why/wait_model.h"

namespace holdfast::sim {

class WhyJudge {
 public:
  // The lanes and their targets are read from the node's own replicas, which may be behind.
  enum class Replicas : uint8_t { kAny, kCurrent };
  using WorkersFn = std::function<WorkerFacts(const std::string& queue, JobId job)>;
  // Gets the facts of a job that has stood still.
  using OnFacts = std::function<void(const WaitFacts&)>;

  WhyJudge(PatientClient::Surroundings around, WorkersFn workers)
      : around_(std::move(around)), workers_(std::move(workers)) {}

  // `machine` has just applied the command, and outlives all calls.
  void Apply(const AppliedCommand& command, const Machine& machine) {
    model_.Apply(command, machine);
  }

  // Asks about one job. `choice`: any number.
  void AskAboutOne(uint64_t choice);
  void AskAboutAll(Replicas replicas, const OnFacts& on_facts = nullptr);
  // Every question is answered, or has timed out.
  bool idle() const { return pending_ == 0; }

 private:
  struct Question {
    WaitModel::Entry job;
    uint64_t version = 0;
    LogTime asked = {};
    WorkerFacts workers = {};
    Replicas replicas = Replicas::kAny;
    OnFacts on_facts = nullptr;
  };

  void Ask(const WaitModel::Entry& job, Replicas replicas, const OnFacts& on_facts);
  void Judge(const Question& question, const WaitFacts& facts) const;

  const PatientClient::Surroundings around_;
  const WorkersFn workers_;
  WaitModel model_;
  size_t pending_ = 0;
};

// As an operator with every permission sees them.
std::vector<WaitCause> AllCausesOf(const WaitFacts& facts);
// The summary and the causes, in one line.
std::string DescribeCauses(const WaitFacts& facts);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WHY_WHY_JUDGE_H_
