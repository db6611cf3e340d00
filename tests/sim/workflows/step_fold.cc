#include "tests/sim/workflows/step_fold.h"

#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "tests/sim/workflows/workflow_plan.h"

namespace holdfast::sim {

void StepFold::Add(const StepView& step) {
  ++rows_;
  const std::string name(step.name);
  if (step.kind == StepKind::kReset) {
    open_.erase(name);
    decided_.erase(name);
  } else if (step.kind == StepKind::kCall) {
    if (!decided_.contains(name)) open_.insert(name);
  } else if (step.kind == StepKind::kTimer) {
    timers_[name] = step.time + step.delay;
  } else if (step.kind == StepKind::kCancel) {
    cancelled_.insert(name);
  } else if (step.kind == StepKind::kMessage) {
    unread_.push_back(LeadingNumber(step.result.value));
  } else if (step.kind == StepKind::kRestart) {
    has_restarted_ = true;
  } else if (step.kind == StepKind::kOnAbort) {
    has_cleanup_ = true;
  } else {
    Decide(name, step);
  }
}

void StepFold::Decide(const std::string& name, const StepView& step) {
  Decision decision = {.value = LeadingNumber(step.result.value), .child = step.child};
  if (step.kind == StepKind::kEnd) {
    open_.erase(name);
    decision.has_failed = step.ending != Ending::kDone || step.result.kind == ResultKind::kLost;
    if (step.child != JobId()) last_children_[name] = step.child;
  } else if (step.kind == StepKind::kChoice) {
    decision.winner = SecondWord(step.result.value);
    if (decision.winner == kMailName && !unread_.empty()) unread_.erase(unread_.begin());
  }
  decided_.emplace(name, decision);
}

LogTime StepFold::DueOf(const std::string& timer) const {
  const auto found = timers_.find(timer);
  return found == timers_.end() ? LogTime::Never() : found->second;
}

JobId StepFold::LastChildOf(const std::string& call) const {
  const auto found = last_children_.find(call);
  return found == last_children_.end() ? JobId() : found->second;
}

const StepFold::Decision* StepFold::Find(const std::string& name) const {
  const auto found = decided_.find(name);
  return found == decided_.end() ? nullptr : &found->second;
}

}  // namespace holdfast::sim
