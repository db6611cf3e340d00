// Workers that replay routines as the libraries replay handlers. Some die with their job, and some
// go on after its lease has expired. An *old* one does not declare that it knows waits.
//
//   reserve ─▶ list the steps ─▶ replay ─▶ a Complete: add a step, suspend, finish, fail or bury
//                                  ▲────────────────────────┘
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKERS_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKERS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/routine_replay.h"
#include "tests/sim/workflows/wake_judge.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

class WorkflowWorkers {
 public:
  WorkflowWorkers(const WorkflowPlan* plan, PatientClient* client, const WakeJudge* judge)
      : plan_(plan), client_(client), judge_(judge), random_(client->random()) {}

  void Start();
  // From now on, no worker dies or outlasts its lease.
  void Heal() { is_healed_ = true; }

 private:
  enum class Library : uint8_t { kOld, kNew };
  struct Task {
    RoutineRun run = {};
    CompleteCommand complete = {};
    RequestIdentity request = {};
  };

  void Poll(Library library);
  void Begin(const Grant& grant, std::string_view payload, Library library);
  void ListSteps(Task* task);
  // Runs the handler from the top, and sends what it asks for.
  void Replay(Task* task);
  void Complete(Task* task);
  void OnCompleted(Task* task, const ExecuteResult& result);

  const WorkflowPlan* const plan_;
  PatientClient* const client_;
  const WakeJudge* const judge_;
  Prng& random_;
  std::deque<Task> tasks_;
  std::deque<std::string> texts_;
  std::map<uint64_t, uint32_t> runs_;  // by routine: how often it has passed its last statement
  bool is_healed_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_WORKERS_H_
