// Replicas that are moved away, dropped, and brought back.

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "replication/node/testing/group_cluster.h"
#include "replication/node/tombstone.h"
#include "replication/raft/generation.h"

namespace holdfast {
namespace {

using Kind = raft::ConfigStep::Kind;

constexpr int64_t kDropSecond = 1'000'000;

// Three founders. `leaver_` follows.
class DropTest : public ::testing::Test {
 protected:
  explicit DropTest(const GroupCluster::Options& options = {.nodes = 3})
      : cluster_(options), founders_(cluster_.ids()) {
    cluster_.Start();
    leader_ = &cluster_.AwaitLeader();
    leaver_ = &cluster_.FollowerOf(*leader_);
    Commit("a");
  }

  void Commit(const std::string& command) {
    EXPECT_TRUE(leader_->Propose(command).ok());
    cluster_.RunFor(kDropSecond);
  }
  void Propose(const std::vector<raft::ConfigStep>& steps) {
    raft::ConfigChange change;
    change.steps = steps;
    leader_->OnLoop(
        [&] { EXPECT_EQ(leader_->group().ProposeConfigChange(change), raft::ProposeResult::kOk); });
  }
  void Change(const std::vector<raft::ConfigStep>& steps) {
    Propose(steps);
    EXPECT_FALSE(leader_->group().settled_at().has_value());
    EXPECT_TRUE(cluster_.Await([&] { return leader_->group().settled_at().has_value(); }));
  }
  static void Flush(TestReplica* replica) {
    replica->OnLoop([&] { replica->machine().Flush(); });
  }
  void Remove() {
    Flush(leaver_);
    Change({{Kind::kRemove, leaver_->id()}});
    cluster_.RunFor(kDropSecond);
  }
  void BeginDrop() {
    leaver_->OnLoop([&] {
      leaver_->group().SetWelcome(false);
      leaver_->group().Drop();
    });
  }
  void Welcome() {
    leaver_->OnLoop([&] { leaver_->group().SetWelcome(true); });
  }
  void RestartLeaver() {
    leaver_->Crash();
    leaver_->Start(founders_);
  }
  ShardLog LeaversLog() { return leaver_->store().Describe(ShardId()); }
  std::optional<Tombstone> LeaversTombstone() { return ReadTombstone(leaver_->store(), ShardId()); }
  // `before`: its log before the drop.
  void ExpectDropped(const ShardLog& before) {
    EXPECT_EQ(leaver_->fatal(), absl::OkStatus());
    EXPECT_EQ(LeaversTombstone(), (Tombstone{.last = {before.last_term, before.last}}));
    ShardLog empty;
    empty.hard_state = {before.hard_state.term, before.hard_state.vote, LogIndex()};
    EXPECT_EQ(LeaversLog(), empty);
    EXPECT_EQ(leaver_->durable().applied.position, LogPosition());
    EXPECT_TRUE(leaver_->machine().state().commands.empty());
    EXPECT_EQ(
        leaver_->view(),
        (GroupView{
            .term = empty.hard_state.term, .leader = {}, .has_others = true, .vacant = true}));
  }
  void ExpectReturn() {
    Welcome();
    Change({{Kind::kAddLearner, leaver_->id()}});
    Flush(leader_);
    Commit("back");
    EXPECT_TRUE(cluster_.Await([&] {
      return leaver_->machine().state().commands == leader_->machine().state().commands;
    }));
    EXPECT_TRUE(leaver_->view().is_member && !leaver_->view().vacant);
    EXPECT_EQ(leaver_->group().applied(), leader_->machine().state().applied.position);
    EXPECT_EQ(leaver_->fatal(), absl::OkStatus());
  }
  raft::Message MessageOf(raft::MessageType type, const TestReplica& from, const TestReplica& to) {
    raft::Message message;
    message.type = type;
    message.from = from.id();
    message.to = to.id();
    message.term = leader_->view().term;
    return message;
  }
  // Whether the replica answers.
  bool Tell(TestReplica* replica, const raft::Message& message) {
    const uint64_t sends = replica->sends();
    replica->OnLoop([&] { replica->group().Step({.message = message}); });
    return replica->sends() > sends;
  }

  GroupCluster cluster_;
  const std::vector<ReplicaId> founders_;
  TestReplica* leader_ = nullptr;
  TestReplica* leaver_ = nullptr;
};

// Its leader cuts the log at each flush, so newcomers get snapshots.
class ShortLogDropTest : public DropTest {
 protected:
  ShortLogDropTest() : DropTest(ShortLog()) { raised_bytes_ = 0; }
  static GroupCluster::Options ShortLog() {
    GroupCluster::Options options{.nodes = 3};
    options.group.keep_bytes = 0;
    options.group.catch_up_bytes = 0;
    options.group.raised_catch_up_bytes = &raised_bytes_;
    return options;
  }

