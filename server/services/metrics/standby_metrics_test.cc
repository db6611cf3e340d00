#include "server/services/metrics/standby_metrics.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/metrics/findings.h"
#include "server/services/metrics/member_metrics.h"

namespace holdfast {
namespace {

// Nodes 1 and 2 lead the shards 0 and 1. Node 10 is the standby.
class StandbyMetricsTest : public ::testing::Test {
 protected:
  static constexpr NodeId kStandby = NodeId(10);

  StandbyMetricsTest() {
    Lead(0, 200);
    Lead(1, 300);
  }

  static MonotonicTime At(int seconds) { return MonotonicTime() + absl::Seconds(1000 + seconds); }

  v1::ReplicaStatus* Lead(uint32_t shard, std::optional<int> lag_ms) {
    v1::NodeStatus& status = round_.reports[NodeId(shard + 1)].status;
    status.Clear();
    v1::ReplicaStatus* const replica = status.add_replicas();
    replica->set_shard(shard);
    replica->set_leading(true);
    replica->set_term(2);
    v1::StandbyStatus* const standby = replica->add_standbys();
    standby->set_node_id(kStandby.value());
    standby->set_is_protected(lag_ms.has_value() && *lag_ms < 5000);
    if (lag_ms.has_value()) {
      standby->mutable_lag()->set_seconds(*lag_ms / 1000);
      standby->mutable_lag()->set_nanos(*lag_ms % 1000 * 1'000'000);
    }
    return replica;
  }

  // The samples, and then the problems.
  std::string Scrape(int seconds) {
    MetricsText text;
    metrics_.WriteMetrics(At(seconds), &text);
    const std::string page = text.Take();
    std::string all;
    for (const absl::string_view line : absl::StrSplit(page, '\n', absl::SkipEmpty())) {
      if (line[0] == '#') continue;
      const bool is_lag = line.find("lag_seconds{member=\"10\"}") != absl::string_view::npos;
      absl::StrAppend(&all, is_lag ? "lag " : "protected ",
                      std::stod(std::string(line.substr(line.find(' ')))), "; ");
    }
    for (const NodeProblem& problem : metrics_.Problems()) all += problem.message;
    return all;
  }

  std::string Observe(int seconds) {
    for (auto& [node, report] : round_.reports) report.asked = At(seconds);
    metrics_.Observe(round_, At(seconds));
    return Scrape(seconds);
  }

