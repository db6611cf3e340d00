#include "server/cluster/members/full_disks.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

MembersView VotersUpTo(uint64_t last) {
  MembersView view;
  for (uint64_t id = 1; id <= last; ++id) {
    view.members[NodeId(id)] = {.node = NodeId(id), .disk = DiskId(id), .address = {}};
  }
  return view;
}

// One letter for each voter: F is full, r has room, and ? has never reported.
std::string ShortageWith(std::string_view letters) {
  FullDisks disks;
  uint64_t id = 0;
  for (const char letter : letters) {
    const NodeId node(++id);
    if (letter == 'F') disks.Observe(node, FullDisks::Room::kNone, 0);
    if (letter == 'r') disks.Observe(node, FullDisks::Room::kEnough, 0);
  }
  return disks.Shortage(VotersUpTo(id), 0);
}

TEST(FullDisksTest, JobsAreAcceptedWhileAQuorumHasRoom) {
  for (const char* const letters : {"r", "rrr", "Frr", "rrrF", "FrFrr", "F?rrr"}) {
    EXPECT_EQ(ShortageWith(letters), "") << letters;
  }
  EXPECT_EQ(ShortageWith("F"), "the disk of node 1 is nearly full");
  EXPECT_EQ(ShortageWith("rF"), "the disk of node 2 is nearly full");
  EXPECT_EQ(ShortageWith("FrF"), "the disks of nodes 1, 3 are nearly full");
  EXPECT_EQ(ShortageWith("FFrr"), "the disks of nodes 1, 2 are nearly full");
  EXPECT_EQ(ShortageWith("Fr?"), "the disk of node 1 is nearly full, and node 3 does not answer");
  EXPECT_EQ(ShortageWith("F??rr"),
            "the disk of node 1 is nearly full, and nodes 2, 3 do not answer");
}

TEST(FullDisksTest, ALostQuorumIsNotAFullDisk) { EXPECT_EQ(ShortageWith("r??"), ""); }

TEST(FullDisksTest, TheRoomOfASilentMemberCountsOnlyForARestart) {
  constexpr int64_t kLater = FullDisks::kRoomCountsMicros;
  FullDisks disks;
  disks.Observe(NodeId(1), FullDisks::Room::kNone, 0);
  disks.Observe(NodeId(2), FullDisks::Room::kEnough, 0);
  disks.Observe(NodeId(3), FullDisks::Room::kEnough, kLater);
  EXPECT_EQ(disks.Shortage(VotersUpTo(3), kLater), "");
  EXPECT_NE(disks.Shortage(VotersUpTo(3), kLater + 1), "");
  disks.Observe(NodeId(1), FullDisks::Room::kEnough, kLater);
  EXPECT_EQ(disks.Shortage(VotersUpTo(3), kLater + 1), "");
}

TEST(FullDisksTest, OnlyVotersCount) {
  FullDisks disks;
  disks.Observe(NodeId(1), FullDisks::Room::kEnough, 0);
  disks.Observe(NodeId(2), FullDisks::Room::kNone, 0);
  MembersView view = VotersUpTo(2);
  view.members[NodeId(2)].state = MemberState::kLearner;
  EXPECT_EQ(disks.Shortage(view, 0), "");
  EXPECT_TRUE(disks.IsFull(NodeId(2)));
  disks.Retain(VotersUpTo(1));
  EXPECT_FALSE(disks.IsFull(NodeId(2)));
}

}  // namespace
}  // namespace holdfast
