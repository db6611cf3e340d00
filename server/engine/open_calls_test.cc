#include "server/engine/open_calls.h"

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

std::string RowOfKind(StepKind kind, std::string_view name, std::string_view queue = {}) {
  return EncodeStepRow(
      {LogTime::FromMicros(7),
       EncodeStep({.kind = kind, .name = name, .queue = queue, .ending = Ending::kDone})});
}

std::string CallsText(const std::vector<OpenCalls::Call>& calls) {
  std::string text;
  for (const OpenCalls::Call& call : calls) text += call.name + ":" + call.queue + " ";
  return text;
}

TEST(OpenCalls, AnEndClosesOnlyTheCallOfItsName) {
  using enum StepKind;
  OpenCalls calls;
  ASSERT_TRUE(calls
                  .Add({RowOfKind(kCall, "z", "q"), RowOfKind(kCall, "a", "q"),
                        RowOfKind(kCall, "ab", "r")})
                  .ok());
  ASSERT_TRUE(
      calls.Add({RowOfKind(kValue, "z"), RowOfKind(kEnd, "a"), RowOfKind(kEnd, "stray")}).ok());
  EXPECT_EQ(calls.rows(), 6U);
  EXPECT_EQ(CallsText(calls.Open()), "z:q ab:r ");
  EXPECT_EQ(CallsText(calls.All()), "z:q ab:r a:q ");
  EXPECT_EQ(calls.Open().at(0).time, LogTime::FromMicros(7));
}

TEST(OpenCalls, ANameCanBeCalledAgainInAnotherQueue) {
  using enum StepKind;
  OpenCalls calls;
  ASSERT_TRUE(calls
                  .Add({RowOfKind(kCall, "a", "q"), RowOfKind(kEnd, "a"), RowOfKind(kReset, "a"),
                        RowOfKind(kCall, "a", "r")})
                  .ok());
  EXPECT_EQ(CallsText(calls.Open()), "a:r ");
  EXPECT_EQ(CallsText(calls.All()), "a:r a:q ");
  ASSERT_TRUE(calls.Add({RowOfKind(kEnd, "a")}).ok());
  EXPECT_EQ(CallsText(calls.Open()), "");
}

TEST(OpenCalls, MalformedRowIsDataLoss) { EXPECT_TRUE(absl::IsDataLoss(OpenCalls().Add({"x"}))); }

}  // namespace
}  // namespace holdfast
