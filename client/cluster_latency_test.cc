#include "client/cluster_latency.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(ClusterLatency, LimitDoublesWithEachTimeoutAndFallsBackAfterFastResponses) {
  ClusterLatency latency;
  const absl::Duration usual = absl::Seconds(5);
  for (const int seconds : {5, 10, 20, 30, 30}) {
    EXPECT_EQ(latency.Limit(usual), absl::Seconds(seconds));
    latency.Observe(latency.Limit(usual));
  }
  latency.Observe(absl::Milliseconds(1));
  EXPECT_GT(latency.Limit(usual), absl::Seconds(20));
  for (int i = 0; i < 6; ++i) latency.Observe(absl::Milliseconds(1));
  EXPECT_EQ(latency.Limit(usual), usual);
}

}  // namespace
}  // namespace holdfast
