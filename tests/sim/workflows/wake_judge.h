// Judges when a workflow runs, and on which worker. It derives each wait from the worker's command
// and the rows, and never from the job's own counts.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WAKE_JUDGE_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WAKE_JUDGE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/timeline.h"
#include "tests/sim/workflows/workflow_member.h"

namespace holdfast::sim {

class WakeJudge {
 public:
  WakeJudge(WorkflowMembers* members, const PatientClient* client)
      : members_(*members), client_(*client) {}

  // Call these before and after the members take the command's changes.
  void Before(const AppliedCommand& command);
  void After(const AppliedCommand& command, const Machine& machine);
  // Then call this for each job in the shard's queues.
  void JudgeJob(const WorkflowMember& member, LogTime now, const Machine& machine);
  // A new worker in a healthy cluster has got nothing since `since`.
  void JudgeIdleWorker(SimTime since) const;

 private:
  // The first of these ends it.
  struct Wait {
    size_t rows = SIZE_MAX;  // the job has this many
    LogTime due = LogTime::Never();
    bool ends_with_children = false;
    bool is_sleep = false;
  };

  void BeginWait(const CompleteCommand& suspension, LogTime now);
  void JudgeOldReserve(const ReserveCommand& reserve, const AppliedCommand& command,
                       const Machine& machine) const;

  WorkflowMembers& members_;
  const PatientClient& client_;
  std::map<JobId, Wait> waits_;
  std::set<JobId> marked_;                    // an old worker would replay these wrongly
  std::map<JobId, SimTime> available_since_;  // set aside, and under no limit
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WAKE_JUDGE_H_
