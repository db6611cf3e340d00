#include "server/services/metrics/second_cluster_watch.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using ::testing::HasSubstr;

class SecondClusterWatchTest : public ::testing::Test {
 protected:
  using Side = SecondClusterWatch::Side;

  void Note(Side side, NodeId node, int seconds) {
    watch_.Note(side, node, absl::StrCat("host:", node.value()),
                MonotonicTime() + absl::Seconds(seconds));
  }

  std::string FindingsAt(int seconds) {
    v1::NodeStatus status;
    watch_.Report(MonotonicTime() + absl::Seconds(seconds), &status);
    std::string text;
    for (const v1::Finding& finding : status.findings()) {
      absl::StrAppend(&text, finding.kind(), ": ", finding.message());
    }
    return text;
  }

  SecondClusterWatch watch_;
};

TEST_F(SecondClusterWatchTest, FindingNamesTheNodesUntilTheyAreSilent) {
  EXPECT_EQ(FindingsAt(0), "");
  Note(Side::kOld, NodeId(3), 0);
  Note(Side::kOld, NodeId(2), 10);
  EXPECT_THAT(FindingsAt(29), HasSubstr("still runs (node 2 at host:2, node 3 at host:3)"));
  EXPECT_THAT(FindingsAt(30), HasSubstr("still runs (node 2 at host:2)"));
  EXPECT_EQ(FindingsAt(40), "");
  Note(Side::kRecovered, NodeId(1), 40);
  EXPECT_THAT(FindingsAt(40), HasSubstr("second_cluster: a member was recovered"));
}

TEST_F(SecondClusterWatchTest, LaterNodesShowOnceTheFirstEightHaveStopped) {
  for (uint64_t node = 1; node <= 9; ++node) Note(Side::kOld, NodeId(node), 0);
  EXPECT_THAT(FindingsAt(0), HasSubstr("node 8 at host:8)"));
  Note(Side::kOld, NodeId(9), 30);
  EXPECT_THAT(FindingsAt(30), HasSubstr("(node 9 at host:9)"));
}

}  // namespace
}  // namespace holdfast
