// Follows every job and step through the committed commands of all shards, and judges the promises
// of queue/model/workflow.h.
//
// Two things relax them. A parent that is kicked or buried while it waits may run early, and each
// call that it sends again may get one more child. After a forced recovery, children, cancels and
// results may be lost or repeated, and parents may run early.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/step_fold.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

class WorkflowJudge {
 public:
  // A job or an outbox entry. It stays known after its row has gone.
  struct Member {
    Job row = {};
    std::string queue = {};            // or lane
    const Routine* routine = nullptr;  // nullptr: a cancel
    JobId parent = {};
    std::vector<std::string> steps = {};  // encoded
    StepFold fold = {};
    ResultKind result_kind = ResultKind::kNone;
    std::string result = {};
    bool is_purged = false;
    bool is_gone = false;
    bool has_reported = false;   // its end has reached its parent
    bool may_run_early = false;  // until its next suspension

    bool is_queued() const { return !is_gone && !is_purged && !IsHidden(row); }
    // Only its record is left, or nothing.
    bool is_over() const { return is_gone || IsFinished(row); }
    std::string Name() const;
  };

  WorkflowJudge(const WorkflowPlan* plan, PatientClient* client) : plan_(plan), client_(client) {}

  // `machine` has just applied the command.
  void Judge(const AppliedCommand& command, const Machine& machine);
  void NoteForcedRecovery() { is_recovered_ = true; }

  bool is_recovered() const { return is_recovered_; }
  const std::map<JobId, Member>& members() const { return members_; }
  // True if one of its ancestors has left its queue.
  bool IsOrphan(const Member& member) const;
  // Rises with each command that changes a job which is not over.
  uint64_t changes() const { return changes_; }

 private:
  // All calls of one parent with one name.
  struct Call {
    uint32_t sent = 0;
    std::vector<JobId> children = {};
    bool is_cancel_sent = false;
    bool has_cancel_arrived = false;
  };

  void NoteAddressedJobs(const AppliedCommand& command);
  void JudgeComplete(const AppliedCommand& command, const CompleteCommand& complete);
  void JudgeStep(const AppliedCommand& command, const AppliedCommand::NewStep& added);
  void JudgeEnd(const StepView& end, Member* parent);
  void JudgeSuspension(const AppliedCommand& command, const CompleteCommand& suspension);
  void TakeChange(const AppliedCommand& command, const AppliedCommand::JobChange& change);
  void JudgeDeparture(const Member& member);
  void JudgeWait(Member* member) const;
  void JudgeChildren(const Call& call) const;
  // What the routine returns if it runs from top to bottom, and exactly those calls fail that
  // have failed for this job.
  uint64_t Evaluate(const Member& member) const;
  void Expect(bool holds, const char* rule, const Member& member) const;

  const WorkflowPlan* const plan_;
  PatientClient* const client_;
  std::map<JobId, Member> members_;
  std::map<std::string, Call> calls_;  // by ChildKey
  // What the latest job with a payload digest is: its routine and its parent.
  std::map<uint64_t, std::pair<const Routine*, JobId>> payloads_;
  uint64_t changes_ = 0;
  bool is_recovered_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_JUDGE_H_
