// The part of an engine run that tries records, results, progress and waiters: its clients, its
// judges, and the checks after the faults.
//
// Thread-safety: thread-compatible. Ownership: what is given outlives its last call.

#ifndef HOLDFAST_TESTS_SIM_HISTORY_HISTORY_TRIAL_H_
#define HOLDFAST_TESTS_SIM_HISTORY_HISTORY_TRIAL_H_

#include <cstdint>

#include "base/types.h"
#include "replication/raft/types.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/history/history_answers.h"
#include "tests/sim/history/history_judge.h"
#include "tests/sim/history/history_workload.h"
#include "tests/sim/history/job_waiters.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/timeline.h"
#include "tests/sim/trace.h"

namespace holdfast::sim {

class HistoryTrial {
 public:
  // REQUIRES: the cluster has one shard.
  HistoryTrial(uint64_t seed, const PatientClient::Surroundings& around, EngineCluster* cluster,
               Trace* trace);

  // As a CommitWatcher.
  void OnCommitted(const raft::Entry& entry);
  // One random operation.
  void Operate() { workload_.Operate(); }
  // Begins the final checks. REQUIRES: the cluster has healed.
  void Finish();
  // nullptr once the final checks are done.
  const char* Unfinished() const { return missing_; }

 private:
  enum class Phase : uint8_t { kClients, kLimits, kExpiry, kWaiters, kRemoval, kFlush, kDone };

  void Look();
  // nullptr if the phase is over. Else the rule that it waits for.
  const char* Missing(bool are_waiters_due);
  void BeginNextPhase();
  // Returns the least index that a serving node has stored.
  LogIndex JudgeDisks();

  const PatientClient::Surroundings around_;
  EngineCluster* const cluster_;
  Trace* const trace_;
  LogReplay replay_{ShardId(), 1};
  PatientClient client_;
  HistoryJudge judge_;
  HistoryAnswers answers_;
  JobWaiters waiters_;
  HistoryWorkload workload_;
  Phase phase_ = Phase::kClients;
  SimTime phase_began_{0};
  LogIndex phase_index_;  // of the log then
  const char* missing_ = "the checks of records have not begun";
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_HISTORY_HISTORY_TRIAL_H_
