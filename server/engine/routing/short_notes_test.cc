#include "server/engine/routing/short_notes.h"

#include <cstddef>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(ShortNotes, OnlyAChildKeepsAResultOfUpTo4KiB) {
  for (const size_t size : {64, 65, 4096, 4097}) {
    SCOPED_TRACE(size);
    const std::string value(size, 'x');
    const ResultView sent = {ResultKind::kText, value};
    const ResultView kept =
        size > 4096 ? kResultLostToFullDisk : ResultView{ResultKind::kText, value, size > 64};
    const DeleteJobCommand by_id = {.jobs = {}, .result = sent};
    EXPECT_EQ(HasLongNote(by_id), size > 64);
    // The router sends the shortened command through the same test.
    EXPECT_FALSE(HasLongNote(WithoutLongNotes(by_id)));
    EXPECT_TRUE(WithoutLongNotes(by_id).result == kept);
    EXPECT_TRUE(WithoutLongNotes(DeleteCommand{{}, {sent}}).results.at(0) == kept);
    EXPECT_TRUE(WithoutLongNotes(CompleteCommand{.result = sent}).result == kept);
    EXPECT_TRUE(WithoutLongNotes(SettlePushCommand{.result = sent}).result == kept);
  }
}

TEST(ShortNotes, LongValuesWaitAndOtherStepsDoNot) {
  const std::string step(4096 + 200, static_cast<char>(StepKind::kValue));
  CompleteCommand complete = {.mode = CompleteMode::kContinue, .steps = {step}};
  EXPECT_FALSE(AddsLongSteps(complete));
  complete.steps.push_back(step);
  EXPECT_TRUE(AddsLongSteps(complete));
  complete.mode = CompleteMode::kBury;
  EXPECT_TRUE(AddsLongSteps(complete));
  const std::string reset(200, static_cast<char>(StepKind::kReset));
  complete.steps.assign(1000, reset);
  EXPECT_FALSE(AddsLongSteps(complete));
}

}  // namespace
}  // namespace holdfast
