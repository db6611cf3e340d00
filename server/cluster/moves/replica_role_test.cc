#include "server/cluster/moves/replica_role.h"

#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(ReplicaRole, FollowsTheRowAndTheGeneration) {
  PlacementRow row = {.voters = {NodeId(1), NodeId(2)},
                      .cause = MoveCause::kBalance,
                      .incoming = {NodeId(2)},
                      .outgoing = {NodeId(3)},
                      .generation = 1};
  const std::vector<NodeId> learners = {NodeId(5)};
  const auto role = [&](uint64_t node, std::optional<uint32_t> generation = 1) {
    const ReplicaRole is = RoleOfReplica({.self = NodeId(node),
                                          .row = row,
                                          .learners = learners,
                                          .generation = generation,
                                          .is_in_group = generation.has_value()});
    return std::string(is.is_welcome ? "welcome" : "unwelcome") +
           (is.role.has_copy ? " copy" : "") + (is.drops ? " drops" : "");
  };
  EXPECT_EQ(role(1), "welcome copy");
  EXPECT_EQ(role(1, std::nullopt), "welcome");
  EXPECT_EQ(role(1, 0), "welcome drops");
  EXPECT_EQ(role(2), "welcome");
  EXPECT_EQ(role(3), "welcome");
  EXPECT_EQ(role(4), "unwelcome");
  EXPECT_EQ(RoleOfReplica({.self = NodeId(5), .row = row, .learners = learners}).role.others,
            std::vector{NodeId(1)});
  row = {.voters = row.voters, .generation = 1};
  EXPECT_EQ(role(2), "welcome copy");
  EXPECT_EQ(role(3), "unwelcome drops");
  EXPECT_EQ(role(3, 2), "unwelcome copy");
  EXPECT_EQ(role(5), "welcome copy");
}

}  // namespace
}  // namespace holdfast
