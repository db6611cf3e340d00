#include "replication/node/standby_watch.h"

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "replication/node/testing/group_cluster.h"

namespace holdfast {
namespace {

constexpr int64_t kStandbySecond = 1'000'000;
constexpr int64_t kOneWayMicros = 35'000;

class StandbyGroup {
 public:
  explicit StandbyGroup(int voters) : cluster_({.nodes = voters, .message_micros = kOneWayMicros}) {
    cluster_.Start();
    TestReplica& first = cluster_.AwaitLeader();
    standby_ = &cluster_.AddNode();
    standby_->Start({});
    raft::ConfigChange change;
    change.steps.push_back({raft::ConfigStep::Kind::kAddLearner, standby_->id()});
    first.OnLoop([&] { first.group().ProposeConfigChange(change); });
    for (size_t i = 0; i < cluster_.size(); ++i) {
      TestReplica& node = cluster_.node(i);
      node.OnLoop([&] { node.group().standbys()->Set({standby_->id()}); });
    }
    cluster_.RunFor(7 * kStandbySecond);
  }

  GroupCluster& cluster() { return cluster_; }
  TestReplica& standby() { return *standby_; }
  TestReplica& leader() { return cluster_.AwaitLeader(); }
  StandbyProgress Progress() { return leader().group().standbys()->Progress().at(0); }

  // Commits an entry, and begins a barrier. The result is set when that ends.
  std::shared_ptr<std::optional<absl::Status>> CommitAndAwait(
      StandbyBarrier::Patience patience = StandbyBarrier::Patience::kUsual) {
    TestReplica& node = leader();
    const size_t before = node.machine().state().commands.size();
    EXPECT_TRUE(node.Propose("job").ok());
    EXPECT_TRUE(cluster_.Await([&] { return node.machine().state().commands.size() > before; }));
    auto result = std::make_shared<std::optional<absl::Status>>();
    node.OnLoop([&] {
      node.group().standbys()->Await(patience,
                                     [result](const absl::Status& status) { *result = status; });
    });
    return result;
  }

 private:
  GroupCluster cluster_;
  TestReplica* standby_ = nullptr;
};

TEST(StandbyWatch, BarrierWaitsForTheStandbysDisk) {
  StandbyGroup group(1);
  group.standby().disk().write_micros = 2 * kStandbySecond;
  const auto barrier = group.CommitAndAwait();
  group.cluster().RunFor(kStandbySecond);
  EXPECT_EQ(*barrier, std::nullopt);
  EXPECT_TRUE(group.Progress().is_protected);
  EXPECT_GE(group.Progress().lag_micros, kStandbySecond);
  group.cluster().RunFor(3 * kStandbySecond);
  EXPECT_EQ(*barrier, absl::OkStatus());
  EXPECT_EQ(group.Progress().lag_micros, 0);
}

TEST(StandbyWatch, DeadStandbyDelaysOnlyTheFirstBarrier) {
  StandbyGroup group(1);
  group.cluster().Isolate(group.standby());
  const auto first = group.CommitAndAwait();
  group.cluster().RunFor(4 * kStandbySecond);
  EXPECT_EQ(*first, std::nullopt);
  group.cluster().RunFor(kStandbySecond + 1);
  EXPECT_EQ(*first, absl::OkStatus());
  EXPECT_EQ(*group.CommitAndAwait(), absl::OkStatus());
  EXPECT_FALSE(group.Progress().is_protected);
  group.cluster().Heal();
  EXPECT_TRUE(group.cluster().Await([&] { return group.Progress().is_protected; }));
}

TEST(StandbyWatch, ShortPatienceSkipsASlowStandbyAndEndsItsProtection) {
  StandbyGroup group(1);
  group.standby().disk().write_micros = 2 * kStandbySecond;
  const auto patient = group.CommitAndAwait();
  const auto hurried = group.CommitAndAwait(StandbyBarrier::Patience::kShort);
  EXPECT_EQ(*hurried, std::nullopt);
  group.cluster().RunFor(kStandbySecond);
  EXPECT_EQ(*patient, std::nullopt);
  EXPECT_EQ(*hurried, absl::OkStatus());
  EXPECT_FALSE(group.Progress().is_protected);
  EXPECT_TRUE(group.cluster().Await([&] { return group.Progress().is_protected; }));
}

TEST(StandbyWatch, LagStaysExactDuringALongOutage) {
  StandbyGroup group(1);
  for (int second = 0; second < 400; ++second) {
    if (second == 200) group.cluster().Isolate(group.standby());
    ASSERT_TRUE(group.leader().Propose("job").ok());
    group.cluster().RunFor(kStandbySecond);
  }
  EXPECT_GE(group.Progress().lag_micros, 199 * kStandbySecond);
  EXPECT_LE(group.Progress().lag_micros, 201 * kStandbySecond);
}

TEST(StandbyWatch, NewLeaderClaimsNothingAboutAnAbsentStandby) {
  StandbyGroup group(3);
  ASSERT_TRUE(group.Progress().is_protected);
  group.cluster().Isolate(group.standby());
  group.leader().Crash();
  EXPECT_FALSE(group.Progress().is_protected);
  EXPECT_EQ(group.Progress().lag_micros, std::nullopt);
}

TEST(StandbyWatch, DeposedLeaderFailsItsBarriers) {
  StandbyGroup group(3);
  group.cluster().Isolate(group.standby());
  const auto barrier = group.CommitAndAwait();
  group.cluster().Isolate(group.leader());
  ASSERT_TRUE(group.cluster().Await([&] { return barrier->has_value(); }));
  EXPECT_TRUE(absl::IsUnavailable(barrier->value_or(absl::OkStatus())));
}

TEST(StandbyWatch, RemovedStandbyEndsTheWait) {
  StandbyGroup group(1);
  group.cluster().Isolate(group.standby());
  const auto barrier = group.CommitAndAwait();
  TestReplica& leader = group.leader();
  leader.OnLoop([&] { leader.group().standbys()->Set({}); });
  EXPECT_EQ(*barrier, absl::OkStatus());
}

TEST(StandbyWatch, WaitingVoterDoesNotCampaign) {
  StandbyGroup group(1);
  TestReplica& voter = group.leader();
  voter.OnLoop([&] { voter.machine().Flush(); });
  voter.Crash();
  voter.Start({});
  voter.OnLoop([&] { voter.group().SetAmbition(Group::Ambition::kWaiting); });
  group.cluster().RunFor(10 * kStandbySecond);
  EXPECT_FALSE(voter.machine().leading());
  voter.OnLoop([&] { voter.group().SetAmbition(Group::Ambition::kUsual); });
  group.cluster().RunFor(kStandbySecond / 2);
  EXPECT_TRUE(voter.machine().leading());
}

}  // namespace
}  // namespace holdfast
