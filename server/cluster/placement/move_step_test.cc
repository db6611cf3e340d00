#include "server/cluster/placement/move_step.h"

#include <algorithm>
#include <initializer_list>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Node n has disk n. Node 1 leads the voters 1, 2 and 3, and all six members follow version 5.
class MoveStepTest : public testing::Test {
 protected:
  MoveStepTest() {
    for (uint64_t n = 1; n <= 6; ++n) {
      members_.members[NodeId(n)] = {NodeId(n), DiskId(n), "", MemberState::kVoter};
      versions_[NodeId(n)] = 5;
    }
    status_.id = ReplicaId(1);
    for (uint64_t n = 1; n <= 3; ++n) Join(&status_.configuration.voters, n);
  }

  void Join(std::vector<ReplicaId>* list, uint64_t n) {
    list->emplace_back(n);
    raft::Progress progress;
    progress.match = LogIndex(100);
    progress.state = raft::ProgressState::kReplicate;
    status_.progress.emplace_back(ReplicaId(n), progress);
  }
  void Learn(uint64_t n) { Join(&status_.configuration.learners, n); }
  void Want(std::initializer_list<uint64_t> voters) {
    row_.voters.clear();
    for (const uint64_t n : voters) row_.voters.emplace_back(n);
  }

  std::string Next() const {
    const MoveStep step = NextMoveStep({status_, row_, members_, versions_, LogIndex(90)});
    if (step.hand_over_to != ReplicaId()) return absl::StrCat("lead ", step.hand_over_to.value());
    if (!step.change.has_value()) return step.is_settled ? "settled" : "wait";
    const bool stays_joint = step.change->transition == raft::ConfigChange::Transition::kExplicit;
    std::string text = stays_joint ? "joint" : "change";
    for (const raft::ConfigStep& one : step.change->steps) {
      const char* const kinds[] = {" vote ", " remove ", " update ", " learn "};
      absl::StrAppend(&text, kinds[static_cast<int>(one.kind)], one.replica.value());
    }
    return text;
  }

  raft::Status status_;
  PlacementRow row_ = {.version = 5};
  MembersView members_;
  std::map<NodeId, uint64_t> versions_;
};

TEST_F(MoveStepTest, AddsANodeThatFollowsTheRowAndSwapsInOneChange) {
  Want({1, 2, 4});
  versions_[NodeId(4)] = 4;
  EXPECT_EQ(Next(), "wait");
  versions_[NodeId(4)] = 5;
  EXPECT_EQ(Next(), "change learn 4");
  Learn(4);
  status_.progress.back().second.match = LogIndex(89);  // caught up, but lacks the last change
  EXPECT_EQ(Next(), "wait");
  status_.progress.back().second.match = LogIndex(90);
  EXPECT_EQ(Next(), "change vote 4 remove 3");
}

TEST_F(MoveStepTest, LeaderThatMayHaveAnOldRowDoesNothing) {
  Want({1, 2, 4});
  versions_[NodeId(6)] = 6;
  EXPECT_EQ(Next(), "wait");
  versions_ = {{NodeId(1), 5}, {NodeId(4), 5}};
  EXPECT_EQ(Next(), "wait");
}

TEST_F(MoveStepTest, RecoveredLeaderWaitsForARowOfItsGeneration) {
  Want({1, 2, 4});
  status_.hard_state.term = Term(uint64_t{1} << kGenerationShift);
  EXPECT_EQ(Next(), "wait");
  row_.generation = 1;
  EXPECT_EQ(Next(), "change learn 4");
}

TEST_F(MoveStepTest, NeedsAHealthyMajorityOfTheNewVoters) {
  Join(&status_.configuration.voters, 4);
  Join(&status_.configuration.voters, 5);
  Want({1, 2, 3});
  versions_.erase(NodeId(2));
  EXPECT_EQ(Next(), "change remove 4 remove 5");
  versions_.erase(NodeId(3));
  EXPECT_EQ(Next(), "wait");
}

TEST_F(MoveStepTest, LeaderHandsOverBeforeItIsSwappedOut) {
  Want({2, 3, 4});
  row_.leader = NodeId(3);
  Learn(4);
  EXPECT_EQ(Next(), "lead 3");
  versions_.erase(NodeId(3));
  EXPECT_EQ(Next(), "lead 2");
}

TEST_F(MoveStepTest, LeaderHandsOverWhileJointIfNoVoterStays) {
  Want({4, 5, 6});
  for (uint64_t n = 4; n <= 6; ++n) Learn(n);
  EXPECT_EQ(Next(), "joint vote 4 vote 5 vote 6 remove 1 remove 2 remove 3");
  raft::Configuration& configuration = status_.configuration;
  configuration.voters_outgoing.swap(configuration.voters);
  configuration.voters.swap(configuration.learners);
  EXPECT_EQ(Next(), "lead 4");
  status_.id = ReplicaId(4);
  EXPECT_EQ(Next(), "change");
  configuration.auto_leave = true;
  EXPECT_EQ(Next(), "wait");
}

TEST_F(MoveStepTest, KeepsOnlyLearnerMembersAsLearners) {
  Want({1, 2, 3});
  EXPECT_EQ(Next(), "settled");
  members_.members[NodeId(4)].state = MemberState::kLearner;
  EXPECT_EQ(Next(), "change learn 4");
  Learn(4);
  EXPECT_EQ(Next(), "settled");
  Learn(5);
  EXPECT_EQ(Next(), "change remove 5");
  Want({1, 2, 5});
  members_.members[NodeId(3)].state = MemberState::kLearner;
  EXPECT_EQ(Next(), "change vote 5 learn 3");
}

TEST_F(MoveStepTest, SwapsAReplacedDiskOnceTheNewOneHasCome) {
  Want({1, 2, 3});
  members_.members[NodeId(3)].disk = DiskId();
  EXPECT_EQ(Next(), "wait");
  members_.members[NodeId(3)].disk = DiskId(33);
  EXPECT_EQ(Next(), "change learn 33");
  Learn(33);
  EXPECT_EQ(Next(), "change vote 33 remove 3");
}

}  // namespace
}  // namespace holdfast
