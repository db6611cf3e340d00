#include "tests/cluster/chaos/workflow_checkers.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/cluster/chaos/workflow_plan.h"

namespace holdfast::testing {

std::vector<Violation> CheckFlowSteps(const v1::Job& job, const std::vector<v1::Step>& rows) {
  std::vector<Violation> found;
  const auto broken = [&](const char* rule, const std::string& what) {
    found.push_back({rule, absl::StrCat("job ", job.id(), ": ", what)});
  };
  if (rows.size() != job.step_count()) {
    broken(kFlowStepOnceRule, absl::StrCat(rows.size(), " of ", job.step_count(), " rows exist"));
  }
  std::map<std::string, v1::StepKind> last_kinds;
  std::set<std::string> message_ids;
  const bool runs = job.state() == v1::JOB_STATE_RESERVED;
  for (const v1::Step& row : rows) {
    if (row.kind() == v1::STEP_KIND_MESSAGE) {
      if (!message_ids.insert(row.message_id()).second) broken(kFlowMailRule, row.message_id());
      continue;
    }
    if (row.kind() == v1::STEP_KIND_RESTART && &row != &rows.front()) {
      broken(kFlowRestartRule, rows.front().name() + " remains");
    }
    // Nothing else ends a wait that has a timer.
    if (runs && row.due_micros() > job.log_micros())
      broken(kFlowEarlyRule, row.name() + " is not due");
    v1::StepKind needed = v1::STEP_KIND_UNSPECIFIED;
    if (row.kind() == v1::STEP_KIND_END) needed = v1::STEP_KIND_CALL;
    if (row.kind() == v1::STEP_KIND_RESET) needed = v1::STEP_KIND_END;
    if (row.kind() == v1::STEP_KIND_FIRED) needed = v1::STEP_KIND_TIMER;
    v1::StepKind& last = last_kinds[row.name()];
    if (last != needed) {
      broken(kFlowStepOnceRule,
             absl::StrCat(row.ShortDebugString(), " follows ", v1::StepKind_Name(last)));
    }
    last = row.kind();
  }
  if (job.end().outcome() == v1::JOB_OUTCOME_CANCELLED) return found;
  uint32_t racing = 0;
  for (const auto& [name, kind] : last_kinds) {
    if (kind != v1::STEP_KIND_CALL) continue;
    if (runs && name.starts_with(kFlowWaitPrefix)) {
      ++racing;
    } else {
      broken(kFlowEarlyRule, name + " has not ended");
    }
  }
  if (job.open_children() != racing) broken(kFlowEarlyRule, "it miscounts its open children");
  return found;
}

std::vector<Violation> CheckFlowRoot(const v1::Job& root) {
  const std::optional<FlowTask> task = FlowTask::Parse(root.body());
  if (!task.has_value() || task->depth > 0) {
    return {{kFlowLeftoverRule, "this is no root: " + root.ShortDebugString()}};
  }
  if (task->is_doomed && root.end().outcome() == v1::JOB_OUTCOME_CANCELLED) return {};
  const std::optional<std::string> expected = EvaluateFlow(*task);
  const bool has_failed = PlanOfFlow(*task).has_cleanup
                              ? root.end().outcome() == v1::JOB_OUTCOME_FAILED
                              : root.buried_reason() == v1::BURIED_REASON_BY_WORKER;
  const bool matches = expected.has_value() ? root.end().outcome() == v1::JOB_OUTCOME_DONE &&
                                                  root.end().result().value() == *expected
                                            : has_failed;
  // Every root has a step, and its record keeps it.
  if (matches && root.step_count() > 0) return {};
  return {{kFlowResultRule, absl::StrCat("expected ", expected.value_or("a failure"), ", got ",
                                         root.ShortDebugString())}};
}

}  // namespace holdfast::testing
