#include "server/cluster/placement/placement_advice.h"

#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/placement/testing/model_cluster.h"

namespace holdfast {
namespace {

TEST(PlacementAdvice, EachFailureLowersTheSafety) {
  ModelCluster model("-----", 2);
  const std::vector<std::pair<ShardSafety, const char*>> steps = {
      {ShardSafety::kSafe, ""},
      {ShardSafety::kDegraded, ""},
      {ShardSafety::kEndangered, "shards 0 and 1 would lose their majority"},
      {ShardSafety::kUnreachable,
       "shards 0 and 1 have lost their majority, and may need this node to regain it. Start nodes "
       "1, 2 and 3. If that is impossible, recover the cluster (on a stopped node, begin with "
       "holdfast cluster recover --dry-run --data-dir DIR), which can lose or repeat jobs"}};
  uint64_t next = 1;
  for (const auto& [safety, obstacle] : steps) {
    model.Run(1);
    EXPECT_EQ(JudgeShards(model.now()), std::vector(2, safety));
    EXPECT_EQ(StopObstacle(model.now(), NodeId(5)), obstacle);
    EXPECT_EQ(StopObstacle(model.now(), NodeId(1)), "");
    model.Kill(NodeId(next++));
  }
}

// A single copy counted as safe, because all voters that were left were up to date.
TEST(PlacementAdvice, AShardWithTooFewVotersIsNeverSafe) {
  ModelCluster model("-----", 1);
  model.table.settings.replicas = 5;
  uint32_t missing = 0;
  for (const ShardSafety safety :
       {ShardSafety::kSafe, ShardSafety::kDegraded, ShardSafety::kDegraded,
        ShardSafety::kEndangered, ShardSafety::kEndangered}) {
    if (missing > 0) model.Remove(NodeId(missing));
    ASSERT_TRUE(model.Settle());
    EXPECT_EQ(JudgeShards(model.now()), std::vector{safety}) << missing;
    EXPECT_EQ(MissingReplicas(model.now()), std::vector{missing++});
    EXPECT_TRUE(AreAllVotersUpToDate(model.now()));
  }
}

TEST(PlacementAdvice, WithoutANumberOfReplicasEachVotingMemberIsWanted) {
  ModelCluster model("-", 1);
  model.Join('-', MemberState::kLearner);
  EXPECT_EQ(JudgeShards(model.now()), std::vector{ShardSafety::kSafe});
  model.Join('-');
  EXPECT_EQ(JudgeShards(model.now()), std::vector{ShardSafety::kEndangered});
}

TEST(PlacementAdvice, WarnsOfANodeThatGetsNoShardsWithoutBalance) {
  ModelCluster model("---", 4);
  model.table.settings = {.replicas = 3, .balances = false};
  ASSERT_TRUE(model.Settle());
  model.Join('-');
  model.Run(20);
  EXPECT_THAT(PlacementWarnings(model.now()),
              ::testing::ElementsAre(::testing::HasSubstr("node 4 has no shards")));
}

TEST(PlacementAdvice, NodesOfTheSameZoneMayStopTogether) {
  ModelCluster model("aabbcc", 8);
  model.table.settings.replicas = 3;
  ASSERT_TRUE(model.Settle());
  model.Kill(NodeId(1));
  model.Run(1);
  EXPECT_EQ(StopObstacle(model.now(), NodeId(2)), "");
  EXPECT_NE(StopObstacle(model.now(), NodeId(3)) + StopObstacle(model.now(), NodeId(4)), "");
}

TEST(PlacementAdvice, WarnsOnlyOfWeakLayouts) {
  using ::testing::HasSubstr;
  EXPECT_THAT(PlacementWarnings(ModelCluster("-----", 2).now()), ::testing::IsEmpty());
  EXPECT_THAT(PlacementWarnings(ModelCluster("aabbc", 2).now()), ::testing::IsEmpty());
  EXPECT_THAT(PlacementWarnings(ModelCluster("abcA", 2).now()),
              ::testing::ElementsAre(HasSubstr("zones a and A count as two")));
  ModelCluster model("aa-", 2);
  model.table.settings.replicas = 5;
  ASSERT_TRUE(model.Settle());
  EXPECT_THAT(
      PlacementWarnings(model.now()),
      ::testing::ElementsAre(HasSubstr("shards 0 and 1 would lose their majority with zone a"),
                             HasSubstr("node 3 has no zone"), HasSubstr("only 3 voters"),
                             HasSubstr("only 2 shards")));
}

}  // namespace
}  // namespace holdfast
