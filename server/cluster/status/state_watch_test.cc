#include "server/cluster/status/state_watch.h"

#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

struct State {
  uint64_t index = 0;
  uint64_t hash = 0;
};

v1::NodeStatus Node(State applied, State marked = {}) {
  v1::NodeStatus node;
  v1::ReplicaStatus* const replica = node.add_replicas();
  replica->set_shard(3);
  replica->set_applied_index(applied.index);
  replica->set_state_hash(applied.hash);
  replica->set_marked_index(marked.index);
  replica->set_marked_hash(marked.hash);
  return node;
}

TEST(StateWatch, AMajorityWithAnotherStateIsRight) {
  const v1::NodeStatus own = Node({10, 0xa});
  const v1::NodeStatus one = Node({10, 0xb});
  const v1::NodeStatus two = Node({12, 0xc}, {10, 0xb});
  const std::string wrong = DifferenceFromMajority(own, {one, two}, 3);
  EXPECT_NE(wrong.find("shard 3: after entry 10"), std::string::npos) << wrong;
  EXPECT_EQ(DifferenceFromMajority(one, {own, two}, 3), "") << "the majority is told nothing";
}

TEST(StateWatch, MarkedStatesAreComparedWhileAllAreBusy) {
  const v1::NodeStatus own = Node({20, 1}, {10, 0xa});
  const v1::NodeStatus one = Node({21, 2}, {10, 0xb});
  const v1::NodeStatus two = Node({22, 3}, {10, 0xb});
  EXPECT_NE(DifferenceFromMajority(own, {one, two}, 3), "");
}

TEST(StateWatch, NothingIsConcludedWithoutAMajority) {
  const v1::NodeStatus own = Node({10, 0xa});
  const v1::NodeStatus one = Node({10, 0xb});
  const v1::NodeStatus elsewhere = Node({11, 0xb});
  const v1::NodeStatus disagrees = Node({10, 0xd});
  EXPECT_EQ(DifferenceFromMajority(own, {one}, 2), "") << "one against one";
  EXPECT_EQ(DifferenceFromMajority(own, {one, elsewhere}, 3), "") << "of another entry";
  EXPECT_EQ(DifferenceFromMajority(own, {one, disagrees}, 3), "") << "all differ";
}

TEST(StateWatch, OneLearnerDoesNotOutvoteALoneVoter) {
  PlacementTable table;
  table.rows.assign(4, {.voters = {NodeId(1)}});
  EXPECT_EQ(DifferenceFromMajority(Node({10, 0xa}), {Node({10, 0xb})}, 2, table), "");
}

TEST(StateWatch, BuildsThatTellNoStatesAreLeftOut) {
  const v1::NodeStatus own = Node({10, 0xa});
  const v1::NodeStatus silent = Node({10, 0});
  EXPECT_EQ(DifferenceFromMajority(own, {silent, silent}, 3), "");
}

}  // namespace
}  // namespace holdfast
