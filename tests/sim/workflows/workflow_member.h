// A job or an outbox entry, as the judges of workflows know it from the committed commands.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_MEMBER_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_MEMBER_H_

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/step_fold.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

struct WorkflowMember {
  Job row = {};
  std::string queue = {};            // or lane
  const Routine* routine = nullptr;  // nullptr: a cancel
  JobId parent = {};
  std::vector<std::string> steps = {};  // encoded
  std::vector<std::string> steps_before_restart = {};
  StepFold fold = {};
  ResultKind result_kind = ResultKind::kNone;
  std::string result = {};
  uint32_t forced_wakes = 0;  // the suspensions that a kick has ended
  uint32_t cleanups = 0;      // that have reached their queue
  bool is_purged = false;
  bool is_gone = false;
  bool is_done = false;
  bool has_reported = false;        // its end has reached its parent
  bool has_resent = false;          // a call, which may then have two children
  bool may_run_early = false;       // until its next suspension that has seen all rows
  bool awaits_descendants = false;  // unless it is done
  bool is_below_cleanup = false;    // it then awaits them even if it is done

  bool is_queued() const { return !is_gone && !is_purged && !IsHidden(row); }
  // Only its record is left, or nothing.
  bool is_over() const { return is_gone || IsFinished(row); }
  // It has ended, and waits for the ends of its cancelled children.
  bool IsStopping() const;
  // The routine that its next run executes.
  const Routine& current() const { return fold.has_restarted() ? *routine->next : *routine; }
  std::string Name() const;
  // Fails the run unless `holds`.
  void Expect(bool holds, const char* rule, const PatientClient& client) const;
};

// A member stays known after its row has gone.
using WorkflowMembers = std::map<JobId, WorkflowMember>;

template <class Body>
const Body* AppliedBody(const AppliedCommand& command) {
  return std::get_if<Body>(&command.decoded.command.body);
}

// nullptr also if the command was rejected or is a repeat.
template <class Body>
const Body* EffectiveBody(const AppliedCommand& command) {
  const bool took_effect = !command.outcome.replayed && command.outcome.code == OutcomeCode::kOk;
  return took_effect ? AppliedBody<Body>(command) : nullptr;
}

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_MEMBER_H_
