#include "cli/cluster/cluster_health.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr char kNextSteps[] =
    ". Start the missing nodes. If they have new addresses, follow \"Change all addresses at "
    "once\" "
    "in docs/operations.md, which loses nothing. If they are lost, see holdfast cluster recover "
    "--help. A recovery can lose or repeat jobs";

// Three voters, two shards, all well.
v1::ClusterView View() {
  v1::ClusterView view;
  for (uint64_t node = 1; node <= 3; ++node) {
    v1::Member* const member = view.add_members();
    member->set_node_id(node);
    member->set_disk_id(node);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->set_connected(true);
    member->mutable_status();
  }
  view.add_shards()->set_health(v1::SHARD_HEALTH_OK);
  view.add_shards()->set_health(v1::SHARD_HEALTH_OK);
  return view;
}

void Lose(v1::ClusterView* view, int member) {
  view->mutable_members(member)->set_connected(false);
  view->mutable_members(member)->clear_status();
}

void ExpectHealth(const v1::ClusterView& view, int exit_code, const std::string& text) {
  const ClusterHealth health = HealthOf(view);
  EXPECT_EQ(health.exit_code, exit_code) << health.text;
  EXPECT_EQ(health.text, text);
}

TEST(ClusterHealth, IsZeroWhenAllIsWell) { ExpectHealth(View(), 0, ""); }

// It was 0.
TEST(ClusterHealth, SaysThatTheMajorityIsLost) {
  v1::ClusterView view = View();
  Lose(&view, 1);
  Lose(&view, 2);
  for (v1::ShardStatus& shard : *view.mutable_shards()) {
    shard.set_health(v1::SHARD_HEALTH_NO_LEADER);
  }
  ExpectHealth(view, 5,
               "no majority: 2 of 3 voting members cannot be reached (nodes 2, 3 are missing), so "
               "no job can be added or handed out" +
                   std::string(kNextSteps));
}

TEST(ClusterHealth, TellsAnElectionFromALostMajority) {
  v1::ClusterView view = View();
  Lose(&view, 2);
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_NO_LEADER);
  ExpectHealth(view, 5, "1 of 2 shards have no leader right now");
}

TEST(ClusterHealth, NamesAMemberThatIsMissing) {
  v1::ClusterView view = View();
  Lose(&view, 1);
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_DEGRADED);
  ExpectHealth(view, 6, "the cluster serves, but node 2 is missing");
  view.mutable_members(1)->set_state(v1::MEMBER_STATE_LEAVING);
  ExpectHealth(view, 6, "the cluster serves, but a member is behind in 1 of 2 shards");
}

TEST(ClusterHealth, ClaimsToServeOnlyIfAMajorityHasHealthyDisks) {
  v1::ClusterView view = View();
  view.mutable_members(0)->mutable_status()->set_disk_sick(true);
  ExpectHealth(view, 6, "the cluster serves, but node 1 is running on a sick disk");
  const std::string stalled =
      "node 1 is running on a sick disk. No majority has healthy disks, so jobs wait for the sick "
      "ones";
  Lose(&view, 2);
  ExpectHealth(view, 5, stalled);
  view.mutable_members()->DeleteSubrange(1, 2);
  ExpectHealth(view, 5, stalled);
}

TEST(ClusterHealth, TooFewReplicasAreAFaultExceptOnAFirstNode) {
  v1::ClusterView view = View();
  view.set_replicas(3);
  ExpectHealth(view, 0, "");
  view.mutable_members()->DeleteSubrange(1, 2);
  view.mutable_members(0)->set_address("10.0.0.1:7400");
  for (v1::ShardStatus& shard : *view.mutable_shards()) shard.set_health(v1::SHARD_HEALTH_DEGRADED);
  ExpectHealth(view, 0, "");
  view.set_version(4);
  ExpectHealth(view, 6,
               "the cluster serves, but 2 of 2 shards have fewer than 3 replicas; see holdfast "
               "cluster placement");
}

TEST(ClusterHealth, QuorumNeedsANodeOnlyIfAnotherIsDown) {
  v1::ClusterView view = View();
  EXPECT_FALSE(DoesQuorumNeedNode(view, 1));
  Lose(&view, 1);
  EXPECT_TRUE(DoesQuorumNeedNode(view, 1));
  EXPECT_FALSE(DoesQuorumNeedNode(view, 2));
  EXPECT_FALSE(DoesQuorumNeedNode(view, 9));
  view.mutable_shards(0)->add_nodes(3);
  view.mutable_members(0)->set_can_stop(true);
  EXPECT_FALSE(DoesQuorumNeedNode(view, 1));
  EXPECT_TRUE(DoesQuorumNeedNode(view, 3));
}

TEST(ClusterHealth, BlamesOnlySomeShardsIfAPlacedClusterLacksMostNodes) {
  v1::ClusterView view = View();
  for (v1::ShardStatus& shard : *view.mutable_shards()) shard.add_nodes(1);
  Lose(&view, 1);
  Lose(&view, 2);
  view.mutable_shards(1)->set_health(v1::SHARD_HEALTH_NO_LEADER);
  ExpectHealth(
      view, 5,
      "1 of 2 shards have no leader (nodes 2, 3 are missing), so their queues do not serve" +
          std::string(kNextSteps));
}

v1::Member* AddDeadStandby(v1::ClusterView* view) {
  v1::Member* const standby = view->add_members();
  standby->set_node_id(10);
  standby->set_disk_id(10);
  standby->set_state(v1::MEMBER_STATE_LEARNER);
  standby->mutable_standby()->set_node_id(10);
  return standby;
}

TEST(ClusterHealth, NamesAnUnprotectedStandbyWithoutFailing) {
  v1::ClusterView view = View();
  v1::Member* const standby = AddDeadStandby(&view);
  const std::string text = "the cluster serves, but standby 10 is not protected";
  ExpectHealth(view, 0, text);
  standby->set_connected(true);
  standby->mutable_status()->set_disk_sick(true);
  view.mutable_members(0)->mutable_status()->add_broken_links(10);
  ExpectHealth(view, 0, text);
  Lose(&view, 1);
  ExpectHealth(view, 6,
               "the cluster serves, but node 2 is missing, and standby 10 is not protected");
  standby->mutable_standby()->set_is_protected(true);
  ExpectHealth(view, 6, "the cluster serves, but node 2 is missing");
  standby->set_connected(false);
  ExpectHealth(view, 6, "the cluster serves, but node 2 is missing, and standby 10 is missing");
}

TEST(ClusterHealth, ADemotionIsRiskyIfOneFailureWouldThenStopTheCluster) {
  v1::ClusterView view = View();
  EXPECT_EQ(RiskOfDemotion(view, 3),
            "without node 3, the cluster has 2 voters, so one failure would stop it");
  *view.add_members() = view.members(0);
  view.mutable_members(3)->set_node_id(4);
  AddDeadStandby(&view);
  for (const uint64_t node : {3, 9, 10}) EXPECT_EQ(RiskOfDemotion(view, node), "") << node;
  Lose(&view, 1);
  EXPECT_EQ(RiskOfDemotion(view, 2), "");
  EXPECT_EQ(RiskOfDemotion(view, 3),
            "without node 3, the cluster has 3 voters, of which node 2 is down, so one failure "
            "would stop it");
}

}  // namespace
}  // namespace holdfast
