#include "tests/sim/workflows/step_fold.h"

#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

void StepFold::Add(const StepView& step) {
  ++rows_;
  const std::string name(step.name);
  open_.erase(name);
  if (step.kind == StepKind::kReset) {
    decided_.erase(name);
  } else if (step.kind != StepKind::kCall) {
    const bool has_failed = step.kind == StepKind::kEnd &&
                            (step.ending != Ending::kDone || step.result.kind == ResultKind::kLost);
    decided_.insert({name, {has_failed, LeadingNumber(step.result.value), step.child}});
  } else if (!decided_.contains(name)) {
    open_.insert(name);
  }
}

const StepFold::Decision* StepFold::Find(const std::string& name) const {
  const auto found = decided_.find(name);
  return found == decided_.end() ? nullptr : &found->second;
}

}  // namespace holdfast::sim
