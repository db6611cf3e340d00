#include "tests/cluster/chaos/workflow_plan.h"

#include <array>
#include <functional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/prng.h"

namespace holdfast::testing {
namespace {

constexpr uint32_t kFlowLeafDepth = 3;

FlowStep RandomFlowStep(const FlowTask& task, std::string name, Prng* random) {
  using Kind = FlowStep::Kind;
  // Leaves use only the first three.
  constexpr std::array kKinds = {Kind::kValue,    Kind::kValue,    Kind::kSleep,  Kind::kCall,
                                 Kind::kCall,     Kind::kCall,     Kind::kMap,    Kind::kMap,
                                 Kind::kApproval, Kind::kApproval, Kind::kTimeout};
  constexpr std::array kWaits = {Kind::kWindow, Kind::kDeadline, Kind::kMail};
  Kind kind = kKinds.at(random->Below(task.depth < kFlowLeafDepth ? kKinds.size() : 3));
  if (task.has_waits && task.depth < kFlowLeafDepth && random->Chance(1, 2)) {
    kind = kWaits.at(random->Below(kWaits.size()));
    name.insert(0, kind == Kind::kMail ? kFlowMailPrefix : kFlowWaitPrefix);
  }
  FlowStep step = {.kind = kind, .name = std::move(name)};
  if (kind == Kind::kValue || kind == Kind::kSleep) return step;
  step.catches = kind == Kind::kTimeout || kind >= Kind::kDeadline || random->Chance(1, 2);
  const bool is_map = kind == Kind::kMap || kind == Kind::kWindow;
  const uint64_t children = is_map ? random->Between(1, 4) : 1;
  for (uint64_t i = 0; i < children; ++i) {
    step.children.push_back({is_map ? absl::StrCat(step.name, "[", i, "]") : step.name,
                             {random->Next(), task.depth + 1, task.is_doomed, task.has_waits}});
  }
  return step;
}

}  // namespace

std::string FlowTask::Body() const {
  return absl::StrCat(seed, " ", depth, " ", is_doomed ? "true" : "false", " ",
                      has_waits ? "true" : "false");
}

std::optional<FlowTask> FlowTask::Parse(const std::string& body) {
  const std::vector<std::string> words = absl::StrSplit(body, ' ');
  FlowTask task;
  if (words.size() == 4 && absl::SimpleAtoi(words[0], &task.seed) &&
      absl::SimpleAtoi(words[1], &task.depth) && absl::SimpleAtob(words[2], &task.is_doomed) &&
      absl::SimpleAtob(words[3], &task.has_waits)) {
    return task;
  }
  return std::nullopt;
}

FlowPlan PlanOfFlow(const FlowTask& task) {
  Prng random(task.seed);
  FlowPlan plan;
  const uint64_t steps = task.depth == 0 ? random.Between(1, 4) : random.Below(3);
  for (uint64_t i = 0; i < steps; ++i) {
    plan.steps.push_back(RandomFlowStep(task, absl::StrCat("step-", i), &random));
  }
  plan.fails = task.depth > 0 && random.Chance(1, 8);
  plan.restarts = task.has_waits && random.Chance(1, 4);
  plan.has_cleanup = task.has_waits && task.depth == 0 && random.Chance(2, 3);
  return plan;
}

std::string FlowStepValue(const FlowTask& task, const std::string& step) {
  return absl::StrCat(step, " of ", task.seed);
}

std::string FlowApproval(const FlowTask& approval) { return absl::StrCat("yes ", approval.seed); }

std::string FlowDigest(const std::vector<std::string>& transcript) {
  return absl::StrCat(absl::Hex(std::hash<std::string>()(absl::StrJoin(transcript, ","))));
}

std::optional<std::string> EvaluateFlow(const FlowTask& task) {
  using Kind = FlowStep::Kind;
  const FlowPlan plan = PlanOfFlow(task);
  std::vector<std::string> transcript = {task.Body()};
  for (const FlowStep& step : plan.steps) {
    if (step.kind == Kind::kValue) transcript.push_back(FlowStepValue(task, step.name));
    for (size_t i = 0; step.kind == Kind::kMail && i < kFlowMails; ++i) {
      transcript.push_back(absl::StrCat(i));
    }
    for (const FlowStep::Child& child : step.children) {
      if (step.kind == Kind::kTimeout) {
        transcript.emplace_back(kFlowChildExpired);
      } else if (step.kind >= Kind::kDeadline) {
        transcript.emplace_back(kFlowChildCancelled);
      } else if (step.kind == Kind::kApproval) {
        transcript.push_back(FlowApproval(child.task));
      } else {
        const std::optional<std::string> result = EvaluateFlow(child.task);
        if (!result.has_value() && !step.catches) return std::nullopt;
        transcript.push_back(result.value_or(kFlowChildFailed));
      }
    }
  }
  if (plan.fails) return std::nullopt;
  return FlowDigest(transcript);
}

}  // namespace holdfast::testing
