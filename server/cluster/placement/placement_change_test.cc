#include "server/cluster/placement/placement_change.h"

#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/placement/testing/model_cluster.h"

namespace holdfast {
namespace {

std::string RefusalOf(ModelCluster* model, const PlacementChange& change) {
  return model->Change(change).ToString();
}

PinChange PinTo(uint32_t shard, const std::vector<uint64_t>& nodes) {
  return {ShardId(shard), std::vector<NodeId>(nodes.begin(), nodes.end())};
}

TEST(PlacementChange, RefusalsSayWhatToDo) {
  using ::testing::ContainsRegex;
  ModelCluster model("----", 8);
  EXPECT_THAT(RefusalOf(&model, DrainChange{NodeId(1)}), ContainsRegex("^FAILED.*--replicas 3"));
  EXPECT_THAT(RefusalOf(&model, PinTo(1, {1, 2, 3})), ContainsRegex("^FAILED.*--replicas 3"));
  ASSERT_TRUE(model.Change(SettingsChange{.replicas = 3}).ok());
  ASSERT_TRUE(model.Settle());
  const NodeId learner = model.Join('-', MemberState::kLearner);
  model.SetFreeReserves(NodeId(2), 6.1);
  EXPECT_THAT(RefusalOf(&model, DrainChange{NodeId(1)}), ContainsRegex("no other node has room"));
  model.SetFreeReserves(NodeId(2), 6.2);
  ASSERT_EQ(RefusalOf(&model, DrainChange{NodeId(1)}), "OK");

  const std::vector<std::pair<PlacementChange, std::string>> cases = {
      {SettingsChange{.replicas = 4}, "^INVALID.*3, 5 or all"},
      {SettingsChange{.replicas = kAllReplicas}, "^FAILED.*drain 1 --undo"},
      {SettingsChange{.repair_after_micros = 0}, "^INVALID.*between 1s"},
      {DrainChange{NodeId(2)}, "^FAILED.*only 2 would be left"},
      {DrainChange{NodeId(9)}, "^FAILED.*node 9 is not a member"},
      {DrainChange{learner}, "^FAILED.*is a learner"},
      {PinTo(8, {2, 3, 4}), "^INVALID.*shards 0 to 7"},
      {PinTo(1, {2, 3}), "^INVALID.*needs 3 nodes"},
      {PinTo(1, {2, 3, 2}), "^INVALID.*node 2 is in the list twice"},
      {PinTo(1, {2, 3, 9}), "^FAILED.*node 9 is not a member"},
      {PinTo(1, {1, 2, 3}), "^FAILED.*node 1 is drained"},
  };
  for (const auto& [change, pattern] : cases) {
    EXPECT_THAT(RefusalOf(&model, change), ContainsRegex(pattern));
  }
  model.members.level = kFirstLevel;
  EXPECT_THAT(RefusalOf(&model, SettingsChange()), ContainsRegex("^FAILED.*cluster upgrade"));
}

TEST(PlacementChange, RepeatChangesNothing) {
  ModelCluster model("-----", 4);
  for (const PlacementChange& change : std::vector<PlacementChange>{
           SettingsChange{.replicas = 3, .balances = false}, PinTo(1, {3, 1, 2}),
           DrainChange{NodeId(1)}, DrainChange{NodeId(1), false}, PinTo(1, {})}) {
    const uint64_t version = model.table.version;
    ASSERT_EQ(RefusalOf(&model, change), "OK");
    ASSERT_EQ(RefusalOf(&model, change), "OK");
    EXPECT_EQ(model.table.version, version + 1);
    ASSERT_TRUE(model.Settle());
  }
}

}  // namespace
}  // namespace holdfast
