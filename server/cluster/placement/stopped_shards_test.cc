#include "server/cluster/placement/stopped_shards.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/placement/placement_advice.h"
#include "server/cluster/placement/testing/model_cluster.h"

namespace holdfast {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

std::vector<NodeId> NodeIdsOf(const std::vector<uint64_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

// Shard N is pinned to the nodes `pins[N]`.
ModelCluster PinnedModel(const std::string& zones, const std::vector<std::vector<uint64_t>>& pins) {
  ModelCluster model(zones, static_cast<uint32_t>(pins.size()));
  model.table.settings.replicas = 3;
  EXPECT_TRUE(model.Settle());
  for (uint32_t shard = 0; shard < pins.size(); ++shard) {
    EXPECT_TRUE(
        model.Change(PinChange{.shard = ShardId(shard), .nodes = NodeIdsOf(pins[shard])}).ok());
  }
  EXPECT_TRUE(model.Settle());
  return model;
}

void KillForASecond(ModelCluster* model, const std::vector<uint64_t>& numbers) {
  for (const NodeId node : NodeIdsOf(numbers)) model->Kill(node);
  model->Run(1);
}

std::string WaitOfShard(const ModelCluster& model, uint32_t shard) {
  return ExplainWaits(model.now())[ShardId(shard)];
}

std::vector<StoppedShard> StoppedShardsIn(const ModelCluster& model) {
  return FindStoppedShards(PlacementDraft(model.now(), PlacementDraft::Mode::kPlan));
}

// The wait of such a shard used to count down to a repair that never came.
TEST(StoppedShards, GetTheNextStepInsteadOfARepair) {
  ModelCluster model = PinnedModel("-----", {{1, 3, 4}, {1, 2, 3}});
  KillForASecond(&model, {1, 2});
  const std::string steps =
      "Start at least 1 of nodes 1 and 2. If that is impossible, recover it from node 3 (on a "
      "stopped node, begin with holdfast cluster recover --dry-run --shard 1 --data-dir DIR), "
      "which can lose or repeat jobs";
  EXPECT_THAT(WaitOfShard(model, 0), HasSubstr("its replica is rebuilt elsewhere in 9m59s"));
  EXPECT_EQ(WaitOfShard(model, 1),
            "it has lost its majority, so it cannot move or be repaired. " + steps);
  EXPECT_EQ(PlacementWarnings(model.now()).at(0),
            "shard 1 has lost its majority, so its queues do not serve. The cluster cannot repair "
            "that by itself. " +
                steps);
  EXPECT_THAT(StopObstacle(model.now(), NodeId(3)), HasSubstr("shard 0 would lose its majority"));

  model.Run(700);
  EXPECT_THAT(WaitOfShard(model, 1), HasSubstr(steps));
  EXPECT_EQ(StopObstacle(model.now(), NodeId(3)),
            "shard 1 has lost its majority, and may need this node to regain it. " + steps);
  KillForASecond(&model, {3});
  EXPECT_THAT(WaitOfShard(model, 1),
              HasSubstr("Start at least 2 of nodes 1, 2 and 3. If that is impossible, recover it "
                        "from a backup"));
}

TEST(StoppedShards, WithoutShardZeroNoOtherShardIsPromisedARepair) {
  ModelCluster model = PinnedModel("-----", {{1, 2, 3}, {1, 3, 4}});
  KillForASecond(&model, {1, 2});
  EXPECT_THAT(WaitOfShard(model, 1), HasSubstr("until shard 0 has a majority again"));
  EXPECT_THAT(PlacementWarnings(model.now()).at(0), HasSubstr("no shard is moved or repaired"));
}

TEST(StoppedShards, ANodeWithAReplacedDiskIsNotWorthStarting) {
  ModelCluster model = PinnedModel("-----", {{3, 4, 5}, {1, 2, 3}});
  model.LoseDisk(NodeId(1));
  KillForASecond(&model, {2});
  EXPECT_THAT(WaitOfShard(model, 1), HasSubstr("Start node 2. If"));
  model.LoseDisk(NodeId(2));
  EXPECT_THAT(WaitOfShard(model, 1), HasSubstr("Too few of the disks are left"));
}

TEST(StoppedShards, ASickDiskOrAnElectionIsNoLostMajority) {
  ModelCluster model = PinnedModel("---", {{1, 2, 3}});
  KillForASecond(&model, {1});
  for (auto& [node, facts] : model.facts) {
    for (ReplicaFacts& replica : facts.replicas) replica.leading = false;
  }
  model.facts[NodeId(2)].ailments.has_sick_disk = true;
  EXPECT_THAT(StoppedShardsIn(model), IsEmpty());
}

TEST(StoppedShards, ALeaderThatReachesItsVotersOutweighsThisNodesView) {
  ModelCluster model = PinnedModel("---", {{1, 2, 3}});
  for (auto& [node, facts] : model.facts) facts.is_up = node == model.groups[0].leader;
  EXPECT_THAT(StoppedShardsIn(model), IsEmpty());
}

TEST(StoppedShards, TheTargetOfAnUnfinishedMoveIsNoPartOfTheMajority) {
  ModelCluster model = PinnedModel("-----", {{1, 4, 5}, {1, 2, 3}});
  model.groups[1].is_stalled = true;
  ASSERT_TRUE(model.Change(PinChange{.shard = ShardId(1), .nodes = NodeIdsOf({1, 2, 4})}).ok());
  model.Run(5);
  ASSERT_EQ(model.table.rows[1].incoming, NodeIdsOf({4}));
  KillForASecond(&model, {2, 3});
  ASSERT_EQ(StoppedShardsIn(model).size(), 1U);
  EXPECT_EQ(StoppedShardsIn(model)[0].awaited, NodeIdsOf({2, 3}));
}

TEST(StoppedShards, AClusterWithoutRowsIsRecoveredAsAWhole) {
  ModelCluster model("---", 2);
  KillForASecond(&model, {1, 2});
  EXPECT_THAT(
      PlacementWarnings(model.now()),
      Contains(HasSubstr("Start nodes 1 and 2. If that is impossible, recover the cluster")));
}

// Both the countdown and the advice to remove the zone's nodes promised a rebuild.
TEST(RepairPromises, NeedANodeThatCanTakeTheReplica) {
  for (const char* const zones : {"---", "abc"}) {
    ModelCluster model = PinnedModel(zones, {{1, 2, 3}});
    KillForASecond(&model, {1});
    EXPECT_EQ(WaitOfShard(model, 0),
              "node 1 is down: start it. Its replica cannot be rebuilt elsewhere, because no other "
              "node can take it. Add a node");
    EXPECT_THAT(PlacementWarnings(model.now()), Not(Contains(HasSubstr("cluster remove"))));
  }
  ModelCluster model = PinnedModel("----", {{1, 2, 3}});
  model.SetFreeReserves(NodeId(4), 2);
  KillForASecond(&model, {1});
  EXPECT_THAT(WaitOfShard(model, 0), HasSubstr("because node 4 would be left with less than"));
  KillForASecond(&model, {4});
  EXPECT_THAT(WaitOfShard(model, 0), HasSubstr("rebuilt elsewhere, because node 4 is down"));
}

}  // namespace
}  // namespace holdfast