  StandbyMetrics::Round round_ = {.standbys = {{kStandby, DiskId(7)}}, .shards = 2};
  StandbyMetrics metrics_;
};

TEST_F(StandbyMetricsTest, LagIsTheWorstOfAllShardsAndGrowsWithoutRounds) {
  EXPECT_EQ(Observe(0), "lag 0.3; protected 1; ");
  EXPECT_EQ(Scrape(4), "lag 4.3; protected 1; ");
  EXPECT_EQ(Scrape(5), "lag 5.3; protected 0; ");
}

TEST_F(StandbyMetricsTest, LagIncludesTheAgeOfAReport) {
  Observe(0);
  metrics_.Observe(round_, At(6));
  EXPECT_EQ(Scrape(6), "lag 6.3; protected 0; ");
}

TEST_F(StandbyMetricsTest, LagKeepsGrowingWithoutALeader) {
  Observe(0);
  round_.reports.erase(NodeId(1));
  EXPECT_EQ(Observe(1), "lag 1.2; protected 0; ");
  EXPECT_THAT(Observe(11), ::testing::StartsWith("lag 11.2; protected 0; standby 10 is not "
                                                 "protected: this node reaches no leader of "
                                                 "shard 0."));
}

TEST_F(StandbyMetricsTest, LagKeepsGrowingIfANewLeaderDoesNotKnowIt) {
  Observe(0);
  Lead(0, std::nullopt);
  EXPECT_EQ(Observe(60), "lag 60.2; protected 0; ");
  EXPECT_THAT(Observe(70), ::testing::HasSubstr("it is up to 71 s behind"));
}

TEST_F(StandbyMetricsTest, DeposedLeaderDoesNotCount) {
  Observe(0);
  round_.reports[NodeId(3)].status.add_replicas()->set_term(3);
  EXPECT_EQ(Observe(2), "lag 2.2; protected 0; ");
}

TEST_F(StandbyMetricsTest, LeaderThatDoesNotKnowTheStandbyLeavesItsLagUnknown) {
  Lead(1, 0)->clear_standbys();
  EXPECT_EQ(Observe(0), "protected 0; ");
}

TEST_F(StandbyMetricsTest, NewDiskDoesNotInheritTheLag) {
  Observe(0);
  Lead(0, std::nullopt);
  round_.standbys[kStandby] = DiskId();
  EXPECT_EQ(Observe(1), "protected 0; ");
  EXPECT_THAT(Observe(11), ::testing::HasSubstr("it has not joined yet"));
}

TEST_F(StandbyMetricsTest, ShortLossesOfProtectionAreNoProblem) {
  for (int start = 0; start < 60; start += 15) {
    Lead(1, 100)->mutable_standbys(0)->set_is_protected(false);
    EXPECT_EQ(Observe(start), "lag 0.2; protected 0; ");
    EXPECT_EQ(Observe(start + 9), "lag 0.2; protected 0; ");
    Lead(1, 100);
    EXPECT_EQ(Observe(start + 10), "lag 0.2; protected 1; ");
  }
}

TEST_F(StandbyMetricsTest, SilentStandbyOfAnIdleClusterIsAProblemUntilItIsRemoved) {
  round_.silent = {kStandby};
  EXPECT_EQ(Observe(0), "lag 0.3; protected 0; ");
  EXPECT_THAT(Observe(10), ::testing::HasSubstr("it cannot be reached"));
  round_.standbys.clear();
  EXPECT_EQ(Observe(11), "");
}

TEST_F(StandbyMetricsTest, NodeThatWatchesSomeShardsReportsOnlyTheirProblems) {
  round_.watched = std::set<uint32_t>{0};
  round_.reports.erase(NodeId(2));
  Observe(0);
  EXPECT_EQ(Observe(20), "");
  Lead(0, 8000);
  Observe(21);
  EXPECT_THAT(Observe(31), ::testing::StartsWith("standby 10 is not protected: it is up to 8 s"));
}

TEST(MemberMetricsOfStandbys, SilentStandbyIsNoLostMemberEvenWhileItLeaves) {
  MemberMetrics metrics;
  metrics.Observe({{NodeId(10), {.is_standby = true}}}, MonotonicTime());
  EXPECT_TRUE(metrics.Problems().empty());
  metrics.Observe({{NodeId(10), {.is_leaving = true}}}, MonotonicTime() + absl::Seconds(5));
  EXPECT_TRUE(metrics.Problems().empty());
  metrics.Observe({{NodeId(10), {}}}, MonotonicTime() + absl::Seconds(10));
  EXPECT_EQ(metrics.Problems().at(0).kind, ProblemKind::kMemberLost);
}

// 5,000 entries a second, with a round each second.
TEST(MemberMetricsOfStandbys, StandbyThatIsASecondBehindDoesNotLag) {
  MemberMetrics metrics;
  for (uint64_t second = 1; second < 20; ++second) {
    MemberMetrics::Round round = {{NodeId(1), {.answered = true}},
                                  {NodeId(10), {.answered = true, .is_standby = true}}};
    for (auto& [node, report] : round) {
      v1::ReplicaStatus* const replica = report.status.add_replicas();
      replica->set_commit_index(5000 * (report.is_standby ? second - 1 : second));
      replica->set_applied_index(replica->commit_index());
    }
    metrics.Observe(round, MonotonicTime() + absl::Seconds(second));
    EXPECT_TRUE(metrics.Problems().empty());
  }
}

TEST_F(StandbyMetricsTest, StandbyThatCouldNotTakeOverIsNotProtected) {
  v1::NodeStatus& own = round_.reports[kStandby].status;
  own.set_disk_bytes(100);
  own.set_failover_bytes(1);
  EXPECT_EQ(Observe(0), "lag 0.3; protected 0; ");
  EXPECT_THAT(Observe(10), ::testing::HasSubstr("a failover needs"));
  own.set_disk_reserve_bytes(1);
  EXPECT_THAT(Observe(11), ::testing::HasSubstr("nearly full"));
  own.set_disk_free_bytes(1);
  EXPECT_EQ(Observe(12), "lag 0.3; protected 1; ");
  AddFinding(ProblemKind::kFileDamaged, "a bad block", &own);
  EXPECT_EQ(Observe(13), "lag 0.3; protected 0; ");
  own.clear_findings();
  round_.damaged = {kStandby};
  EXPECT_THAT(Observe(23), ::testing::HasSubstr("damaged"));
}

TEST_F(StandbyMetricsTest, StandbyIsSlowOnlyWhileLeadersWaitForIt) {
  const auto slow_ms = [this](int seconds) {
    Observe(seconds);
    const auto slow = metrics_.Slowest(At(seconds));
    return slow.has_value() ? absl::ToInt64Milliseconds(slow->lag) : 0;
  };
  EXPECT_EQ(slow_ms(0), 0);
  Lead(0, 2000);
  EXPECT_EQ(slow_ms(5), 2000);
  Lead(0, 0);
  EXPECT_EQ(slow_ms(10), 2000);
  Lead(0, 9000);
  EXPECT_EQ(slow_ms(20), 0);
}

}  // namespace
}  // namespace holdfast
