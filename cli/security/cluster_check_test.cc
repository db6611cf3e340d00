#include "cli/security/cluster_check.h"

#include <cstdint>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using ::testing::HasSubstr;

v1::ClusterView SecuredCluster(uint64_t voters) {
  v1::ClusterView view;
  view.add_shards()->set_health(v1::SHARD_HEALTH_OK);
  for (uint64_t node = 1; node <= voters; ++node) {
    v1::Member* const member = view.add_members();
    member->set_node_id(node);
    member->set_disk_id(node);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->set_connected(true);
    member->mutable_status()->set_requires_tls(true);
    member->mutable_status()->set_requires_tokens(true);
  }
  return view;
}

TEST(ClusterCheck, OneOpenOrUnknownNodeFailsTheCheck) {
  v1::ClusterView view = SecuredCluster(3);
  EXPECT_EQ(WhyClusterIsOpen(view), "");
  view.mutable_members(0)->clear_status();
  EXPECT_THAT(WhyClusterIsOpen(view), HasSubstr("node 1 does not respond"));
  v1::NodeStatus* const status = view.mutable_members(2)->mutable_status();
  status->add_findings()->set_kind("node_open");
  status->mutable_findings(0)->set_message("its HTTP port is open");
  EXPECT_EQ(WhyClusterIsOpen(view), "node 3: its HTTP port is open");
  status->set_requires_tls(false);
  EXPECT_THAT(WhyClusterIsOpen(view), HasSubstr("node 3 accepts clients without TLS"));
}

TEST(ClusterCheck, NewestKnownBackupCountsFor26Hours) {
  v1::ClusterView view = SecuredCluster(3);
  const absl::Time start = absl::FromUnixSeconds(2'000'000'000);
  EXPECT_THAT(WhyBackupIsMissing(view, start), HasSubstr("no node knows of one"));
  view.mutable_members(1)->mutable_status()->mutable_last_backup_time()->set_seconds(2'000'000'000);
  EXPECT_EQ(WhyBackupIsMissing(view, start + absl::Hours(25)), "");
  EXPECT_THAT(WhyBackupIsMissing(view, start + absl::Hours(26)), HasSubstr("26 hours old"));
}

TEST(ClusterCheck, RedundancyNeedsThreeVoters) {
  EXPECT_THAT(WhyNoNodeCanBeLost(SecuredCluster(1)), HasSubstr("but has 1"));
  v1::ClusterView view = SecuredCluster(3);
  EXPECT_EQ(WhyNoNodeCanBeLost(view), "");
  view.mutable_members(2)->set_state(v1::MEMBER_STATE_LEARNER);
  EXPECT_THAT(WhyNoNodeCanBeLost(view), HasSubstr("but has 2"));
}

TEST(ClusterCheck, NodeThatIsBehindIsNotToBeReplaced) {
  v1::ClusterView view = SecuredCluster(3);
  view.mutable_shards(0)->set_health(v1::SHARD_HEALTH_DEGRADED);
  EXPECT_EQ(WhyNoNodeCanBeLost(view),
            "the cluster serves, but a member is behind in 1 of 1 shards: see holdfast cluster "
            "status");
}

}  // namespace
}  // namespace holdfast
