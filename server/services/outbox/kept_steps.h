// Reads the steps that travel with outbox entries (queue/model/workflow.h). A child that is not
// done takes its own steps to its parent, and a repeated child gets them back from there. That
// requires the same queue and body, and a kick of the parent since the child's end.
//
// Bounds: kKeptStepBytesMax for a child, and kStepBytesWithKeptMax in memory for a parent.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.h"
#include "queue/model/workflow.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr size_t kKeptStepBytesMax = 2 << 20;

struct CarriedSteps {
  std::optional<std::string> kept = std::nullopt;  // as StepView::kept
  std::vector<StepRow> inherited = {};

  size_t bytes() const;
};

// False if no steps travel with this outbox entry.
bool MayCarrySteps(const Job& entry);

// Calls `done` on the loop with the first entries of `page`, and the steps of each. It leaves out
// the entries after those whose steps fill a transfer.
using CarriedStepsDone = std::function<void(JobListResult page, std::vector<CarriedSteps> steps)>;
void ReadCarriedSteps(Engine* engine, Executor* loop, JobListResult page, CarriedStepsDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_
