// Reads the steps that travel with outbox entries (queue/model/workflow.h). A child that is not
// done takes its own steps to its parent, and a repeated child gets them back from there.
//
// Bounds: kKeptStepBytesMax for a child, and kStepBytesWithKeptMax in memory for a parent.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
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

// The first steps of a repeated child. `resets`: its failed steps that are to run again. Empty if
// it starts over, as it does after a cleanup.
std::vector<StepRow> InheritSteps(std::string_view kept, const std::vector<std::string>& resets);

// Calls `done` on the loop with the first entries of `page`, and the steps of each. It leaves out
// the entries after those whose steps fill a transfer.
using CarriedStepsDone = std::function<void(JobListResult page, std::vector<CarriedSteps> steps)>;
void ReadCarriedSteps(Engine* engine, Executor* loop, JobListResult page, CarriedStepsDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_KEPT_STEPS_H_
