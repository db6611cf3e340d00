#include "cli/kubernetes/pre_stop.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Connected voters with one healthy shard, and without advice on stopping.
v1::ClusterView ViewOfVoters(uint64_t voters) {
  v1::ClusterView view;
  view.add_shards()->set_health(v1::SHARD_HEALTH_OK);
  for (uint64_t id = 1; id <= voters; ++id) {
    v1::Member* const member = view.add_members();
    member->set_node_id(id);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->set_connected(true);
  }
  return view;
}

TEST(PreStop, FollowsTheClustersAdvice) {
  v1::ClusterView view = ViewOfVoters(4);
  view.mutable_members(1)->set_stop_obstacle("shard 0 would lose its majority");
  EXPECT_TRUE(QuorumNeedsNode(view, 2));
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_DEGRADED);
  view.mutable_members(3)->set_can_stop(true);
  EXPECT_FALSE(QuorumNeedsNode(view, 4));
  EXPECT_FALSE(QuorumNeedsNode(view, 5));
}

TEST(PreStop, FewerThanThreeVotersNeverWait) {
  v1::ClusterView view = ViewOfVoters(3);
  view.mutable_members(0)->set_stop_obstacle("shard 0 would lose its majority");
  EXPECT_TRUE(QuorumNeedsNode(view, 1));
  view.mutable_members(2)->set_state(v1::MEMBER_STATE_LEARNER);
  EXPECT_FALSE(QuorumNeedsNode(view, 1));
}

TEST(PreStop, WithoutAdviceWaitsForAWholeCluster) {
  v1::ClusterView view = ViewOfVoters(3);
  EXPECT_FALSE(QuorumNeedsNode(view, 3));
  view.mutable_members(0)->set_connected(false);
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_DEGRADED);
  EXPECT_TRUE(QuorumNeedsNode(view, 3));
  EXPECT_FALSE(QuorumNeedsNode(view, 1));
}

TEST(PreStop, AStandbyWaitsOnlyWhileItStillVotes) {
  v1::ClusterView view = ViewOfVoters(4);
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_DEGRADED);
  v1::Member* const standby = view.mutable_members(3);
  standby->set_state(v1::MEMBER_STATE_LEARNER);
  standby->mutable_standby()->set_node_id(4);
  EXPECT_FALSE(QuorumNeedsNode(view, 4));
  standby->mutable_status()->add_replicas()->set_votes(true);
  EXPECT_TRUE(QuorumNeedsNode(view, 4));
}

}  // namespace
}  // namespace holdfast
