#include "server/engine/failed_steps.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "queue/model/workflow.h"

namespace holdfast {

void FailedSteps::Add(const StepView& step) {
  ++rows_;
  if (step.kind >= StepKind::kNote) return;  // their names are not those of steps
  Named& named = names_[std::string(step.name)];
  const auto decide = [&](bool has_failed) {
    if (named.state != State::kUndecided) return;
    named.state = has_failed ? State::kFailed : State::kSucceeded;
    named.has_failed |= has_failed;
    if (step.kind == StepKind::kEnd) named.end_row = rows_;
  };
  if (step.kind == StepKind::kEnd) {
    named.is_open = false;
    return decide(step.ending != Ending::kDone || step.result.kind == ResultKind::kLost);
  }
  if (step.kind == StepKind::kReset) {
    named.state = State::kUndecided;
    named.is_cancelled = named.is_patch = false;
    return;
  }
  last_action_row_ = rows_;
  if (step.kind == StepKind::kChoice && step.name.starts_with("patched:")) named.is_patch = true;
  if (step.kind == StepKind::kCall) named.is_open = true;
  if (step.kind == StepKind::kCancel) named.is_cancelled = true;
  if (step.kind == StepKind::kValue || step.kind == StepKind::kError) {
    decide(step.kind == StepKind::kError);
  }
}

std::vector<std::string> FailedSteps::Names() const {
  std::vector<std::string> failed;
  for (const auto& [name, named] : names_) {
    if (named.state == State::kFailed) failed.push_back(name);
  }
  return failed;
}

void FailedSteps::AppendResets(std::string_view name, std::vector<std::string>* steps) const {
  steps->push_back(EncodeStep({.kind = StepKind::kReset, .name = name}));
  // The timer of a call's timeout would cancel the repeat at once.
  const std::string timer = std::string(name) + ":timeout";
  if (names_.contains(timer))
    steps->push_back(EncodeStep({.kind = StepKind::kReset, .name = timer}));
}

std::optional<std::vector<std::string>> FailedSteps::ResetsOf(std::string_view name) const {
  // The whole name, and then each part before a slash.
  for (size_t end = name.size(); end != 0 && end != std::string_view::npos;
       end = name.rfind('/', end - 1)) {
    const auto found = names_.find(name.substr(0, end));
    if (found == names_.end()) continue;
    const Named& named = found->second;
    const bool is_nested = end < name.size();
    if (named.is_patch && !is_nested)
      return {{EncodeStep({.kind = StepKind::kReset, .name = name})}};
    if (!named.has_failed && named.state == State::kSucceeded) break;
    if (!named.has_failed || (is_nested && named.end_row == 0)) continue;
    std::vector<std::string> steps;
    if (named.state == State::kFailed) AppendResets(found->first, &steps);
    if (is_nested) steps.push_back(EncodeStep({.kind = StepKind::kReset, .name = name}));
    return steps;
  }
  return std::nullopt;
}

std::vector<std::string> FailedSteps::StepsForRepeat() const {
  std::vector<std::string> steps;
  for (const auto& [name, named] : names_) {
    if (named.is_open) {
      steps.push_back(
          EncodeStep({.kind = StepKind::kEnd, .name = name, .ending = Ending::kCancelled}));
    }
    const bool is_unhandled = named.state == State::kFailed && named.end_row > last_action_row_;
    const bool is_unfinished = named.is_open && named.state == State::kUndecided;
    if ((is_unhandled || is_unfinished) && !named.is_cancelled) AppendResets(name, &steps);
  }
  return steps;
}

}  // namespace holdfast