  static inline std::atomic<uint64_t> raised_bytes_ = 0;
};

TEST_F(DropTest, ADroppedFounderStaysEmptyAndSilentUntilItIsWelcome) {
  Remove();
  const ShardLog before = LeaversLog();
  BeginDrop();
  EXPECT_TRUE(leaver_->group().is_vacant());
  cluster_.RunFor(kDropSecond);
  ExpectDropped(before);
  EXPECT_FALSE(Tell(leaver_, MessageOf(raft::MessageType::kHeartbeat, *leader_, *leaver_)));
  absl::Status read;
  leaver_->OnLoop([&] {
    leaver_->group().ReadBarrier(
        [&](const absl::StatusOr<LogIndex>& index) { read = index.status(); });
  });
  EXPECT_TRUE(absl::IsUnavailable(read));

  RestartLeaver();
  cluster_.RunFor(kDropSecond);
  ExpectDropped(before);
  ExpectReturn();
  RestartLeaver();
  Commit("after a restart");
  EXPECT_EQ(leaver_->machine().state().commands, leader_->machine().state().commands);
}

TEST_F(DropTest, AStartFinishesADropFromEachOfItsSteps) {
  // The log is reset at 100 us, the state is empty at 1,100 us, and the mark is gone at 1,200 us.
  for (const int64_t micros : {150, 1150, 1250}) {
    SCOPED_TRACE(micros);
    Remove();
    const ShardLog before = LeaversLog();
    BeginDrop();
    cluster_.RunFor(Group::Options().retry_micros + micros);
    ASSERT_EQ(LeaversTombstone().value_or(Tombstone()).is_dropping, micros < 1200);
    ASSERT_EQ(leaver_->durable().commands.empty(), micros > 1100);
    RestartLeaver();
    EXPECT_TRUE(leaver_->view().vacant);
    cluster_.RunFor(kDropSecond);
    ExpectDropped(before);
    ExpectReturn();
  }
}

TEST_F(DropTest, AStartFinishesADropWhoseFirstWriteWasTorn) {
  Remove();
  const ShardLog before = LeaversLog();
  leaver_->Crash();
  LogBatch batch;
  AddTombstone(ShardId(), {.last = {before.last_term, before.last}, .is_dropping = true}, &batch);
  batch.Reset(ShardId(), LogIndex(), Term());
  ASSERT_TRUE(leaver_->store().Write(batch, SyncMode::kNow).ok());
  leaver_->Start(founders_);
  cluster_.RunFor(kDropSecond);
  ExpectDropped(before);
}

TEST_F(DropTest, ADropWaitsForRoomOnTheDisk) {
  Remove();
  const ShardLog before = LeaversLog();
  const absl::Status full = absl::ResourceExhaustedError("the disk is full");
  leaver_->disk().failure = full;
  leaver_->machine().set_install_result(full);
  BeginDrop();
  cluster_.RunFor(kDropSecond);
  EXPECT_EQ(leaver_->machine().CountTold("install 0"), 0u) << "the tombstone comes first";
  leaver_->disk().failure = absl::OkStatus();
  cluster_.RunFor(kDropSecond);
  EXPECT_FALSE(leaver_->durable().commands.empty());
  leaver_->machine().set_install_result(absl::OkStatus());
  cluster_.RunFor(kDropSecond);
  ExpectDropped(before);
}

TEST_F(DropTest, ALeaderStopsAndItsTombstoneCoversTheWritesInFlight) {
  leaver_ = leader_;
  leaver_->disk().stuck = true;
  const LogIndex last = LeaversLog().last;
  ASSERT_TRUE(leaver_->Propose("in flight").ok());
  BeginDrop();
  cluster_.RunFor(kDropSecond);
  EXPECT_TRUE(absl::IsUnknown(leaver_->machine().stopped()));
  leaver_->disk().stuck = false;
  cluster_.RunFor(kDropSecond);
  EXPECT_EQ(LeaversTombstone().value_or(Tombstone()).last.index, Next(last));
  EXPECT_EQ(LeaversLog().last, LogIndex());
}

// Two of the three founders have left, and one of them was never told. With the other one's empty
// log, it has a majority of the founders.
TEST_F(DropTest, AReturningReplicaDoesNotElectALongRemovedOne) {
  TestReplica* unaware = &cluster_.node(2);
  if (unaware == leader_) unaware = &cluster_.node(1);
  cluster_.Isolate(*unaware);
  Change({{Kind::kRemove, unaware->id()}});
  Commit("b");
  Remove();
  BeginDrop();
  cluster_.RunFor(kDropSecond);
  Welcome();
  const Term term = leader_->view().term;
  cluster_.Heal();
  const uint64_t answers = leaver_->sends();
  cluster_.RunFor(10 * kDropSecond);
  EXPECT_GT(leaver_->sends(), answers);
  EXPECT_EQ(unaware->view().term, term);
  EXPECT_EQ(leader_->view().term, term);
  EXPECT_TRUE(leader_->machine().leading());
}

TEST_F(DropTest, ALateAcknowledgementOfTheDroppedLogDoesNotStopTheReturn) {
  raft::Message late = MessageOf(raft::MessageType::kAppendResponse, *leaver_, *leader_);
  late.index = LeaversLog().last;
  Remove();
  BeginDrop();
  cluster_.RunFor(kDropSecond);
  Change({{Kind::kAddLearner, leaver_->id()}});
  Tell(leader_, late);
  Welcome();
  Commit("b");
  EXPECT_EQ(leaver_->fatal(), absl::OkStatus());
  EXPECT_EQ(leaver_->machine().state().commands, leader_->machine().state().commands);
}

TEST_F(DropTest, AnIdleLeaderRefillsALearnerThatDroppedItsLog) {
  Change({{Kind::kAddLearner, leaver_->id()}});
  cluster_.RunFor(kDropSecond);
  BeginDrop();
  cluster_.RunFor(kDropSecond);
  ASSERT_TRUE(leaver_->machine().state().commands.empty());
  Welcome();
  cluster_.RunFor(kDropSecond);
  EXPECT_EQ(leaver_->machine().state().commands, leader_->machine().state().commands);
}

TEST_F(DropTest, ARecoveredReplicaDoesNotAnswerAnEarlierGeneration) {
  const raft::Message request = MessageOf(raft::MessageType::kPreVote, *leader_, *leaver_);
  cluster_.Isolate(*leaver_);
  Flush(leaver_);
  leaver_->Crash();
  leaver_->durable().applied.position = {Term(uint64_t{1} << kGenerationShift), LogIndex(99)};
  leaver_->durable().applied.installing = true;
  leaver_->Start(founders_);
  cluster_.RunFor(1000);
  const uint64_t sends = leaver_->sends();
  Tell(leaver_, request);
  cluster_.RunFor(1000);
  EXPECT_EQ(leaver_->sends(), sends);
  EXPECT_EQ(leaver_->fatal(), absl::OkStatus());
}

TEST_F(ShortLogDropTest, AReplicaMovesAwayAndBackByJointChangesAndSnapshots) {
  TestReplica& newcomer = cluster_.AddNode();
  newcomer.Start({});
  EXPECT_TRUE(newcomer.view().vacant);
  Flush(leader_);
  Change({{Kind::kAddLearner, newcomer.id()}});
  Flush(leader_);
  ASSERT_TRUE(cluster_.Await([&] { return newcomer.view().is_member; }));
  Change({{Kind::kAddVoter, newcomer.id()}, {Kind::kRemove, leaver_->id()}});
  const raft::Configuration moved =
      leader_->group().GetStatus().value_or(raft::Status()).configuration;
  EXPECT_EQ(moved.voters.size(), 3u);
  EXPECT_TRUE(moved.voters_outgoing.empty());
  EXPECT_EQ(leader_->group().settled_at(), leader_->group().last_index());
  BeginDrop();
  Commit("b");
  Flush(leader_);

  ExpectReturn();
  EXPECT_EQ(leaver_->machine().CountTold(
                absl::StrCat("install ", leader_->durable().applied.position.index.value())),
            1u);
  Change({{Kind::kAddVoter, leaver_->id()}, {Kind::kRemove, newcomer.id()}});
  leader_->OnLoop([&] { leader_->group().TransferLeadership(leaver_->id()); });
  EXPECT_TRUE(cluster_.Await([&] { return leaver_->machine().leading(); }));
}

TEST_F(ShortLogDropTest, ACatchUpThatLosesItsEntriesIsStalledUntilItSucceeds) {
  TestReplica& newcomer = cluster_.AddNode();
  newcomer.Start({});
  Flush(leader_);
  Change({{Kind::kAddLearner, newcomer.id()}});
  Flush(leader_);
  ASSERT_TRUE(cluster_.Await([&] { return !newcomer.machine().told().empty(); }));
  cluster_.Isolate(newcomer);
  ASSERT_TRUE(leader_->Propose("b").ok());
  cluster_.RunFor(3000);
  raised_bytes_ = 1 << 20;
  Flush(leader_);
  EXPECT_FALSE(leader_->group().is_stalled());
  raised_bytes_ = 0;
  Flush(leader_);
  EXPECT_TRUE(leader_->group().is_stalled());
  cluster_.Heal();
  EXPECT_TRUE(cluster_.Await([&] { return !leader_->group().is_stalled(); }));
}

}  // namespace
}  // namespace holdfast
