#include "server/cluster/status/standby_status.h"

#include <cstdint>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/peers/join.h"

namespace holdfast {
namespace {

// Nodes 1 and 2 lead one shard each, and find standby 3 one and two seconds behind.
v1::ClusterView ViewWithStandby() {
  v1::ClusterView view;
  for (uint32_t node = 1; node <= 3; ++node) {
    v1::Member* const member = view.add_members();
    member->set_node_id(node);
    member->set_disk_id(node);
    member->set_connected(true);
    if (node == 3) break;
    member->set_state(v1::MEMBER_STATE_VOTER);
    view.add_shards()->set_leader(node);
    v1::ReplicaStatus* const replica = member->mutable_status()->add_replicas();
    replica->set_shard(node - 1);
    replica->set_leading(true);
    v1::StandbyStatus* const standby = replica->add_standbys();
    standby->set_node_id(3);
    standby->set_is_protected(true);
    standby->mutable_lag()->set_seconds(node);
  }
  view.mutable_members(2)->mutable_standby();
  return view;
}

TEST(StandbyStatus, HasTheWorstLagOfAllShards) {
  v1::ClusterView view = ViewWithStandby();
  FillStandbys(&view);
  EXPECT_TRUE(view.members(2).standby().is_protected());
  EXPECT_EQ(view.members(2).standby().lag().seconds(), 2);
  EXPECT_EQ(view.warnings_size(), 0);
}

TEST(StandbyStatus, ReportOfADeposedLeaderDoesNotCount) {
  v1::ClusterView view = ViewWithStandby();
  view.mutable_members(2)->mutable_status()->add_replicas()->set_term(1);
  FillStandbys(&view);
  EXPECT_FALSE(view.members(2).standby().is_protected());
}

// Node 2 is lost, and standby 4 has the same copies as standby 3.
v1::ClusterView ViewWithoutAMajority() {
  v1::ClusterView view = ViewWithStandby();
  view.mutable_shards(1)->set_leader(0);
  view.mutable_members(1)->clear_status();
  v1::NodeStatus* const status = view.mutable_members(2)->mutable_status();
  for (const uint32_t shard : {0u, 1u}) status->add_replicas()->set_shard(shard);
  status->set_failover_command("FAIL OVER");
  *view.add_members() = view.members(2);
  view.mutable_members(3)->set_node_id(4);
  return view;
}

std::string SuggestedStandbys(v1::ClusterView view) {
  FillStandbys(&view);
  std::string standbys;
  for (const std::string& warning : view.warnings()) {
    if (warning.ends_with("FAIL OVER")) standbys += warning.substr(0, warning.find(" is"));
  }
  return standbys;
}

TEST(StandbyStatus, ShardWithoutALeaderLeavesTheLagUnknown) {
  v1::ClusterView view = ViewWithoutAMajority();
  FillStandbys(&view);
  EXPECT_FALSE(view.members(2).standby().is_protected());
  EXPECT_FALSE(view.members(2).standby().has_lag());
}

TEST(StandbyStatus, SuggestsAFailoverToTheBestStandbyOnly) {
  v1::ClusterView view = ViewWithoutAMajority();
  v1::NodeStatus* const third = view.mutable_members(2)->mutable_status();
  EXPECT_EQ(SuggestedStandbys(view), "standby 3");
  third->set_disk_reserve_bytes(1);
  EXPECT_EQ(SuggestedStandbys(view), "standby 4");
  third->mutable_replicas(0)->set_last_index(9);
  EXPECT_EQ(SuggestedStandbys(view), "standby 3");
  third->mutable_replicas()->RemoveLast();
  EXPECT_EQ(SuggestedStandbys(view), "standby 4");
}

TEST(StandbyStatus, SuggestsNoFailoverDuringAnElection) {
  v1::ClusterView view = ViewWithoutAMajority();
  view.mutable_members(1)->mutable_status();
  EXPECT_EQ(SuggestedStandbys(view), "");
}

TEST(StandbyStatus, StandbyThatCouldNotTakeOverIsNotProtected) {
  v1::ClusterView view = ViewWithStandby();
  const auto verdict = [&view] {
    v1::ClusterView filled = view;
    FillStandbys(&filled);
    return filled.members(2).standby().is_protected() ? "protected" : filled.warnings(0);
  };
  v1::NodeStatus* const status = view.mutable_members(2)->mutable_status();
  status->set_disk_bytes(1000);
  status->set_disk_free_bytes(100);
  status->set_failover_bytes(100);
  EXPECT_EQ(verdict(), "protected");
  status->set_failover_bytes(101);
  EXPECT_THAT(verdict(), ::testing::HasSubstr("a failover needs"));
  status->set_disk_reserve_bytes(101);
  EXPECT_THAT(verdict(), ::testing::HasSubstr("nearly full"));
  status->set_disk_sick(true);
  EXPECT_THAT(verdict(), ::testing::HasSubstr("sick"));
  view.mutable_members(2)->clear_status();
  view.mutable_members(2)->set_problem(std::string(kNodeIsDamaged) + ": a bad block");
  EXPECT_THAT(verdict(), ::testing::HasSubstr("damaged"));
}

TEST(StandbyStatus, UnreachableStandbyIsNotProtected) {
  v1::ClusterView view = ViewWithStandby();
  view.mutable_members(2)->set_connected(false);
  FillStandbys(&view);
  EXPECT_FALSE(view.members(2).standby().is_protected());
  ASSERT_EQ(view.warnings_size(), 1);
  EXPECT_EQ(view.warnings(0), "standby 3 is not protected: it cannot be reached");
}

}  // namespace
}  // namespace holdfast
