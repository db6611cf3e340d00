#include "cli/jobs/workflow_timeline.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

v1::Step TimelineTestRow(v1::StepKind kind, const std::string& name, int second, int delay = 0) {
  v1::Step row;
  row.set_kind(kind);
  row.set_name(name);
  row.set_outcome(v1::JOB_OUTCOME_DONE);
  row.mutable_time()->set_seconds(second);
  row.mutable_delay()->set_seconds(delay);
  return row;
}

// The spans of a job that began at second 0, as seen at second 100.
std::string TimelineTestSpans(const std::vector<v1::Step>& rows) {
  WorkflowNode job = {.start = absl::UnixEpoch(), .steps = FoldStepRows(rows)};
  PlaceStepsInTime(&job);
  std::string text;
  for (const WorkflowNode& step : job.steps) {
    const auto span = TimelineSpanOf(step, absl::FromUnixSeconds(100));
    if (!span.has_value()) continue;
    absl::StrAppend(&text, TimelineSpanWord(span->kind), " ", absl::ToUnixSeconds(span->begin), "-",
                    absl::ToUnixSeconds(span->end), span->is_open ? "+" : "", "; ");
  }
  return text;
}

TEST(Timeline, StepGetsOnlyTheTimeSinceThePreviousEvent) {
  EXPECT_EQ(TimelineTestSpans({TimelineTestRow(v1::STEP_KIND_VALUE, "a", 3),
                               TimelineTestRow(v1::STEP_KIND_VALUE, "b", 3),
                               TimelineTestRow(v1::STEP_KIND_CALL, "c", 3),
                               TimelineTestRow(v1::STEP_KIND_END, "c", 20),
                               TimelineTestRow(v1::STEP_KIND_SLEEP, "d", 21, 9),
                               TimelineTestRow(v1::STEP_KIND_VALUE, "e", 32),
                               TimelineTestRow(v1::STEP_KIND_CALL, "f", 32),
                               TimelineTestRow(v1::STEP_KIND_MESSAGE, "g", 40)}),
            "since_previous 0-3; since_previous 3-3; job 3-20; timer 21-30; since_previous 30-32; "
            "job 32-100+; instant 40-40; ");
}

TEST(Timeline, WaitThatWasCutShortDoesNotShowItsWholeDelay) {
  EXPECT_EQ(TimelineTestSpans({TimelineTestRow(v1::STEP_KIND_SLEEP, "a", 1, 50),
                               TimelineTestRow(v1::STEP_KIND_TIMER, "b", 5, 10),
                               TimelineTestRow(v1::STEP_KIND_CANCEL, "b", 8),
                               TimelineTestRow(v1::STEP_KIND_VALUE, "c", 60)}),
            "timer 1-5; timer 5-8; since_previous 8-60; ");
}

TEST(Timeline, BarStaysWithinItsColumns) {
  const auto span = [](int begin, int end) {
    return TimelineSpan{.begin = absl::FromUnixSeconds(begin), .end = absl::FromUnixSeconds(end)};
  };
  EXPECT_EQ(TimelineBar(span(2, 5), span(0, 40)), "  |||");
  EXPECT_EQ(TimelineBar(span(-5, 50), span(0, 40)), std::string(40, '|'));
  EXPECT_EQ(TimelineBar(span(40, 40), span(0, 40)), std::string(39, ' ') + "|");
  EXPECT_EQ(TimelineBar(span(0, 0), span(0, 0)), "|");
}

}  // namespace
}  // namespace holdfast
