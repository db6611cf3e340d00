#include "tests/cluster/chaos/workflow_checkers.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/cluster/chaos/workflow_plan.h"

namespace holdfast::testing {
namespace {

std::string FlowRulesOf(const std::vector<Violation>& found) {
  std::string rules;
  for (const Violation& one : found) rules += one.rule;
  return rules;
}

std::string BrokenByFlowRows(const std::vector<v1::StepKind>& kinds, v1::Job job = {}) {
  std::vector<v1::Step> rows;
  for (const v1::StepKind kind : kinds) rows.emplace_back().set_kind(kind);
  job.set_step_count(static_cast<uint32_t>(rows.size()));
  return FlowRulesOf(CheckFlowSteps(job, rows));
}

TEST(WorkflowCheckers, ACallHasOneStartAndOneEnd) {
  const v1::StepKind call = v1::STEP_KIND_CALL;
  const v1::StepKind end = v1::STEP_KIND_END;
  EXPECT_EQ(BrokenByFlowRows({call, end, v1::STEP_KIND_RESET}), "");
  EXPECT_EQ(BrokenByFlowRows({call, call, end}), kFlowStepOnceRule);
  EXPECT_EQ(BrokenByFlowRows({call, end, end}), kFlowStepOnceRule);
  EXPECT_EQ(BrokenByFlowRows({end}), kFlowStepOnceRule);
  EXPECT_EQ(BrokenByFlowRows({call}), kFlowEarlyRule);
  v1::Job cancelled;
  cancelled.mutable_end()->set_outcome(v1::JOB_OUTCOME_CANCELLED);
  EXPECT_EQ(BrokenByFlowRows({call}, cancelled), "");
}

TEST(WorkflowCheckers, ARestartIsTheFirstRow) {
  EXPECT_EQ(BrokenByFlowRows({v1::STEP_KIND_RESTART, v1::STEP_KIND_MESSAGE}), "");
  EXPECT_EQ(BrokenByFlowRows({v1::STEP_KIND_MESSAGE, v1::STEP_KIND_RESTART}), kFlowRestartRule);
}

TEST(WorkflowCheckers, AMessageIsStoredOnce) {
  EXPECT_EQ(BrokenByFlowRows({v1::STEP_KIND_MESSAGE}), "");
  EXPECT_EQ(BrokenByFlowRows({v1::STEP_KIND_MESSAGE, v1::STEP_KIND_MESSAGE}), kFlowMailRule);
}

TEST(WorkflowCheckers, AJobRunsBesideItsChildOnlyOnceItsTimerIsDue) {
  std::vector<v1::Step> rows(2);
  rows[0].set_kind(v1::STEP_KIND_TIMER);
  rows[0].set_due_micros(100);
  rows[1].set_kind(v1::STEP_KIND_CALL);
  rows[1].set_name(kFlowWaitPrefix);
  v1::Job job;
  job.set_state(v1::JOB_STATE_RESERVED);
  job.set_step_count(2);
  job.set_open_children(1);
  job.set_log_micros(99);
  EXPECT_EQ(FlowRulesOf(CheckFlowSteps(job, rows)), kFlowEarlyRule);
  job.set_log_micros(100);
  EXPECT_EQ(FlowRulesOf(CheckFlowSteps(job, rows)), "");
}

TEST(WorkflowCheckers, ARootEndsAsItsEvaluationDoes) {
  int failing = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    const FlowTask task = {.seed = seed, .has_waits = seed % 2 == 0};
    const bool fails = !EvaluateFlow(task).has_value();
    failing += fails ? 1 : 0;
    v1::Job root;
    root.set_body(task.Body());
    root.set_step_count(1);
    v1::Job buried = root;
    buried.set_buried_reason(v1::BURIED_REASON_BY_WORKER);
    const bool cleans = PlanOfFlow(task).has_cleanup;
    EXPECT_EQ(FlowRulesOf(CheckFlowRoot(buried)), fails && !cleans ? "" : kFlowResultRule);
    root.mutable_end()->set_outcome(v1::JOB_OUTCOME_FAILED);
    EXPECT_EQ(FlowRulesOf(CheckFlowRoot(root)), fails && cleans ? "" : kFlowResultRule);
    root.mutable_end()->set_outcome(v1::JOB_OUTCOME_DONE);
    EXPECT_EQ(FlowRulesOf(CheckFlowRoot(root)), kFlowResultRule);
    root.mutable_end()->mutable_result()->set_value(EvaluateFlow(task).value_or(""));
    EXPECT_EQ(FlowRulesOf(CheckFlowRoot(root)), fails ? kFlowResultRule : "");
    root.mutable_end()->set_outcome(v1::JOB_OUTCOME_CANCELLED);
    EXPECT_EQ(FlowRulesOf(CheckFlowRoot(root)), kFlowResultRule);
  }
  EXPECT_GT(failing, 0);
  EXPECT_LT(failing, 100);
}

}  // namespace
}  // namespace holdfast::testing
