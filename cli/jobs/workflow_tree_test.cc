#include "cli/jobs/workflow_tree.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

v1::Step TreeTestRow(v1::StepKind kind, const std::string& name,
                     v1::JobOutcome outcome = v1::JOB_OUTCOME_UNSPECIFIED) {
  v1::Step row;
  row.set_kind(kind);
  row.set_name(name);
  row.set_outcome(outcome);
  return row;
}

TEST(FoldStepRows, FirstDecisionOfANameCounts) {
  const std::vector<WorkflowNode> steps =
      FoldStepRows({TreeTestRow(v1::STEP_KIND_CALL, "a"), TreeTestRow(v1::STEP_KIND_CALL, "b"),
                    TreeTestRow(static_cast<v1::StepKind>(99), "c"),
                    TreeTestRow(v1::STEP_KIND_END, "a", v1::JOB_OUTCOME_EXPIRED),
                    TreeTestRow(v1::STEP_KIND_END, "a", v1::JOB_OUTCOME_DONE)});
  ASSERT_EQ(steps.size(), 2u);
  EXPECT_EQ(steps[0].state, "expired");
  EXPECT_EQ(steps[1].state, "open");
}

TEST(FoldStepRows, ResetStepKeepsItsFailureUntilItRunsAgain) {
  std::vector<v1::Step> rows = {TreeTestRow(v1::STEP_KIND_CALL, "a"),
                                TreeTestRow(v1::STEP_KIND_END, "a", v1::JOB_OUTCOME_FAILED),
                                TreeTestRow(v1::STEP_KIND_RESET, "a")};
  EXPECT_EQ(FoldStepRows(rows).at(0).state, "failed");
  EXPECT_TRUE(FoldStepRows(rows).at(0).is_reset);
  rows.push_back(TreeTestRow(v1::STEP_KIND_CALL, "a"));
  EXPECT_EQ(FoldStepRows(rows).at(0).state, "open");
  EXPECT_FALSE(FoldStepRows(rows).at(0).is_reset);
}

TEST(FoldStepRows, RowsOfOneNameGiveTheseStates) {
  const struct {
    std::vector<v1::StepKind> kinds;
    const char* states;
  } cases[] = {
      {{v1::STEP_KIND_ATTEMPT, v1::STEP_KIND_ATTEMPT}, "retrying "},
      {{v1::STEP_KIND_ATTEMPT, v1::STEP_KIND_VALUE}, "done "},
      {{v1::STEP_KIND_ATTEMPT, v1::STEP_KIND_ERROR, v1::STEP_KIND_VALUE}, "failed "},
      {{v1::STEP_KIND_TIMER}, "waiting "},
      {{v1::STEP_KIND_TIMER, v1::STEP_KIND_FIRED, v1::STEP_KIND_CANCEL}, "done "},
      {{v1::STEP_KIND_TIMER, v1::STEP_KIND_CANCEL}, "cancelled "},
      {{v1::STEP_KIND_CALL, v1::STEP_KIND_CANCEL}, "open "},
      {{v1::STEP_KIND_CANCEL, v1::STEP_KIND_NOTE}, ""},
      {{v1::STEP_KIND_CALL, v1::STEP_KIND_MESSAGE, v1::STEP_KIND_MESSAGE}, "open arrived arrived "},
      {{v1::STEP_KIND_ON_ABORT, v1::STEP_KIND_ON_ABORT}, "replaced registered "},
  };
  for (const auto& one : cases) {
    std::vector<v1::Step> rows;
    rows.reserve(one.kinds.size());
    for (const v1::StepKind kind : one.kinds) rows.push_back(TreeTestRow(kind, "a"));
    std::string states;
    for (const WorkflowNode& step : FoldStepRows(rows)) states += step.state + " ";
    EXPECT_EQ(states, one.states);
  }
}

TEST(FoldStepRows, CutResultEndsWithAWholeCharacter) {
  v1::Step row = TreeTestRow(v1::STEP_KIND_VALUE, "a");
  row.mutable_result()->set_value("5 \xe2\x82");
  row.mutable_result()->set_omitted_bytes(1);
  const v1::WorkResult result = FoldStepRows({row}).at(0).result.value_or(v1::WorkResult());
  EXPECT_EQ(result.value(), "5 ");
  EXPECT_EQ(result.omitted_bytes(), 3u);
}

}  // namespace
}  // namespace holdfast
