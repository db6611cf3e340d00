#include "server/services/placement/placement_view.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/feature_level.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

constexpr uint32_t kShards = 8;
constexpr uint64_t kShardBytes = 1000;

// Four nodes that follow a table with three replicas, and have nothing left to do.
class PlacementViewTest : public testing::Test {
 protected:
  PlacementViewTest() {
    members_.level = kLevelOfPlacement;
    for (uint64_t number = 1; number <= 4; ++number) {
      const NodeId node(number);
      members_.members[node] = {.node = node, .disk = DiskId(number), .address = ""};
      table_.nodes[node] = {};
      facts_[node] = {.is_up = true,
                      .for_micros = kSteadyAfterMicros,
                      .was_heard = true,
                      .placement_version = 1,
                      .replicas_version = 1};
    }
    table_ = FirstPlacement({.replicas = 3}, table_.nodes, kShards);
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      const PlacementRow& row = table_.rows[shard];
      for (const NodeId node : row.voters) {
        facts_[node].replicas.push_back({.shard = ShardId(shard),
                                         .leading = node == row.leader,
                                         .term = Term(2),
                                         .applied_term = Term(2),
                                         .applied = LogIndex(9),
                                         .voters = row.voters,
                                         .caught_up = row.voters,
                                         .bytes = kShardBytes});
      }
    }
  }

  PlacementCase Now() const { return {table_, members_, facts_, kShards}; }
  plv1::PlacementView View() const {
    plv1::PlacementView view;
    FillPlacementView(Now(), &view);
    return view;
  }

  PlacementTable table_;
  MembersView members_;
  ClusterFacts facts_;
};

TEST_F(PlacementViewTest, IsNotSettledUntilEveryNodeFollowsTheTable) {
  ASSERT_TRUE(View().settled());
  facts_[NodeId(2)].placement_version = 0;
  EXPECT_FALSE(View().settled());
}

TEST_F(PlacementViewTest, IsNotSettledWhileANodeHasAReplicaToDrop) {
  uint32_t shard = 0;
  while (table_.rows[shard].HasVoter(NodeId(2))) ++shard;
  std::vector<ReplicaFacts>& replicas = facts_[NodeId(2)].replicas;
  replicas.insert(replicas.begin() + shard, {.shard = ShardId(shard)});
  EXPECT_FALSE(View().settled());
}

TEST_F(PlacementViewTest, IsNotSettledBeforeThePlannerHasHeardANewMember) {
  members_.members[NodeId(5)] = {.node = NodeId(5), .disk = DiskId(5), .address = ""};
  facts_[NodeId(5)] = {};
  EXPECT_FALSE(View().settled());
}

TEST_F(PlacementViewTest, WithoutATableIsNotSettledUntilANewMemberVotes) {
  table_ = {};
  const auto is_settled_with = [this](const std::vector<NodeId>& voters) {
    for (auto& [node, facts] : facts_) {
      facts.replicas.clear();
      for (uint32_t shard = 0; shard < kShards; ++shard) {
        facts.replicas.push_back({.shard = ShardId(shard),
                                  .leading = node == NodeId(1),
                                  .term = Term(2),
                                  .applied_term = Term(2),
                                  .voters = voters,
                                  .caught_up = voters});
      }
    }
    return View().settled();
  };
  EXPECT_FALSE(is_settled_with({NodeId(1), NodeId(2), NodeId(3)}));
  EXPECT_TRUE(is_settled_with({NodeId(1), NodeId(2), NodeId(3), NodeId(4)}));
}

TEST_F(PlacementViewTest, TheLastReportOfANodeThatIsDownNamesNoLeader) {
  const NodeId leader = table_.rows[1].leader;
  facts_[leader].is_up = false;
  const plv1::PlacementView view = View();
  EXPECT_EQ(view.shards(1).leader(), 0U);
  EXPECT_EQ(view.shards(1).safety(), plv1::SAFETY_UNREACHABLE);
  EXPECT_EQ(view.nodes(static_cast<int>(leader.value()) - 1).copies(), 0U);
}

TEST_F(PlacementViewTest, ARepeatedDrainListsTheMovesInProgressToo) {
  const DrainChange drain = {.node = NodeId(4)};
  table_.nodes[drain.node].drains = true;
  plv1::PlacementOutcome first;
  FillPlacementOutcome(Now(), drain, &first);
  table_ = PlanPlacement(Now());
  plv1::PlacementOutcome again;
  FillPlacementOutcome(Now(), drain, &again);
  ASSERT_LT(again.placement().nodes(3).replicas(), first.placement().nodes(3).replicas());
  EXPECT_EQ(static_cast<size_t>(first.moves_size()), facts_[drain.node].replicas.size());
  EXPECT_EQ(again.moves_size(), first.moves_size());
  EXPECT_GT(first.bytes(), kShardBytes);
  EXPECT_EQ(again.bytes(), first.bytes());
}

// Scripts wait for `settled` between the steps that grow or shrink a cluster.
TEST_F(PlacementViewTest, WithTooFewNodesIsSettledButNotSafe) {
  table_ = FirstPlacement({.replicas = 5}, table_.nodes, kShards);
  for (auto& [node, facts] : facts_) {
    facts.replicas.clear();
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      const PlacementRow& row = table_.rows[shard];
      facts.replicas.push_back({.shard = ShardId(shard),
                                .leading = node == row.leader,
                                .voters = row.voters,
                                .caught_up = row.voters});
    }
  }
  const plv1::PlacementView view = View();
  EXPECT_TRUE(view.settled());
  EXPECT_EQ(view.shards(1).safety(), plv1::SAFETY_DEGRADED);
  EXPECT_EQ(view.shards(1).missing_replicas(), 1U);
}

TEST_F(PlacementViewTest, TheDryRunOfARemovalListsEachShardOfTheNode) {
  plv1::PlacementOutcome outcome;
  ASSERT_TRUE(FillRemovalOutcome(Now(), NodeId(4), &outcome).ok());
  EXPECT_EQ(static_cast<size_t>(outcome.moves_size()), facts_[NodeId(4)].replicas.size());
  EXPECT_EQ(outcome.placement().nodes(3).state(), v1::MEMBER_STATE_LEAVING);
  EXPECT_TRUE(outcome.risks().empty());
  EXPECT_TRUE(outcome.warnings().empty());
}

TEST_F(PlacementViewTest, TheMoveOfAStoppedShardIsNotForecast) {
  const DrainChange drain = {.node = NodeId(4)};
  table_.nodes[drain.node].drains = true;
  table_ = PlanPlacement(Now());
  ASSERT_TRUE(std::ranges::any_of(table_.rows, &PlacementRow::is_open));
  for (auto& [node, facts] : facts_) facts.is_up = false;
  plv1::PlacementOutcome outcome;
  FillPlacementOutcome(Now(), drain, &outcome);
  EXPECT_TRUE(outcome.moves().empty());
}

TEST_F(PlacementViewTest, ADrainThatMustWaitForANodeSaysSo) {
  const DrainChange drain = {.node = NodeId(4)};
  table_.nodes[drain.node].drains = true;
  facts_[NodeId(1)].is_up = false;
  plv1::PlacementOutcome outcome;
  FillPlacementOutcome(Now(), drain, &outcome);
  ASSERT_GT(outcome.warnings_size(), 0);
  EXPECT_NE(outcome.warnings(0).find("cannot leave node 4 yet"), std::string::npos);
}

}  // namespace
}  // namespace holdfast
