#include "server/cluster/status/standby_status.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"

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

TEST(StandbyStatus, ShardWithoutALeaderSuggestsAFailover) {
  v1::ClusterView view = ViewWithStandby();
  view.mutable_shards(1)->set_leader(0);
  view.mutable_members(1)->clear_status();
  FillStandbys(&view);
  EXPECT_FALSE(view.members(2).standby().is_protected());
  EXPECT_FALSE(view.members(2).standby().has_lag());
  ASSERT_EQ(view.warnings_size(), 1);
  EXPECT_NE(view.warnings(0).find("recover --unsafe --fence"), std::string::npos);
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
