#include "server/services/metrics/findings.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/metrics/member_metrics.h"

namespace holdfast {
namespace {

TEST(Findings, BecomeProblemsOnceEachAndEndWithTheirReport) {
  MemberMetrics metrics;
  MemberMetrics::Round round;
  for (const NodeId node : {NodeId(1), NodeId(2)}) {
    round[node].answered = true;
    AddFinding(ProblemKind::kNodeOpen, "open", &round[node].status);
    AddFinding(ProblemKind::kTokenExpiring, "shop", &round[node].status);
    AddFinding(ProblemKind::kOneDisk, "", &round[node].status);
  }
  AddFinding(ProblemKind::kTokenExpiring, "\xff", &round[NodeId(2)].status);
  round[NodeId(2)].status.add_findings()->set_kind("of_a_newer_version");
  metrics.Observe(round, MonotonicTime());
  std::vector<std::string> lines;
  for (const NodeProblem& each : metrics.Problems()) {
    lines.push_back(absl::StrCat(TypeOfProblem(each.kind).name, " ", each.node, " ", each.message));
  }
  EXPECT_THAT(lines, ::testing::ElementsAre("node_open 1 node 1: open", "token_expiring 0 shop",
                                            "node_open 2 node 2: open", "token_expiring 0 \\xff"));
  for (auto& [node, report] : round) report.status.clear_findings();
  metrics.Observe(round, MonotonicTime());
  EXPECT_TRUE(metrics.Problems().empty());
}

TEST(Findings, OneKindCannotDisplaceAnother) {
  v1::NodeStatus status;
  for (int i = 0; i < 100; ++i) AddFinding(ProblemKind::kNodeOpen, absl::StrCat(i), &status);
  AddFinding(ProblemKind::kOneDisk, "one", &status);
  EXPECT_EQ(status.findings_size(), 8 + 1);
  FindingList list;
  for (const unsigned node : {1u, 2u, 3u}) list.Add(node, status);
  EXPECT_EQ(list.entries().size(), 16u + 1);
}

}  // namespace
}  // namespace holdfast
