// Follows every job and step through the committed commands of all shards, and judges the promises
// of queue/model/workflow.h. WakeJudge and MailJudge judge its waits and messages.
//
// Two things relax them. A parent that is kicked or buried while it waits may run early, and each
// call that it sends again may get one more child. After a forced recovery, children, cancels and
// results may be lost or repeated.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/open_leases.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/mail_judge.h"
#include "tests/sim/workflows/wake_judge.h"
#include "tests/sim/workflows/workflow_member.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

class WorkflowJudge {
 public:
  using Member = WorkflowMember;

  WorkflowJudge(const WorkflowPlan* plan, PatientClient* client)
      : plan_(plan), client_(client), wakes_(&members_, client), mail_(&members_, client) {}

  // `machine` has just applied the command.
  void Judge(const AppliedCommand& command, const Machine& machine);
  // REQUIRES: all workflows have ended.
  void JudgeCleanups() const;
  void NoteForcedRecovery() { is_recovered_ = true; }

  bool is_recovered() const { return is_recovered_; }
  const WakeJudge& wakes() const { return wakes_; }
  const WorkflowMembers& members() const { return members_; }
  // True if one of its ancestors has left its queue.
  bool IsOrphan(const Member& member) const;
  // True if it may wait for an end that a recovery has lost. That takes a day, which no run lasts.
  bool IsStranded(const Member& member) const { return is_recovered_ && member.IsStopping(); }
  // Rises with each command that changes a job which is not over.
  uint64_t changes() const { return changes_; }

 private:
  // All calls of one parent with one name.
  struct Call {
    uint32_t sent = 0;
    std::vector<JobId> children = {};
    // The outbox entries of the cancels since it was last sent. True: the parent awaits
    // descendants.
    std::map<JobId, bool> cancels = {};
    bool is_below_cleanup = true;  // each time that it was sent
    bool has_cancel_arrived = false;
  };
  struct Origin {
    const Routine* routine = nullptr;
    JobId parent = {};
    JobId aborted = {};  // of a cleanup
  };

  void NoteAddressedJobs(const AppliedCommand& command);
  void NoteCancel(const AddressedJob& cancel, const ItemOutcome& item);
  void NoteArrivedCancel(const Arrival& arrival);
  void JudgeComplete(const AppliedCommand& command, const CompleteCommand& complete);
  void NoteCalls(const AppliedCommand& command, const CompleteCommand& complete);
  void AddMember(const AppliedCommand& command, const Job& row);
  void JudgeInheritance(const Member& child) const;
  void JudgeStep(const AppliedCommand& command, const AppliedCommand::NewStep& added);
  void JudgeEnd(const StepView& end, Member* parent);
  void TakeChange(const AppliedCommand& command, const AppliedCommand::JobChange& change,
                  const Machine& machine);
  void JudgeDeparture(const Member& member);
  void JudgeQueuedJob(Member* member);
  void JudgeChildren(const Call& call) const;
  // What the routine returns if it runs from top to bottom, and exactly those calls fail that
  // have failed for this job.
  uint64_t Evaluate(const Member& member) const;
  void Expect(bool holds, const char* rule, const Member& member) const;

  const WorkflowPlan* const plan_;
  PatientClient* const client_;
  WorkflowMembers members_;
  OpenLeases leases_;
  WakeJudge wakes_;
  MailJudge mail_;
  std::map<std::string, Call> calls_;    // by ChildKey
  std::map<uint64_t, Origin> payloads_;  // of the latest job with a payload digest
  uint64_t changes_ = 0;
  bool is_recovered_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_
