// The engine's own returns of undelivered jobs outlast a leader, and a stop can wait for them.

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/engine/routing/testing/scripted_log.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

TEST(ReturnOfCancelledReserve, StaysInFlightUntilALeaderCommitsIt) {
  TestNode node({.commits = ScriptedLog::Commits::kByHand});
  node.Start();
  node.Enqueue("mail", "x");
  node.events().RunUntilIdle();
  node.Commit();
  ReserveId id;
  const auto reserve = node.Reserve("mail", absl::Seconds(5), &id);
  node.events().RunUntilIdle();
  node.router().CancelReserve(id);
  node.events().RunUntilIdle();

  const absl::Status handing_over = absl::UnavailableError("the leadership is being handed over");
  node.OnLoop([&] { node.log().RefuseProposals(handing_over); });
  node.Commit();
  EXPECT_EQ(node.Await(reserve).outcome.code, OutcomeCode::kNothingReady);
  node.OnLoop([&] { node.log().StopLeading(handing_over); });
  node.events().RunFor(500'000);
  EXPECT_TRUE(node.leader_client().is_returning());

  node.OnLoop([&] {
    node.log().RefuseProposals(absl::OkStatus());
    node.log().SetCommits(ScriptedLog::Commits::kAtOnce);
    node.log().Lead();
  });
  node.events().RunFor(500'000);
  EXPECT_FALSE(node.leader_client().is_returning());
  const auto& counts = node.shard().machine().FindQueue("mail")->counts;
  EXPECT_EQ(counts[static_cast<int>(JobState::kReady)], 1U);
}

}  // namespace
}  // namespace holdfast
