#include "server/services/jobs/call_registry.h"

#include <array>
#include <cstddef>
#include <thread>

#include "base/monotonic_time.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

struct StopCountingCall final : LastingCall {
  void Drain(MonotonicTime) override { ++steps; }
  void EndNow() override { ++steps; }
  void Abort() override { ++steps; }
  int steps = 0;
};

TEST(CallRegistry, AStopReachesAndAwaitsTheCallsOfAllThreads) {
  CallRegistry registry;
  std::array<StopCountingCall, 3> calls;
  for (StopCountingCall& call : calls) {
    std::thread([&] { EXPECT_TRUE(registry.Enter(&call)); }).join();
  }
  registry.Drain(MonotonicTime::Now());
  registry.EndAll();
  registry.AbortAll();
  for (StopCountingCall& call : calls) {
    EXPECT_EQ(call.steps, 3);
    EXPECT_FALSE(registry.AwaitNone(MonotonicTime::Now()));
    registry.Leave(&call);
  }
  EXPECT_TRUE(registry.AwaitNone(MonotonicTime::Now()));
}

TEST(CallRegistry, AStopReachesOnlyTheCallsThatHaveNotLeft) {
  CallRegistry registry;
  std::array<StopCountingCall, 5> calls;
  for (StopCountingCall& call : calls) EXPECT_TRUE(registry.Enter(&call));
  for (const size_t place : {2, 0, 4}) registry.Leave(&calls[place]);
  StopCountingCall never_entered;
  registry.Leave(&never_entered);
  registry.EndAll();
  for (size_t i = 0; i < calls.size(); ++i) EXPECT_EQ(calls[i].steps, i % 2 == 1 ? 1 : 0);
  for (const size_t place : {1, 3}) registry.Leave(&calls[place]);
  EXPECT_TRUE(registry.AwaitNone(MonotonicTime::Now()));
}

TEST(CallRegistry, OnlyBriefCallsBeginBetweenTheDrainAndTheWait) {
  CallRegistry registry;
  StopCountingCall call;
  registry.Drain(MonotonicTime::Now());
  EXPECT_FALSE(registry.Enter(&call));
  EXPECT_TRUE(registry.EnterBriefly(&call));
  registry.Leave(&call);
  EXPECT_TRUE(registry.AwaitNone(MonotonicTime::Now()));
  EXPECT_FALSE(registry.EnterBriefly(&call));
}

}  // namespace
}  // namespace holdfast
