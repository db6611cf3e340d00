#include "cli/placement/switchover_state.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "server/cluster/status/standby_status.h"

namespace holdfast {
namespace {

// Two shards, the voters 1 to 3, and the protected standbys 4 to 6, which are the targets.
class SwitchoverStateTest : public ::testing::Test {
 protected:
  SwitchoverStateTest() {
    for (uint32_t shard = 0; shard < 2; ++shard) {
      view_.add_shards()->set_shard(shard);
      placement_.add_shards()->set_safety(placement::v1::SAFETY_SAFE);
    }
    for (int node = 1; node <= 6; ++node) {
      v1::Member* const member = view_.add_members();
      member->set_node_id(node);
      member->set_address(absl::StrCat("n", node, ":1"));
      member->set_state(v1::MEMBER_STATE_VOTER);
      placement_.add_nodes()->set_node_id(node);
      placement_.mutable_nodes(node - 1)->set_up(true);
      SetVotes(node, node <= 3 ? 2 : 0);
      if (node > 3) Demote(node)->set_is_protected(true);
    }
  }

  v1::Member* MemberOf(int node) { return view_.mutable_members(node - 1); }
  v1::StandbyStatus* Demote(int node) {
    MemberOf(node)->set_state(v1::MEMBER_STATE_LEARNER);
    return MemberOf(node)->mutable_standby();
  }
  void SetVotes(int node, int64_t shards) {
    v1::NodeStatus* const status = MemberOf(node)->mutable_status();
    status->clear_replicas();
    for (int shard = 0; shard < 2; ++shard) status->add_replicas()->set_votes(shard < shards);
  }
  std::string Refusal() const { return std::string(state_.CheckPossible().message()); }

  v1::ClusterView view_;
  placement::v1::PlacementView placement_;
  std::set<uint64_t> targets_ = {4, 5, 6};
  const SwitchoverState state_{&view_, &targets_};
};

TEST_F(SwitchoverStateTest, RefusesWhatWaitingCannotMend) {
  EXPECT_EQ(Refusal(), "");
  MemberOf(6)->clear_standby();
  EXPECT_TRUE(Refusal().starts_with("node 6 is a learner")) << Refusal();
  MemberOf(6)->set_state(v1::MEMBER_STATE_LEAVING);
  EXPECT_EQ(Refusal(), "node 6 is being removed");
  view_.mutable_shards(0)->add_nodes(1);  // on its way to --replicas all
  EXPECT_TRUE(Refusal().starts_with("a switch-over needs a cluster in which")) << Refusal();
}

TEST_F(SwitchoverStateTest, ATargetMustBeProtectedOrVote) {
  EXPECT_EQ(state_.Obstacle(), "");
  Demote(5)->set_is_protected(false);
  view_.add_warnings("standby 5 is not protected: it is 9 s behind");
  EXPECT_EQ(state_.Obstacle(), view_.warnings(0));
  SetVotes(5, 2);
  EXPECT_EQ(state_.Obstacle(), "");
  targets_ = {1, 4, 5};
  MemberOf(1)->clear_status();
  EXPECT_EQ(state_.Obstacle(), "node 1 does not respond");
}

TEST_F(SwitchoverStateTest, WarnsOfFewerVotersAndOfAnEvenNumber) {
  EXPECT_TRUE(state_.Warnings().empty());
  targets_ = {4, 5};
  const std::vector<std::string> expected = {
      "the cluster has 3 voters, and will have only 2, so one failure would stop it",
      "2 voters survive no more failures than 1. Prefer an odd number"};
  EXPECT_EQ(state_.Warnings(), expected);
}

TEST_F(SwitchoverStateTest, DemotesSilentVotersFirst) {
  targets_ = {2, 4, 5};
  MemberOf(3)->clear_status();
  EXPECT_EQ(state_.ToPromote(), (std::vector<uint64_t>{4, 5}));
  EXPECT_EQ(state_.ToDemote(), (std::vector<uint64_t>{3, 1}));
}

TEST_F(SwitchoverStateTest, WaitsUntilEachTargetVotesInEveryShard) {
  SetVotes(4, 2);
  SetVotes(5, 1);
  EXPECT_EQ(state_.AwaitedPromotion(), "nodes 5, 6 to vote in every shard");
  MemberOf(6)->clear_status();
  EXPECT_EQ(state_.AwaitedPromotion(), "node 6 to respond");
  SetVotes(5, 2);
  SetVotes(6, 2);
  EXPECT_EQ(state_.AwaitedPromotion(), "");
}

TEST_F(SwitchoverStateTest, ASilentNodeMayVoteUntilEveryShardIsSafeWithoutIt) {
  view_.mutable_shards(0)->set_leader(4);
  view_.mutable_shards(1)->set_leader(1);
  EXPECT_EQ(state_.AwaitedDemotion(placement_), "the new voters to lead shard 1");
  view_.mutable_shards(1)->set_leader(5);
  SetVotes(1, 0);
  SetVotes(2, 1);
  MemberOf(3)->clear_status();
  EXPECT_EQ(state_.AwaitedDemotion(placement_), "nodes 2, 3 to stop voting");
  SetVotes(2, 0);
  placement_.mutable_nodes(2)->set_up(false);
  EXPECT_EQ(state_.AwaitedDemotion(placement_), "");
  placement_.mutable_shards(1)->set_safety(placement::v1::SAFETY_DEGRADED);
  EXPECT_EQ(state_.AwaitedDemotion(placement_), "node 3 to stop voting");
}

TEST_F(SwitchoverStateTest, EndpointsPreferTheAddressForClients) {
  placement_.mutable_nodes(4)->set_client_address("public:7400");
  EXPECT_EQ(state_.Endpoints(placement_), "n4:1,public:7400,n6:1");
}

TEST_F(SwitchoverStateTest, AFullDiskStopsAStandbyButOnlyWarnsOfAVoter) {
  MemberOf(5)->mutable_status()->set_disk_reserve_bytes(1);
  const std::string obstacle = state_.Obstacle();
  EXPECT_TRUE(obstacle.starts_with("node 5 cannot take over: its disk is nearly full")) << obstacle;
  SetVotes(5, 2);
  EXPECT_EQ(state_.Obstacle(), "");
  EXPECT_EQ(state_.Warnings(), std::vector<std::string>{obstacle});
}

TEST_F(SwitchoverStateTest, NeedsNoRoomForAFailover) {
  v1::NodeStatus* const status = MemberOf(5)->mutable_status();
  status->set_disk_bytes(100);
  status->set_failover_bytes(1);
  Demote(5)->set_is_protected(false);
  view_.add_warnings("standby 5 is not protected: " + WhyNoRoomForFailover(*status));
  EXPECT_EQ(state_.Obstacle(), "");
  view_.set_warnings(0, "standby 5 is not protected: it is 9 s behind");
  EXPECT_EQ(state_.Obstacle(), view_.warnings(0));
}

}  // namespace
}  // namespace holdfast
