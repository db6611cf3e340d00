// A member's disk is not mounted, so it starts on an empty directory, as its unit file says: it
// must never make a cluster of its own on the address that the other members know.

#include <string>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "tests/cluster/growing_cluster.h"

namespace holdfast {
namespace {

class MissingDiskTest : public testing::GrowingCluster {
 protected:
  bool Serves(int node) const { return absl::StrContains(nodes_[node]->Log(), "serves gRPC on"); }
};

TEST_F(MissingDiskTest, AMemberOnAnEmptyDirectoryDoesNotServe) {
  GrowToThree();
  for (const int node : {2, 0}) {
    nodes_[node]->Kill();
    Launch(node, absl::StrCat("mount-point-", node), {"--node-id", absl::StrCat(node + 1)});
    ExpectItEnds(node, absl::StrCat("holdfast cluster replace ", node + 1));
    EXPECT_FALSE(Serves(node));
    // Its disk is back.
    Launch(node, absl::StrCat(node), {});
    Connect(node);
    AwaitLeadersOn({0, 1, 2});
  }
}

TEST_F(MissingDiskTest, ANodeThatLearnsItLaterEnds) {
  GrowToThree();
  for (const int node : {0, 1, 2}) nodes_[node]->Kill();
  Launch(2, "mount-point", {});
  Await("it serves alone, for nobody has dialed it", [&] { return Serves(2); });
  Launch(1, "1", {});
  ExpectItEnds(2, "holdfast cluster replace 3");
}

TEST_F(MissingDiskTest, AnExistingNodeNeverBeginsAnew) {
  Launch(1, "mount-point", {"--existing"});
  ExpectItEnds(1, "Is the disk mounted?");
  EXPECT_FALSE(Serves(1));
  nodes_[0]->Kill();
  Launch(0, "0", {"--existing"});
  Await("a node with data starts", [&] { return Serves(0); });
}

}  // namespace
}  // namespace holdfast
