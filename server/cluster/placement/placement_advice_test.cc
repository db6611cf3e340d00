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
       "shards 0 and 1 have no leader, and may need this node to elect one"}};
  uint64_t next = 1;
  for (const auto& [safety, obstacle] : steps) {
    model.Run(1);
    EXPECT_EQ(JudgeShards(model.now()), std::vector(2, safety));
    EXPECT_EQ(StopObstacle(model.now(), NodeId(5)), obstacle);
    EXPECT_EQ(StopObstacle(model.now(), NodeId(1)), "");
    model.Kill(NodeId(next++));
  }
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
