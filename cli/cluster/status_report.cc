#include "cli/cluster/status_report.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/printable.h"
#include "cli/cluster/cluster_health.h"
#include "cli/cluster/cluster_output.h"
#include "cli/flags/context.h"
#include "cli/flags/values.h"

namespace holdfast {
namespace {

constexpr size_t kStatusProblemsMax = 5;
constexpr size_t kStatusWarningsMax = 3;

struct StatusSection {  // NOLINT(bugprone-exception-escape): freeing JSON allocates
  std::vector<std::string> lines = {};
  nlohmann::json json = nullptr;
};

StatusSection UnknownStatusSection(const absl::Status& status) {
  return {.lines = {absl::StrCat("unknown: ", status.message())}};
}

std::string StatusCountText(uint64_t count, const char* noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

std::string StatusAgeText(const v1::QueueCounts& counts) {
  return absl::FormatDuration(absl::Seconds(counts.oldest_ready_age().seconds()));
}

nlohmann::json StatusCountsJson(const v1::QueueCounts& counts) {
  return {{"ready", counts.ready()},
          {"delayed", counts.delayed()},
          {"reserved", counts.reserved()},
          {"buried", counts.buried()},
          {"oldest_ready_seconds", counts.oldest_ready_age().seconds()}};
}

void KeepFirstStatusLines(size_t kept, uint64_t total, const char* command,
                          std::vector<std::string>* lines) {
  lines->resize(std::min(kept, lines->size()));
  if (total == lines->size()) return;
  lines->push_back(absl::StrCat("and ", total - lines->size(), " more: holdfast ", command));
}

// The shards whose counts are old or absent.
std::vector<uint64_t> ShardsOutOfService(const StatusFacts& facts) {
  if (!facts.queues.ok()) return {};
  std::set<uint64_t> shards(facts.queues->stopped_shards().begin(),
                            facts.queues->stopped_shards().end());
  shards.insert(facts.queues->missing_shards().begin(), facts.queues->missing_shards().end());
  return {shards.begin(), shards.end()};
}

std::vector<uint64_t> NodesWithUnknownWorkers(const StatusFacts& facts) {
  if (!facts.workers.ok()) return {};
  const auto& nodes = facts.workers->unreachable_node_ids();
  return {nodes.begin(), nodes.end()};
}

StatusSection NodesStatusSection(const StatusFacts& facts) {
  if (!facts.cluster.ok()) return UnknownStatusSection(facts.cluster.status());
  const v1::ClusterView& view = *facts.cluster;
  std::set<std::string> versions;
  std::vector<uint64_t> silent;
  for (const v1::Member& member : view.members()) {
    if (member.has_status()) {
      versions.insert(member.status().version());
    } else {
      silent.push_back(member.node_id());
    }
  }
  const auto responding = static_cast<size_t>(view.members_size()) - silent.size();
  const int64_t led = std::ranges::count_if(view.shards(), [](const v1::ShardStatus& shard) {
    return shard.health() != v1::SHARD_HEALTH_NO_LEADER;
  });
  return {.lines = {absl::StrCat(responding, " of ", view.members_size(), " responding, ", led,
                                 " of ", view.shards_size(), " shards with a leader, version ",
                                 absl::StrJoin(versions, " and "))},
          .json = {{"total", view.members_size()},
                   {"silent_node_ids", silent},
                   {"shards", view.shards_size()},
                   {"shards_with_leader", led},
                   {"versions", versions}}};
}

StatusSection BacklogStatusSection(const StatusFacts& facts) {
  // Without the list of queues, nothing says whether the sums cover all shards.
  if (!facts.queues.ok()) return UnknownStatusSection(facts.queues.status());
  if (!facts.overview.ok()) return UnknownStatusSection(facts.overview.status());
  const v1::QueueCounts& counts = facts.overview->counts();
  const v1::QueueActivity& activity = facts.overview->activity();
  StatusSection section = {.json = StatusCountsJson(counts)};
  section.lines.push_back(absl::StrCat(
      counts.ready(), " ready",
      counts.oldest_ready_age().seconds() > 0 ? " (oldest " + StatusAgeText(counts) + ")" : "",
      ", ", counts.delayed(), " delayed, ", counts.reserved(), " reserved, ", counts.buried(),
      " buried, in ", StatusCountText(facts.overview->queues(), "queue")));
  section.lines.push_back(absl::StrFormat(
      "%.1f enqueued, %.1f done and %.1f failed per minute", activity.enqueued_per_minute(),
      activity.done_per_minute(), activity.failed_per_minute()));
  const std::vector<uint64_t> shards = ShardsOutOfService(facts);
  if (!shards.empty()) {
    section.lines.push_back("the counts of " + NumberedText("shard", shards) +
                            " are old or missing");
  }
  section.json["queues"] = facts.overview->queues();
  section.json["enqueued_per_minute"] = activity.enqueued_per_minute();
  section.json["done_per_minute"] = activity.done_per_minute();
  section.json["failed_per_minute"] = activity.failed_per_minute();
  section.json["stopped_shards"] = shards;
  return section;
}

StatusSection WorkersStatusSection(const StatusFacts& facts) {
  if (!facts.workers.ok()) return UnknownStatusSection(facts.workers.status());
  uint64_t active = 0;
  uint64_t stuck = 0;
  uint64_t unresponsive = 0;
  uint64_t lost = 0;
  for (const manage::v1::Worker& worker : facts.workers->workers()) {
    if (worker.state() == manage::v1::WORKER_STATE_LOST) ++lost;
    if (worker.state() != manage::v1::WORKER_STATE_ACTIVE) continue;
    ++active;
    if (worker.has_stuck_time()) ++stuck;
    if (worker.has_silent_time()) ++unresponsive;
  }
  const std::vector<uint64_t> silent = NodesWithUnknownWorkers(facts);
  std::string line = absl::StrCat(facts.workers->truncated() ? "at least " : "", active, " active");
  if (stuck > 0) absl::StrAppend(&line, " (", stuck, " stuck)");
  if (unresponsive > 0) absl::StrAppend(&line, " (", unresponsive, " silent)");
  if (lost > 0) absl::StrAppend(&line, ", ", lost, " lost within the last hour");
  if (!silent.empty()) absl::StrAppend(&line, ", without those of ", NumberedText("node", silent));
  return {.lines = {line},
          .json = {{"active", active},
                   {"stuck", stuck},
                   {"lost", lost},
                   {"truncated", facts.workers->truncated()},
                   {"silent_node_ids", silent}}};
}

StatusSection ProblemsStatusSection(const StatusFacts& facts) {
  if (!facts.overview.ok()) return UnknownStatusSection(facts.overview.status());
  StatusSection section;
  nlohmann::json listed = nlohmann::json::array();
  for (const manage::v1::Problem& problem : facts.overview->problems()) {
    listed.push_back(ProblemJson(problem));
    section.lines.push_back(absl::StrCat(ProblemSeverityWord(problem), ": ", problem.message()));
  }
  const uint64_t total = std::max<uint64_t>(facts.overview->total_problems(), listed.size());
  KeepFirstStatusLines(kStatusProblemsMax, total, "problems", &section.lines);
  if (total == 0) section.lines = {"none found"};
  section.json = {{"total", total}, {"worst", listed}};
  return section;
}

// Leaves out the warnings that a problem repeats.
StatusSection NodeWarningsStatusSection(const StatusFacts& facts) {
  if (!facts.cluster.ok()) return {};
  std::string problems;
  if (facts.overview.ok()) {
    for (const manage::v1::Problem& problem : facts.overview->problems()) {
      problems += absl::AsciiStrToLower(problem.message());
    }
  }
  StatusSection section;
  for (const std::string& warning : facts.cluster->warnings()) {
    if (absl::StrContains(problems, absl::AsciiStrToLower(warning))) continue;
    section.lines.push_back(warning);
  }
  std::map<std::string, std::vector<uint64_t>> nodes;
  for (const v1::Member& member : facts.cluster->members()) {
    for (const std::string& warning : member.status().warnings()) {
      nodes[warning].push_back(member.node_id());
    }
  }
  for (const auto& [warning, ids] : nodes) {
    section.lines.push_back(absl::StrCat(NumberedText("node", ids), ": ", warning));
  }
  section.json = section.lines;
  KeepFirstStatusLines(kStatusWarningsMax, section.lines.size(), "cluster status", &section.lines);
  return section;
}

struct CallWarningTally {
  std::map<std::string, uint64_t> calls;  // by code
  std::string latest_time;                // RFC 3339, so it sorts as text
  size_t nodes = 0;                       // that count warnings
};

void TallyCallWarnings(const manage::v1::DiagnosticFile& file, CallWarningTally* tally) {
  bool counts = false;
  for (absl::string_view line : absl::StrSplit(file.text(), '\n')) {
    if (file.name() == "log.txt" && absl::StrContains(line, " event=call_warning ")) {
      tally->latest_time =
          std::max(tally->latest_time, std::string(line.substr(0, line.find(' '))));
    } else if (file.name() == "metrics.txt" &&
               absl::ConsumePrefix(&line, "holdfast_warnings_total{code=\"")) {
      counts = true;
      uint64_t calls = 0;
      if (!absl::SimpleAtoi(line.substr(line.rfind(' ') + 1), &calls) || calls == 0) continue;
      tally->calls[std::string(line.substr(0, line.find('"')))] += calls;
    }
  }
  if (counts) ++tally->nodes;
}

StatusSection CallWarningsStatusSection(const StatusFacts& facts) {
  const auto unknown = [](const std::string& why) {
    return StatusSection{.lines = {"those of calls are unknown: " + why}};
  };
  if (!facts.diagnostics.ok()) return unknown(std::string(facts.diagnostics.status().message()));
  CallWarningTally tally;
  for (const manage::v1::NodeDiagnostics& node : facts.diagnostics->nodes()) {
    for (const manage::v1::DiagnosticFile& file : node.files()) TallyCallWarnings(file, &tally);
  }
  if (tally.nodes == 0) return unknown("no node reports them");
  const auto members = static_cast<size_t>(facts.diagnostics->member_ids_size());
  const std::string scope =
      tally.nodes < members ? absl::StrCat(" on ", tally.nodes, " of ", members, " nodes") : "";
  StatusSection section = {.json = {{"calls", tally.calls},
                                    {"latest_time", tally.latest_time},
                                    {"counted_nodes", tally.nodes}}};
  if (tally.calls.empty()) {
    section.lines = {absl::StrCat("none for calls", scope, " since the start")};
    return section;
  }
  std::vector<std::pair<std::string, uint64_t>> codes(tally.calls.begin(), tally.calls.end());
  std::stable_sort(codes.begin(), codes.end(),
                   [](const auto& a, const auto& b) { return a.second > b.second; });
  const size_t more = codes.size() - std::min(codes.size(), kStatusWarningsMax);
  codes.resize(codes.size() - more);
  section.lines.push_back(
      absl::StrCat("for calls", scope,
                   " since the start: ", absl::StrJoin(codes, ", ", absl::PairFormatter(" x")),
                   more > 0 ? " and " + StatusCountText(more, "other code") : ""));
  if (!tally.latest_time.empty()) section.lines.push_back("the latest at " + tally.latest_time);
  return section;
}

// Its lines are a printable table.
StatusSection QueuesStatusSection(const StatusFacts& facts) {
  if (!facts.queues.ok()) return {};
  StatusSection section = {.json = nlohmann::json::array()};
  std::vector<TableRow> rows = {{"QUEUE", "READY", "OLDEST", "DELAYED", "RESERVED", "BURIED"}};
  for (const v1::Queue& queue : facts.queues->queues()) {
    const v1::QueueCounts& counts = queue.counts();
    rows.push_back({Printable(queue.name()), absl::StrCat(counts.ready()),
                    counts.oldest_ready_age().seconds() > 0 ? StatusAgeText(counts) : "-",
                    absl::StrCat(counts.delayed()), absl::StrCat(counts.reserved()),
                    absl::StrCat(counts.buried())});
    section.json.push_back(StatusCountsJson(counts));
    section.json.back()["name"] = queue.name();
  }
  if (rows.size() == 1) return section;
  section.lines.push_back("\n" + TableText(rows));
  if (const uint64_t shown = rows.size() - 1; facts.queues->matching_queues() > shown) {
    section.lines.push_back(absl::StrCat("and ", facts.queues->matching_queues() - shown,
                                         " more: holdfast queue list --order trouble\n"));
  }
  return section;
}

struct StatusVerdict {
  const char* word;
  int exit_code;
  std::string text;
};

// Has no text if the facts show no trouble.
StatusVerdict TroubleInStatus(const StatusFacts& facts) {
  const ClusterHealth health = facts.cluster.ok() ? HealthOf(*facts.cluster) : ClusterHealth();
  if (health.exit_code == kExitNoLeader) return {"trouble", kExitNoLeader, health.text};
  if (const std::vector<uint64_t> shards = ShardsOutOfService(facts); !shards.empty()) {
    return {"trouble", kExitNoLeader,
            "the queues of " + NumberedText("shard", shards) + " do not serve"};
  }
  if (health.exit_code != kExitOk) return {"trouble", health.exit_code, health.text};
  if (const std::vector<uint64_t> nodes = NodesWithUnknownWorkers(facts); !nodes.empty()) {
    // As in HealthOf, a member that is leaving or is a standby does not give kExitMemberMissing.
    return {"trouble", facts.cluster.ok() ? kExitNeedsAttention : int{kExitMemberMissing},
            "no response from " + NumberedText("node", nodes)};
  }
  if (!facts.node.ready()) {
    return {"trouble", kExitNotReady,
            absl::StrCat("node ", facts.node.node_id(),
                         facts.node.draining() ? " is stopping" : " is not ready")};
  }
  const auto is_serious = [](const manage::v1::Problem& problem) {
    return problem.severity() != manage::v1::PROBLEM_SEVERITY_NOTICE;
  };
  if (facts.overview.ok() && std::ranges::any_of(facts.overview->problems(), is_serious)) {
    return {"trouble", kExitNeedsAttention, "there are problems that need attention"};
  }
  if (facts.cluster.ok() && !facts.cluster->warnings().empty()) {
    return {"trouble", kExitNeedsAttention, facts.cluster->warnings(0)};
  }
  return {"trouble", kExitNeedsAttention, health.text};
}

// Empty: the caller may see everything that the verdict depends on.
std::string LimitsOfStatus(const OwnAccess& access) {
  std::vector<std::string> limits = {access.LimitText(auth::Permission::kInspect),
                                     access.LimitText(auth::Permission::kMonitor)};
  std::erase(limits, "");
  return absl::StrJoin(limits, ", and ");
}

StatusVerdict VerdictOfStatus(const StatusFacts& facts) {
  if (StatusVerdict trouble = TroubleInStatus(facts); !trouble.text.empty()) {
    trouble.text.insert(0, "not well: ");
    return trouble;
  }
  const std::string limits = LimitsOfStatus(facts.access);
  for (const absl::Status& status : {facts.cluster.status(), facts.overview.status(),
                                     facts.queues.status(), facts.workers.status()}) {
    if (status.ok() || (absl::IsPermissionDenied(status) && !limits.empty())) continue;
    return {"unknown", kExitUnreachable, "unknown: a part of the status could not be read"};
  }
  if (limits.empty()) return {"well", kExitOk, "all is well"};
  if (!facts.overview.ok()) {
    return {"unknown", kExitRefused, "unknown: the status needs the permission inspect or monitor"};
  }
  return {"partial", kExitOk, "no trouble in the part that you may see"};
}

void AppendStatusLines(const char* title, const std::vector<std::string>& lines,
                       std::string* text) {
  for (const std::string& line : lines) {
    absl::StrAppendFormat(text, "%-10s%s\n", std::exchange(title, ""), Printable(line));
  }
}

}  // namespace

StatusReport ReportStatus(const StatusFacts& facts) {
  const StatusVerdict verdict = VerdictOfStatus(facts);
  const std::string limits = LimitsOfStatus(facts.access);
  StatusReport report;
  report.exit_code = verdict.exit_code;
  report.text = Printable(verdict.text) + "\n";
  if (!limits.empty()) report.text += Printable(limits) + "\n";
  report.text += "\n";
  report.json = {{"verdict", verdict.word}, {"text", verdict.text}, {"limits", limits}};
  report.json["errors"] = nlohmann::json::object();
  const auto add = [&report](const char* title, const StatusSection& section) {
    AppendStatusLines(title, section.lines, &report.text);
    report.json[title] = section.json;
    if (section.json.is_null()) report.json["errors"][title] = section.lines.front();
  };
  add("nodes", NodesStatusSection(facts));
  add("backlog", BacklogStatusSection(facts));
  add("workers", WorkersStatusSection(facts));
  add("problems", ProblemsStatusSection(facts));

  StatusSection warnings = NodeWarningsStatusSection(facts);
  const StatusSection calls = CallWarningsStatusSection(facts);
  warnings.lines.insert(warnings.lines.end(), calls.lines.begin(), calls.lines.end());
  AppendStatusLines("warnings", warnings.lines, &report.text);
  report.json["node_warnings"] = warnings.json;
  report.json["call_warnings"] = calls.json;

  const StatusSection queues = QueuesStatusSection(facts);
  report.text += absl::StrJoin(queues.lines, "");
  report.json["queues"] = queues.json;
  return report;
}

}  // namespace holdfast
