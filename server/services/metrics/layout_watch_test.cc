#include "server/services/metrics/layout_watch.h"

#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class LayoutWatchTest : public ::testing::Test {
 protected:
  // Each character is a member: a voter in the zone a, b or c, a voter without a zone (-), an
  // invited voter (?), a standby (S), or a node that leaves (L).
  std::string KindsFor(const std::string& nodes, int minutes = 0) {
    members_.members.clear();
    for (const char role : nodes) {
      const NodeId node(members_.members.size() + 1);
      ClusterMember& member = members_.members[node];
      member.node = node;
      member.disk = DiskId(role == '?' ? 0 : 7);
      member.is_standby = role == 'S';
      if (role == 'S') member.state = MemberState::kLearner;
      if (role == 'L') member.state = MemberState::kLeaving;
      watch_.NoteZone(node, std::string(role >= 'a' ? 1 : 0, role));
    }
    v1::NodeStatus status;
    watch_.Report(layout_, MonotonicTime() + absl::Minutes(minutes), &status);
    std::string kinds;
    for (const v1::Finding& finding : status.findings()) kinds += finding.kind();
    return kinds;
  }

  MembersView members_;
  InitialCluster initial_ = {.cluster_id = "", .shards = 1, .members = {InitialMember()}};
  LayoutWatch::Layout layout_ = {.members = members_, .initial = initial_};
  LayoutWatch watch_;
};

TEST_F(LayoutWatchTest, NodeThatWasAlwaysAloneHasNoFindingEvenAfterUpgrades) {
  EXPECT_EQ(KindsFor("-"), "");
  members_.version = 7;
  members_.level = FeatureLevel(8);
  EXPECT_EQ(KindsFor("-"), "");
  initial_.members.front().address = "a:1";
  EXPECT_EQ(KindsFor("-"), "");
}

TEST_F(LayoutWatchTest, OneDiskShowsUntilAnotherHasJoined) {
  EXPECT_EQ(KindsFor("---"), "");
  EXPECT_EQ(KindsFor("-L"), "one_disk");
  EXPECT_EQ(KindsFor("-??"), "one_disk");
  EXPECT_EQ(KindsFor("--?"), "");
  layout_.replicas = 3;
  EXPECT_EQ(KindsFor("-"), "");
}

TEST_F(LayoutWatchTest, OneDiskShowsAfterARestart) {
  members_.version = 4;
  EXPECT_EQ(KindsFor("-"), "one_disk");
  members_.version = 0;
  initial_.members.front().address = "a:1";
  EXPECT_EQ(KindsFor("-"), "");
  members_.version = 1;  // after a recovery
  EXPECT_EQ(KindsFor("-"), "one_disk");
  members_.version = 0;
  initial_.members.clear();
  EXPECT_EQ(KindsFor("-"), "one_disk");
}

TEST_F(LayoutWatchTest, VotersAreSplitInTheMiddleOfASwitchover) {
  for (const char* nodes : {"aaabSS", "aaabbS", "aaabbb", "Saabbb", "ab", "------", "abcabc"}) {
    EXPECT_EQ(KindsFor(nodes), "voters_split") << nodes;
  }
  for (const char* nodes : {"aaaSSS", "SSSbbb", "aaaa", "aab", "aabbc", "-----", "---?"}) {
    EXPECT_EQ(KindsFor(nodes), "") << nodes;
  }
  layout_.replicas = 3;
  EXPECT_EQ(KindsFor("aaabbb"), "");
}

TEST_F(LayoutWatchTest, RemovalOfTheLastStandbyShowsForAnHourOrUntilTheNext) {
  EXPECT_EQ(KindsFor("---SS"), "");
  EXPECT_EQ(KindsFor("---S"), "");
  EXPECT_EQ(KindsFor("---L"), "standby_removed");
  EXPECT_EQ(KindsFor("---S", 10), "");
  EXPECT_EQ(KindsFor("---", 69), "standby_removed");
  EXPECT_EQ(KindsFor("---", 70), "");
}

}  // namespace
}  // namespace holdfast
