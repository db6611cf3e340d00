#include "cli/cluster/status_report.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cli/cluster/cluster_health.h"
#include "cli/flags/context.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

StatusFacts FactsOfWellCluster() {
  StatusFacts facts;
  facts.node.set_ready(true);
  facts.cluster = v1::ClusterView();
  facts.overview = manage::v1::Overview();
  facts.queues = v1::ListQueuesResponse();
  facts.workers = manage::v1::ListWorkersResponse();
  facts.diagnostics = manage::v1::GetDiagnosticsResponse();
  for (uint64_t node = 1; node <= 3; ++node) {
    v1::Member* const member = facts.cluster->add_members();
    member->set_node_id(node);
    member->set_disk_id(node);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->set_connected(true);
    member->mutable_status()->set_version("1.0.0");
    facts.diagnostics->add_member_ids(node);
  }
  facts.cluster->add_shards()->set_health(v1::SHARD_HEALTH_OK);
  return facts;
}

StatusFacts FactsOfTenant() {
  StatusFacts facts = FactsOfWellCluster();
  facts.access = {.name = "shop", .permissions = *auth::Permissions::Parse({"inspect:shop.*"})};
  facts.cluster = absl::PermissionDeniedError("no monitor");
  facts.diagnostics = absl::PermissionDeniedError("no admin");
  return facts;
}

void ExpectStatus(const StatusFacts& facts, const std::string& verdict, int exit_code,
                  const std::string& phrase) {
  const StatusReport report = ReportStatus(facts);
  EXPECT_EQ(report.json.at("verdict").get<std::string>(), verdict) << report.text;
  EXPECT_EQ(report.exit_code, exit_code) << report.text;
  EXPECT_TRUE(absl::StrContains(report.text, phrase)) << report.text;
}

TEST(StatusReport, AllIsWellOnlyIfEveryPartWasRead) {
  StatusFacts facts = FactsOfWellCluster();
  ExpectStatus(facts, "well", kExitOk, "3 of 3 responding");
  facts.workers = absl::DeadlineExceededError("too slow");
  ExpectStatus(facts, "unknown", kExitUnreachable, "workers   unknown: too slow");
  EXPECT_TRUE(ReportStatus(facts).json.at("workers").is_null());
}

TEST(StatusReport, SilentNodeIsTrouble) {
  StatusFacts facts = FactsOfWellCluster();
  facts.cluster->mutable_members(2)->clear_status();
  ExpectStatus(facts, "trouble", kExitMemberMissing, "2 of 3 responding");
}

TEST(StatusReport, TenantSeesTroubleWithoutTheViewOfTheCluster) {
  StatusFacts facts = FactsOfTenant();
  ExpectStatus(facts, "partial", kExitOk, "inspect only for shop.*");
  facts.workers->add_unreachable_node_ids(2);
  ExpectStatus(facts, "trouble", kExitMemberMissing, "0 active, without those of node 2");
  facts.queues->add_missing_shards(7);
  ExpectStatus(facts, "trouble", kExitNoLeader, "the counts of shard 7 are old or missing");
}

TEST(StatusReport, NoticeIsNoTrouble) {
  StatusFacts facts = FactsOfWellCluster();
  manage::v1::Problem* const problem = facts.overview->add_problems();
  problem->set_message("Paused\x1b.");
  problem->set_severity(manage::v1::PROBLEM_SEVERITY_NOTICE);
  ExpectStatus(facts, "well", kExitOk, "notice: Paused\\x1b.");
  problem->set_severity(manage::v1::PROBLEM_SEVERITY_WARNING);
  ExpectStatus(facts, "trouble", kExitNeedsAttention, "warning: Paused");
}

TEST(StatusReport, WarningsOfCallsNameTheNodesThatCountThem) {
  StatusFacts facts = FactsOfWellCluster();
  ExpectStatus(facts, "well", kExitOk, "those of calls are unknown");
  for (int node = 0; node < 2; ++node) {
    manage::v1::DiagnosticFile* const file = facts.diagnostics->add_nodes()->add_files();
    file->set_name("metrics.txt");
    file->set_text(
        "holdfast_warnings_total{code=\"a\"} 0\nholdfast_warnings_total{code=\"b\"} 2\n");
  }
  ExpectStatus(facts, "well", kExitOk, "for calls on 2 of 3 nodes since the start: b x4\n");
}

TEST(StatusReport, FitsOneScreen) {
  StatusFacts facts = FactsOfWellCluster();
  for (int i = 0; i < 100; ++i) {
    facts.overview->add_problems()->set_message("late");
    facts.cluster->add_warnings(absl::StrCat("warning ", i));
  }
  facts.overview->set_total_problems(1000);
  ExpectStatus(facts, "trouble", kExitNeedsAttention, "and 995 more: holdfast problems");
  EXPECT_LE(std::ranges::count(ReportStatus(facts).text, '\n'), 20);
}

}  // namespace
}  // namespace holdfast
