// Rules of the clocks: ClusterClock (a node's), PeerClocks (what others say), GroupClock (log
// time). "True" time is that of the boot-time clock.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "gtest/gtest.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/group_clock.h"
#include "replication/node/peer_clocks.h"

namespace holdfast {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kHour = 3600 * kSecond;
constexpr int64_t kDay = 24 * kHour;
constexpr int64_t kStart = 400'000 * kHour;
constexpr int64_t kFresh = 2 * kSecond;
constexpr ShardId kShard(3);
constexpr ReplicaId kSelf(1);
constexpr ReplicaId kSecondNode(2);
constexpr ReplicaId kThirdNode(3);
const std::vector<ReplicaId> kThree = {kSelf, kSecondNode, kThirdNode};

class TestClocks final : public MachineClocks {
 public:
  int64_t BootMicros() const override { return boot; }
  int64_t WallMicros() const override { return wall; }
  std::string BootId() const override { return boot_id; }

  void Pass(int64_t micros) {
    boot += micros;
    wall += micros;
  }
  void Reboot(int64_t down_micros) {
    wall += down_micros;
    boot = 5 * kSecond;
    boot_id += "'";
  }

  int64_t boot = 90 * kSecond;
  int64_t wall = kStart;
  std::string boot_id = "a";
};

int64_t TimeOf(const TestClocks& clocks, const ClusterClock& clock) {
  return clocks.boot + clock.offset();
}

// --- ClusterClock.

TEST(ClusterClock, IgnoresStepsOfTheWallClock) {
  for (const int64_t step : {-kDay, kDay}) {
    TestClocks clocks;
    ClusterClock clock(&clocks);
    clocks.Pass(kHour);
    clocks.wall += step;
    clocks.Pass(kHour);
    EXPECT_EQ(TimeOf(clocks, clock), kStart + 2 * kHour);
    EXPECT_EQ(clock.AheadOfWallMicros(), -step);
  }
}

TEST(ClusterClock, ContinuesExactlyAfterARestartOfTheProcess) {
  TestClocks clocks;
  const ClusterClock::Saved saved = ClusterClock(&clocks).ToSave();
  clocks.Pass(kHour);
  clocks.wall -= kDay;
  EXPECT_EQ(TimeOf(clocks, ClusterClock(&clocks, saved)), kStart + kHour);
}

TEST(ClusterClock, AfterARebootTheWallClockSaysHowLongItTook) {
  TestClocks clocks;
  clocks.wall += kDay;  // was wrong from the beginning, and still is
  const ClusterClock::Saved saved = ClusterClock(&clocks).ToSave();
  clocks.Pass(kHour);
  clocks.Reboot(60 * kSecond);
  EXPECT_EQ(TimeOf(clocks, ClusterClock(&clocks, saved)), kStart + kDay + kHour + 60 * kSecond);
}

TEST(ClusterClock, AWallClockThatWentBackCountsAsNoTimePassed) {
  TestClocks clocks;
  const ClusterClock::Saved saved = ClusterClock(&clocks).ToSave();
  clocks.Reboot(-kHour);
  EXPECT_EQ(TimeOf(clocks, ClusterClock(&clocks, saved)), kStart);
}

TEST(ClusterClock, AnUnknownBootIsAnotherOne) {
  TestClocks clocks;
  clocks.boot_id = "";
  const ClusterClock::Saved saved = ClusterClock(&clocks).ToSave();
  clocks.boot += kDay;
  clocks.wall += kHour;
  EXPECT_EQ(TimeOf(clocks, ClusterClock(&clocks, saved)), kStart + kHour);
}

// --- PeerClocks. Offsets in seconds.

using Range = PeerClocks::Range;

TEST(PeerClocks, MedianOfAllIsExact) {
  PeerClocks peers(kSelf, kFresh);
  peers.Observe(kSecondNode, 100 + 7, 7);
  peers.Observe(kThirdNode, 102 + 7, 7);
  EXPECT_EQ(peers.Median(kThree, 90, 7), (Range{100, 100}));
  EXPECT_EQ(peers.Median(kThree, 101, 7), (Range{101, 101}));
  EXPECT_EQ(peers.Median(kThree, kDay, 7), (Range{102, 102}));
}

TEST(PeerClocks, OfTwoAmongThreeEitherMayBeTheMedian) {
  PeerClocks peers(kSelf, kFresh);
  peers.Observe(kSecondNode, 100, 0);
  EXPECT_EQ(peers.Median(kThree, kDay, 0), (Range{100, kDay}));
  EXPECT_EQ(peers.Median(kThree, 3, 0), (Range{3, 100}));
}

TEST(PeerClocks, ThreeOfFiveMayAllBeOnOneSide) {
  const std::vector<ReplicaId> five = {kSelf, ReplicaId(2), ReplicaId(3), ReplicaId(4),
                                       ReplicaId(5)};
  PeerClocks peers(kSelf, kFresh);
  peers.Observe(ReplicaId(2), 10, 0);
  EXPECT_EQ(peers.Median(five, 30, 0), std::nullopt) << "two are no majority";
  peers.Observe(ReplicaId(3), 20, 0);
  EXPECT_EQ(peers.Median(five, 30, 0), (Range{10, 30}));
  peers.Observe(ReplicaId(4), 40, 0);
  EXPECT_EQ(peers.Median(five, 30, 0), (Range{20, 30}));
}

TEST(PeerClocks, AnOnlyVoterIsTheMajority) {
  EXPECT_EQ(PeerClocks(kSelf, kFresh).Median({kSelf}, 5, 0), (Range{5, 5}));
  EXPECT_EQ(PeerClocks(kSelf, kFresh).Median({}, 5, 0), std::nullopt);
}

TEST(PeerClocks, TheMessageThatTravelledLeastCounts) {
  PeerClocks peers(kSelf, kFresh);
  peers.Observe(kSecondNode, 1000, 0);
  peers.Observe(kSecondNode, 1000, 600'000);  // 0.6 s late
  EXPECT_EQ(peers.Median(kThree, kDay, 600'000), (Range{1000, kDay}));
  // A clock that was set back is believed after a while.
  peers.Observe(kSecondNode, 1000, kFresh);
  EXPECT_EQ(peers.Median(kThree, kDay, kFresh), (Range{1000 - kFresh, kDay}));
}

TEST(PeerClocks, OldReadingsAndOtherReplicasDoNotCount) {
  PeerClocks peers(kSelf, kFresh);
  peers.Observe(kSecondNode, 1000, 0);
  peers.Observe(ReplicaId(8), 1000, kFresh);
  EXPECT_EQ(peers.Median(kThree, 5, kFresh), (Range{5, 1000}));
  EXPECT_EQ(peers.Median(kThree, 5, kFresh + 1), std::nullopt);
}

// --- GroupClock.

class GroupClockTest : public ::testing::Test {
 protected:
  GroupClockTest() { NewRun(); }
  GroupClock& clock() { return *clock_; }
  // Another run of the process; `saved`: what it finds.
  void NewRun(const std::optional<ClusterClock::Saved>& saved = std::nullopt) {
    node_ = std::make_unique<ClusterClock>(&clocks_, saved);
    clock_ = std::make_unique<GroupClock>(
        GroupClock::Options{.shard = kShard, .self = kSelf, .fresh_micros = kFresh}, &kThree,
        node_.get());
  }
  int64_t Now() { return static_cast<int64_t>(clock().Now().micros()); }
  void OthersSay(int64_t second, int64_t third) {
    clock().Observe(kSecondNode, second);
    clock().Observe(kThirdNode, third);
  }
  void Lead(int64_t last, int64_t least, bool leaders_tell_it = false) {
    clock().SetLeading(true);
    clock().Begin({.last = LogTime::FromMicros(static_cast<uint64_t>(last)),
                   .least = LogTime::FromMicros(static_cast<uint64_t>(least)),
                   .leaders_tell_it = leaders_tell_it});
  }
  // While the others' clocks are ahead of true time by so much.
  void Pass(int64_t micros, int64_t second, int64_t third) {
    for (const int64_t end = clocks_.boot + micros; clocks_.boot < end;) {
      clocks_.Pass(100'000);
      OthersSay(True() + second, True() + third);
      clock().CorrectNode();
      Now();
    }
  }
  int64_t True() const { return kStart + clocks_.boot - 90 * kSecond; }

  TestClocks clocks_;
  std::unique_ptr<ClusterClock> node_;

 private:
  std::unique_ptr<GroupClock> clock_;
};

TEST_F(GroupClockTest, ANewGroupBeginsWithTheMedian) {
  OthersSay(True() + kDay, True() + 3);
  Lead(0, 0);
  EXPECT_EQ(Now(), True() + 3);
}

TEST_F(GroupClockTest, OfTwoClocksTheEarlierCountsAtFirst) {
  clock().Observe(kSecondNode, True() + kDay);
  Lead(0, 0);
  EXPECT_EQ(Now(), True());
}

TEST_F(GroupClockTest, ANewLeaderContinuesFromTheLastOnesTime) {
  // All cluster clocks are right, and log time is a little behind: a lease must not end early.
  OthersSay(True(), True());
  clock().ObserveLeader(Term(3), True() - kSecond);
  clocks_.Pass(kSecond);
  OthersSay(True(), True());
  Lead(kStart - 2 * kSecond, kStart - 2 * kSecond);
  EXPECT_EQ(Now(), True() - kSecond);
}

// Otherwise leases ended early when all nodes had restarted: the cluster's time is not late.
TEST_F(GroupClockTest, LogTimeGoesOnAfterARestart) {
  for (const bool reboots : {false, true}) {
    NewRun();
    clock().ObserveLeader(Term(3), True() - kHour);
    const ClusterClock::Saved saved = node_->ToSave();
    EXPECT_EQ(saved.log_times, (std::map<ShardId, int64_t>{{kShard, -kHour}}));
    clocks_.Pass(kSecond);
    if (reboots) clocks_.Reboot(0);
    const int64_t now = clocks_.wall;
    NewRun(saved);
    OthersSay(now, now);
    Lead(now - kDay, now - kDay, /*leaders_tell_it=*/true);
    EXPECT_EQ(Now(), now - kHour);
  }
}

// A reboot leaves it to the wall clock how much time has passed.
TEST_F(GroupClockTest, AfterARebootAWrongWallClockDoesNotMoveLogTime) {
  clock().ObserveLeader(Term(3), True());
  const ClusterClock::Saved saved = node_->ToSave();
  clocks_.Reboot(kSecond);
  const int64_t now = clocks_.wall;
  clocks_.wall += kDay;
  NewRun(saved);
  OthersSay(now, now);
  Lead(0, 0, /*leaders_tell_it=*/true);
  EXPECT_EQ(Now(), now);
}

TEST_F(GroupClockTest, ARestartDoesNotMakeTheGuessAfterARebootExact) {
  clock().ObserveLeader(Term(3), True());
  const ClusterClock::Saved saved = node_->ToSave();
  clocks_.Reboot(kSecond);
  const int64_t now = clocks_.wall;
  clocks_.wall += kDay;
  NewRun(saved);
  NewRun(node_->ToSave());
  OthersSay(now, now);
  Lead(0, 0, /*leaders_tell_it=*/true);
  EXPECT_EQ(Now(), now);
  EXPECT_EQ(node_->ToSave().boot_id, clocks_.boot_id);
}

TEST_F(GroupClockTest, OfALeadersMessagesTheFastestCounts) {
  clock().ObserveLeader(Term(3), True());
  clocks_.Pass(kSecond);
  clock().ObserveLeader(Term(3), True() - 900'000);
  EXPECT_NEAR(static_cast<double>(Now()), static_cast<double>(True()),
              static_cast<double>(kSecond) / 200);
  // Another leader may have begun later.
  clock().ObserveLeader(Term(4), True() - 900'000);
  EXPECT_EQ(Now(), True() - 900'000);
}

TEST_F(GroupClockTest, AnOldBuildsWrongWallClockIsNotTakenForLogTime) {
  for (const int64_t wrong : {-kDay, kDay}) {
    NewRun();
    OthersSay(True() + wrong, True());
    clock().ObserveLeader(Term(3), True() + wrong);
    clock().SetLeading(true);
    EXPECT_LE(clock().Tell(), True());
    const LogTime last = LogTime::FromMicros(static_cast<uint64_t>(True() - kHour));
    clock().Begin({.last = last, .least = last});
    EXPECT_EQ(Now(), True()) << wrong;
  }
}

// Of an older build's time, when the median wall clock was a day ahead.
TEST_F(GroupClockTest, LogTimeThatIsFarAheadGoesOn) {
  for (const bool leaders_tell_it : {false, true}) {
    NewRun();
    OthersSay(True(), True());
    clock().ObserveLeader(Term(3), True() + kDay);
    const int64_t last = True() + kDay - kHour;
    Lead(last, last + kSecond, leaders_tell_it);
    EXPECT_EQ(Now(), leaders_tell_it ? True() + kDay : last + kSecond);
  }
}

TEST_F(GroupClockTest, ALeadersClockGainsOrLosesHalfAPercent) {
  for (const int64_t off : {-kDay, kDay}) {
    OthersSay(True(), True());
    Lead(0, 0);
    const int64_t before = Now();
    Pass(200 * kSecond, off, off);
    const double rate = static_cast<double>(Now() - before) / (200.0 * kSecond);
    EXPECT_NEAR(rate, off > 0 ? 1.005 : 0.995, 0.0001);
    NewRun();
  }
}

TEST_F(GroupClockTest, ReachesTheMedianAndStaysThere) {
  OthersSay(True(), True());
  Lead(0, 0);
  Pass(200 * kSecond, kSecond / 2, kSecond / 2);
  EXPECT_EQ(Now(), True() + kSecond / 2);
}

TEST_F(GroupClockTest, StepsForwardWhileNothingIsTimed) {
  clock().Observe(kSecondNode, True() - kHour);
  Lead(0, 0);
  EXPECT_EQ(Now(), True() - kHour) << "the earlier of two";
  clocks_.Pass(100'000);
  OthersSay(True() - kHour, True());
  clock().CatchUp();
  EXPECT_EQ(Now(), True());
  clocks_.Pass(100'000);
  OthersSay(True() - kHour, True() - kHour);
  clock().CatchUp();
  EXPECT_GE(Now(), True() - 500) << "never back";
}

TEST_F(GroupClockTest, NeverGoesBack) {
  OthersSay(True(), True());
  Lead(True() + kDay, True() + kDay);
  int64_t last = Now();
  for (int i = 0; i < 100'000; ++i) {
    clocks_.Pass(i % 7);
    const int64_t now = Now();
    ASSERT_GE(now, last);
    last = now;
  }
}

TEST_F(GroupClockTest, FollowersAreToldLogTimeByTheLeaderOnly) {
  OthersSay(True(), True());
  EXPECT_EQ(clock().Tell(), True());
  Lead(True() + kHour, True() + kHour);
  EXPECT_EQ(clock().Tell(), True() + kHour);
  clock().SetLeading(false);
  EXPECT_EQ(clock().Tell(), True());
  EXPECT_EQ(Now(), True() + kHour) << "the estimate goes on";
}

TEST_F(GroupClockTest, AMajorityCorrectsAWrongClusterClock) {
  node_->Correct(node_->offset() - kHour);  // as after a machine's snapshot was restored
  OthersSay(True(), True() + 5);
  Lead(0, 0);
  Pass(kFresh, 0, 5);
  EXPECT_EQ(node_->offset() + clocks_.boot, True() - kHour) << "it may have been paused";
  Pass(kFresh, 0, 5);
  EXPECT_EQ(node_->offset() + clocks_.boot, True());
}

TEST_F(GroupClockTest, OneOtherClockCorrectsNothing) {
  clock().Observe(kSecondNode, True() + kHour);
  Lead(0, 0);
  for (int i = 0; i < 100; ++i) {
    clocks_.Pass(100'000);
    clock().Observe(kSecondNode, True() + kHour);
    clock().CorrectNode();
  }
  EXPECT_EQ(node_->offset() + clocks_.boot, True());
}

TEST_F(GroupClockTest, ATimeThatIsNobodysIsIgnored) {
  for (const int64_t told : {INT64_MIN, INT64_MAX}) {
    OthersSay(told, told);
    clock().ObserveLeader(Term(9), told);
    EXPECT_EQ(Now(), True());
  }
}

}  // namespace
}  // namespace holdfast
