// Callers that wait for jobs at any node. Each asks once, and most would wait longer than the run.
// So a waiter that its node loses is never answered.
//
// Thread-safety: thread-compatible. Ownership: the parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_HISTORY_JOB_WAITERS_H_
#define HOLDFAST_TESTS_SIM_HISTORY_JOB_WAITERS_H_

#include <cstdint>
#include <map>
#include <optional>

#include "absl/status/status.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/history/history_answers.h"
#include "tests/sim/history/history_judge.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class JobWaiters {
 public:
  struct Parts {
    uint32_t nodes;
    EngineCluster* cluster;
    Timeline* timeline;
    PatientClient* client;
    const HistoryJudge* judge;
    HistoryAnswers* answers;
  };

  explicit JobWaiters(const Parts& parts) : parts_(parts) {}

  // Waits for the job's end, and perhaps for its progress too.
  void Begin(JobId job);
  // True if a waiter at a serving node is owed an answer. Fails the run if that lasts for a second.
  // REQUIRES: the cluster has healed.
  bool AreAnyDue();

 private:
  struct Waiter {
    JobWait wait = {};
    EngineNode* node = nullptr;
    uint64_t incarnation = 0;
    SimTime began{0};
    HistoryAnswers::Asked asked = {};
    uint64_t snapshots = 0;     // that any node had installed when it began
    Term term = {};             // of its node then
    bool is_confirmed = false;  // its node has found the job
    bool is_cancelled = false;
    std::optional<SimTime> due_since = std::nullopt;

    // False if its node has crashed, which breaks the connection.
    bool is_connected() const { return node->up() && node->incarnation() == incarnation; }
  };

  void Begin(JobId job, std::optional<uint64_t> known_progress);
  void Confirm(uint64_t number);
  void CancelLater(uint64_t number, WaitId id);
  void OnAnswer(uint64_t number, const JobResult& result);
  void JudgeFailure(const Waiter& waiter, const absl::Status& status);
  // True if its wait has passed, give or take the drift of clocks.
  bool MayBeLate(const Waiter& waiter) const;

  const Parts parts_;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t begun_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_HISTORY_JOB_WAITERS_H_
