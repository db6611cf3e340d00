#include "base/log_limit.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(LogLimit, AFloodHasOneLineInAWhileThatCountsTheRest) {
  LogLimit limit;
  EXPECT_EQ(limit.Count(100), 1u);
  EXPECT_EQ(limit.Count(100), 0u);
  EXPECT_EQ(limit.Count(99 + LogLimit::kEveryMicros), 0u);
  EXPECT_EQ(limit.Count(100 + LogLimit::kEveryMicros), 3u);
  EXPECT_EQ(limit.Count(101 + LogLimit::kEveryMicros), 0u);
}

}  // namespace
}  // namespace holdfast
