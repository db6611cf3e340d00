// Runs a routine from the top, as the libraries replay a handler, until it needs the server.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_ROUTINE_REPLAY_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_ROUTINE_REPLAY_H_

#include <deque>
#include <string>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/workflows/step_fold.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

// One hand-out of a job.
struct RoutineRun {
  const Routine* routine = nullptr;  // in the job's body
  LeaseRef held = {};
  LogTime now = {};
  bool uses_waits = false;  // false: it suspends as 0.3.0's libraries do
  bool resends = false;     // its suspension sends the open children again
  bool has_strays = false;  // it must cancel them before a restart
  StepFold steps = {};
};

// Returns the next command, whose mode is kDelete if the routine has returned. The command points
// into `texts`.
CompleteCommand ReplayRoutine(const RoutineRun& run, const WorkflowPlan& plan,
                              std::deque<std::string>* texts);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_ROUTINE_REPLAY_H_
