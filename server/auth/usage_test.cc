#include "server/auth/usage.h"

#include <gtest/gtest.h>

namespace holdfast::auth {
namespace {

const MonotonicTime kStart = MonotonicTime() + absl::Hours(1);

TEST(Usage, RateAllowsOneSecondsBurstAndSaysWhenToRetry) {
  const Limits limits = {.calls_per_second = 10};
  Usage usage;
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(usage.TakeCall(limits, 0, kStart));
  EXPECT_EQ(usage.TakeCall(limits, 0, kStart).value().retry_after, absl::Milliseconds(100));
  EXPECT_TRUE(usage.TakeCall(limits, 0, kStart + absl::Milliseconds(99)));
  EXPECT_FALSE(usage.TakeCall(limits, 0, kStart + absl::Milliseconds(100)));
}

TEST(Usage, LargeRequestPassesAndDelaysTheNext) {
  const Limits limits = {.bytes_per_second = 100};
  Usage usage;
  EXPECT_FALSE(usage.TakeCall(limits, 1000, kStart));
  EXPECT_EQ(usage.TakeCall(limits, 1, kStart).value().retry_after, absl::Seconds(9));
  EXPECT_FALSE(usage.TakeCall(limits, 1, kStart + absl::Seconds(9)));
}

TEST(Usage, SurveyKeepsTheJobsThatItMayHaveMissed) {
  const Limits limits = {.stored_jobs = 2};
  const StoredAmount one = {.jobs = 1};
  Usage usage;
  EXPECT_FALSE(usage.BeginEnqueue(limits, one));
  usage.BeginSurvey();
  EXPECT_FALSE(usage.BeginEnqueue(limits, one));
  usage.EndEnqueue({.jobs = 2});
  usage.EndSurvey({});
  EXPECT_TRUE(usage.BeginEnqueue(limits, one));
  usage.BeginSurvey();
  usage.EndSurvey(one);
  EXPECT_FALSE(usage.BeginEnqueue(limits, one));
  EXPECT_TRUE(usage.BeginEnqueue(limits, one));
}

}  // namespace

}  // namespace holdfast::auth
