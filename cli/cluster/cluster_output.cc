#include "cli/cluster/cluster_output.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/cluster/cluster_health.h"
#include "cli/flags/values.h"
#include "client/duration.h"
#include "client/endpoint_list.h"
#include "queue/model/feature_level.h"
#include "server/cluster/status/finding_list.h"

namespace holdfast {
namespace {

// So many shards or nodes of one kind are named.
constexpr size_t kNamedMax = 16;

bool KnowsPlacement(const v1::ClusterView& view) {
  return view.feature_level() >= kLevelOfPlacement.value();
}

std::string StateName(const v1::Member& member) {
  switch (member.state()) {
    case v1::MEMBER_STATE_VOTER:
      return member.disk_id() == 0 ? "invited" : "voter";
    case v1::MEMBER_STATE_LEARNER:
      if (member.disk_id() == 0) return "invited";
      return member.has_standby() ? "standby" : "learner";
    case v1::MEMBER_STATE_LEAVING:
      return "leaving";
    default:
      return "unknown";
  }
}

std::string HealthName(v1::ShardHealth health) {
  return EnumWord(v1::ShardHealth_Name(health), "SHARD_HEALTH_");
}

int64_t LedBy(const v1::ClusterView& view, uint64_t node) {
  return std::count(view.leaders().begin(), view.leaders().end(), node);
}

uint64_t WorstLag(const v1::NodeStatus& status) {
  uint64_t lag = 0;
  for (const v1::ReplicaStatus& replica : status.replicas()) lag = std::max(lag, replica.lag());
  return lag;
}

nlohmann::json StatusJson(const v1::NodeStatus& status) {
  nlohmann::json replicas = nlohmann::json::array();
  for (const v1::ReplicaStatus& replica : status.replicas()) {
    replicas.push_back({{"shard", replica.shard()},
                        {"leading", replica.leading()},
                        {"votes", replica.votes()},
                        {"term", replica.term()},
                        {"applied_index", replica.applied_index()},
                        {"commit_index", replica.commit_index()},
                        {"last_index", replica.last_index()},
                        {"lag", replica.lag()}});
  }
  nlohmann::json findings = nlohmann::json::array();
  for (const v1::Finding& finding : status.findings()) {
    findings.push_back({{"kind", finding.kind()},
                        {"message", finding.message()},
                        {"of_cluster", finding.of_cluster()}});
  }
  return {
      {"version", status.version()},
      {"feature_level_max", std::max(status.feature_level_max(), 1u)},
      {"time_zone_release", status.time_zone_release()},
      {"uptime", absl::FormatDuration(FromProto(status.uptime()))},
      {"disk_bytes", status.disk_bytes()},
      {"disk_free_bytes", status.disk_free_bytes()},
      {"disk_sick", status.disk_sick()},
      {"broken_links", std::vector(status.broken_links().begin(), status.broken_links().end())},
      {"damage", status.damage()},
      {"warnings", std::vector<std::string>(status.warnings().begin(), status.warnings().end())},
      {"findings", std::move(findings)},
      {"replicas", std::move(replicas)}};
}

// The response to a change has no shards, and does not say how far a standby is.
nlohmann::json StandbyJson(const v1::ClusterView& view, const v1::StandbyStatus& standby) {
  nlohmann::json json = {{"node_id", standby.node_id()}};
  if (!view.shards().empty()) json["is_protected"] = standby.is_protected();
  if (standby.has_lag()) json["lag"] = absl::FormatDuration(FromProto(standby.lag()));
  return json;
}

nlohmann::json MemberJson(const v1::ClusterView& view, const v1::Member& member) {
  nlohmann::json told = {{"node_id", member.node_id()},
                         {"address", member.address()},
                         {"state", StateName(member)},
                         {"connected", member.connected()},
                         {"leads", LedBy(view, member.node_id())}};
  if (!member.problem().empty()) told["problem"] = member.problem();
  if (member.has_standby()) told["standby"] = StandbyJson(view, member.standby());
  if (member.has_since()) told["since"] = TimeText(member.since());
  if (member.has_status()) {
    told["status"] = StatusJson(member.status());
    told["lag"] = WorstLag(member.status());
  }
  if (KnowsPlacement(view) && !view.shards().empty()) {
    told["can_stop"] = member.can_stop();
    told["stop_obstacle"] = member.stop_obstacle();
    if (member.has_status()) told["status"]["zone"] = member.status().zone();
  }
  if (member.has_clock_offset()) {
    told["clock_offset"] = absl::FormatDuration(FromProto(member.clock_offset()));
    told["clock_uncertainty"] = absl::FormatDuration(FromProto(member.clock_uncertainty()));
  }
  return told;
}

std::string UptimeText(const v1::NodeStatus& status) {
  return absl::FormatDuration(absl::Trunc(FromProto(status.uptime()), absl::Seconds(1)));
}

std::string ClockText(const v1::ClusterView& view, const v1::Member& member) {
  if (member.node_id() == view.node_id() || !member.has_clock_offset()) return "-";
  const auto millis = [](const google::protobuf::Duration& duration) {
    return absl::ToDoubleMilliseconds(FromProto(duration));
  };
  return absl::StrFormat("%+.1f ms +-%.1f", millis(member.clock_offset()),
                         millis(member.clock_uncertainty()));
}

std::string DiskText(const v1::NodeStatus& status) {
  if (status.disk_bytes() == 0) return "-";
  constexpr double kGiB = 1 << 30;
  return absl::StrFormat("%.1f of %.1f GiB", static_cast<double>(status.disk_free_bytes()) / kGiB,
                         static_cast<double>(status.disk_bytes()) / kGiB);
}

TableRow MemberRow(const v1::ClusterView& view, const v1::Member& member) {
  TableRow row = {absl::StrCat(member.node_id()),
                  member.address().empty() ? "-" : Printable(member.address()), StateName(member),
                  member.connected() ? "yes" : "no", absl::StrCat(LedBy(view, member.node_id()))};
  const v1::NodeStatus& status = member.status();
  if (member.has_status()) {
    row.insert(row.end(), {absl::StrCat(WorstLag(status)), ClockText(view, member),
                           DiskText(status), UptimeText(status), Printable(status.version())});
  } else {
    row.insert(row.end(), 5, "-");
  }
  return row;
}

std::string MembersTableText(const v1::ClusterView& view) {
  std::vector<TableRow> rows = {{"NODE", "ADDRESS", "STATE", "UP", "LEADS", "LAG", "CLOCK",
                                 "DISK FREE", "UPTIME", "VERSION"}};
  constexpr int kAfterUp = 4;
  if (IsPlaced(view)) rows[0].insert(rows[0].begin() + kAfterUp, {"ZONE", "SHARDS"});
  for (const v1::Member& member : view.members()) {
    TableRow& row = rows.emplace_back(MemberRow(view, member));
    if (!IsPlaced(view)) continue;
    const v1::NodeStatus& status = member.status();
    row.insert(row.begin() + kAfterUp,
               {status.zone().empty() ? "-" : Printable(status.zone()),
                member.has_status() ? absl::StrCat(status.replicas_size()) : "-"});
  }
  return TableText(rows);
}

// Rounds up, so that it never understates what a failover would lose.
std::string StandbyLagText(const v1::StandbyStatus& standby) {
  if (!standby.has_lag()) return "lag unknown";
  const absl::Duration lag = absl::Ceil(FromProto(standby.lag()), absl::Milliseconds(100));
  return absl::StrFormat("%.1f s behind", absl::ToDoubleSeconds(lag));
}

std::string StandbyLinesText(const v1::ClusterView& view) {
  std::string text;
  for (const v1::Member& member : view.members()) {
    if (!member.has_standby()) continue;
    if (member.disk_id() == 0) {
      absl::StrAppend(&text, "standby ", member.node_id(), ": not joined yet\n");
    } else if (!view.shards().empty()) {
      absl::StrAppend(&text, "standby ", member.node_id(),
                      member.standby().is_protected() ? ": protected, " : ": not protected, ",
                      StandbyLagText(member.standby()), "\n");
    }
  }
  return text;
}

// Nothing if the answer does not say, or for a lone node.
std::string CanStopText(const v1::ClusterView& view) {
  std::vector<uint64_t> needed;
  bool is_known = false;
  for (const v1::Member& member : view.members()) {
    is_known |= member.can_stop() || !member.stop_obstacle().empty();
    if (!member.stop_obstacle().empty() || !FindingOf(member.status(), "start_blocked").empty()) {
      needed.push_back(member.node_id());
    }
  }
  if (!is_known || view.members_size() == 1) return "";
  if (needed.empty()) return "any one node can stop\n";
  return absl::StrCat(NumberedText("node", needed),
                      " cannot stop now: holdfast cluster can-stop NODE says why\n");
}

// A placed cluster may be large, so its nodes with the same warning share a line.
std::string MemberWarningsText(const v1::ClusterView& view) {
  std::vector<std::pair<std::string, std::vector<uint64_t>>> lines;
  for (const v1::Member& member : view.members()) {
    for (const std::string& warning : member.status().warnings()) {
      const auto same = std::ranges::find(lines, warning, &decltype(lines)::value_type::first);
      if (IsPlaced(view) && same != lines.end()) {
        same->second.push_back(member.node_id());
      } else {
        lines.emplace_back(warning, std::vector<uint64_t>{member.node_id()});
      }
    }
  }
  std::string text;
  for (const auto& [warning, nodes] : lines) {
    absl::StrAppend(&text, "warning: ", NumberedText("node", nodes), ": ", Printable(warning),
                    "\n");
  }
  return text;
}

std::string ProblemText(const v1::Member& member) {
  std::string text =
      absl::StrCat("node ", member.node_id(),
                   member.connected() ? " does not report its status" : " has not been reached");
  if (!member.connected() && member.has_since()) {
    absl::StrAppend(&text, " since ", TimeText(member.since()));
  }
  return absl::StrCat(text, ": ", Printable(member.problem()), "\n");
}

std::string ProblemsText(const v1::ClusterView& view) {
  std::string text;
  size_t count = 0;
  std::vector<uint64_t> others;
  for (const v1::Member& member : view.members()) {
    if (member.problem().empty()) continue;
    if (++count > kNamedMax && IsPlaced(view)) {
      others.push_back(member.node_id());
    } else {
      text += ProblemText(member);
    }
  }
  if (others.empty()) return text;
  return absl::StrCat(text, NumberedText("node", others),
                      ": no answer either; --format json has the reasons\n");
}

// "shards 1, 4: WHAT", or nothing.
template <class Matches>
std::string ShardsText(const v1::ClusterView& view, const std::string& what,
                       const Matches& matches) {
  std::vector<uint64_t> shards;
  for (const v1::ShardStatus& shard : view.shards()) {
    if (matches(shard)) shards.push_back(shard.shard());
  }
  return shards.empty() ? "" : absl::StrCat(NumberedText("shard", shards), ": ", what, "\n");
}

// A copy on a sick disk makes its shard degraded, even if it has no lag.
std::string DegradedText(const v1::ClusterView& view) {
  const auto is_sick = [](const v1::Member& member) { return member.status().disk_sick(); };
  if (std::ranges::none_of(view.members(), is_sick)) return "a member is behind";
  return view.members_size() == 1 ? "the only member has a sick disk"
                                  : "a member is behind or has a sick disk";
}

std::string AllShardsText(const v1::ClusterView& view) {
  if (view.shards().empty()) {
    // What a change answers: nobody was asked.
    const int64_t without = LedBy(view, 0);
    return without == 0 ? ""
                        : absl::StrCat(without, " shards have no leader that this node knows of\n");
  }
  const auto is_leaderless = [](const v1::ShardStatus& shard) {
    return shard.health() == v1::SHARD_HEALTH_NO_LEADER;
  };
  const auto is_short = [&](const v1::ShardStatus& shard) {
    return HasTooFewReplicas(view, shard);
  };
  const auto is_behind = [&](const v1::ShardStatus& shard) {
    return shard.health() == v1::SHARD_HEALTH_DEGRADED && !is_short(shard);
  };
  std::string text =
      ShardsText(view, "no leader can be reached", is_leaderless) +
      ShardsText(view, absl::StrCat("fewer than ", view.replicas(), " replicas"), is_short) +
      ShardsText(view, DegradedText(view), is_behind);
  if (!text.empty()) return text;
  // The shards' health leaves standbys out.
  const bool has_standbys = std::ranges::any_of(view.members(), &v1::Member::has_standby);
  return absl::StrCat("every shard has a leader, and every ", has_standbys ? "voter" : "member",
                      " is up to date\n");
}

// The feature level, and what keeps the cluster from a higher one.
std::string LevelText(const v1::ClusterView& view) {
  const uint32_t level = std::max(view.feature_level(), 1u);
  uint32_t newest = level;
  for (const v1::Member& member : view.members()) {
    newest = std::max(newest, member.status().feature_level_max());
  }
  std::string text = absl::StrCat("feature level ", level, "\n");
  if (newest == level) return text;
  std::vector<std::string> blocking;
  for (const v1::Member& member : view.members()) {
    if (member.disk_id() == 0 || member.status().feature_level_max() >= newest) continue;
    blocking.push_back(absl::StrCat("node ", member.node_id(),
                                    member.has_status() ? "" : " (it does not answer)"));
  }
  if (blocking.empty()) {
    return absl::StrCat(text, "feature level ", newest,
                        " is supported by every member: holdfast cluster upgrade turns it on\n"
                        "after that, no node can go back to an older version\n");
  }
  return absl::StrCat(text, "feature level ", newest, " needs a newer version on ",
                      absl::StrJoin(blocking, ", "), "\n");
}

// Members that do not answer, or whose version does not report a release, are left out.
std::string ZoneReleasesText(const v1::ClusterView& view) {
  std::map<std::string, std::vector<uint64_t>> nodes_by_release;
  for (const v1::Member& member : view.members()) {
    const std::string& release = member.status().time_zone_release();
    if (!release.empty()) nodes_by_release[Printable(release)].push_back(member.node_id());
  }
  if (nodes_by_release.empty()) return "";
  if (nodes_by_release.size() == 1) {
    return absl::StrCat("time zones: ", nodes_by_release.begin()->first, "\n");
  }
  std::vector<std::string> releases;
  releases.reserve(nodes_by_release.size());
  for (const auto& [release, nodes] : nodes_by_release) {
    releases.push_back(absl::StrCat(release, nodes.size() == 1 ? " on node " : " on nodes ",
                                    absl::StrJoin(nodes, ", ")));
  }
  return absl::StrCat("time zones: ", absl::StrJoin(releases, "; "),
                      "\nwarning: the time zone rules differ, so ticks may move when a leader "
                      "changes: install the same tzdata on all nodes and restart them\n");
}

bool IsOnLoopback(const v1::Member& member) { return IsLocalEndpoint(member.address()); }

// Members that those on other machines cannot reach.
std::string LoopbackText(const v1::ClusterView& view) {
  const auto& members = view.members();
  if (std::all_of(members.begin(), members.end(), IsOnLoopback)) return "";
  std::string text;
  for (const v1::Member& member : members) {
    if (!IsOnLoopback(member)) continue;
    absl::StrAppend(&text, "warning: other machines cannot reach node ", member.node_id(), " at ",
                    Printable(member.address()), ": restart it with --listen HOST:PORT, then run ",
                    "holdfast cluster move ", member.node_id(), " HOST:PORT\n");
  }
  return text;
}

}  // namespace

std::string NumberedText(const char* noun, const std::vector<uint64_t>& numbers) {
  const size_t named = std::min(numbers.size(), kNamedMax);
  std::string text = absl::StrCat(noun, numbers.size() == 1 ? " " : "s ",
                                  absl::StrJoin(numbers.data(), numbers.data() + named, ", "));
  if (named < numbers.size()) absl::StrAppend(&text, " and ", numbers.size() - named, " more");
  return text;
}

std::string ProblemSeverityWord(const manage::v1::Problem& problem) {
  return EnumWord(manage::v1::ProblemSeverity_Name(problem.severity()), "PROBLEM_SEVERITY_");
}

nlohmann::json ProblemJson(const manage::v1::Problem& problem) {
  return {{"kind", problem.kind()},       {"severity", ProblemSeverityWord(problem)},
          {"message", problem.message()}, {"since", TimeText(problem.since())},
          {"queue", problem.queue()},     {"node_id", problem.node_id()}};
}

nlohmann::json ClusterJson(const v1::ClusterView& view) {
  nlohmann::json members = nlohmann::json::array();
  for (const v1::Member& member : view.members()) members.push_back(MemberJson(view, member));
  nlohmann::json shards = nlohmann::json::array();
  for (const v1::ShardStatus& shard : view.shards()) {
    shards.push_back({{"shard", shard.shard()},
                      {"leader", shard.leader()},
                      {"commit_index", shard.commit_index()},
                      {"health", HealthName(shard.health())}});
    if (!KnowsPlacement(view)) continue;
    shards.back()["nodes"] = std::vector<uint64_t>(shard.nodes().begin(), shard.nodes().end());
  }
  nlohmann::json json = {
      {"cluster_id", view.cluster_id()},
      {"node_id", view.node_id()},
      {"version", view.version()},
      {"feature_level", std::max(view.feature_level(), 1u)},
      {"members", std::move(members)},
      {"leaders", std::vector<uint64_t>(view.leaders().begin(), view.leaders().end())},
      {"shards", std::move(shards)},
      {"warnings", std::vector<std::string>(view.warnings().begin(), view.warnings().end())}};
  if (KnowsPlacement(view)) json["replicas"] = view.replicas();
  return json;
}

std::string ClusterText(const v1::ClusterView& view) {
  const std::string replicas =
      view.replicas() == 0 ? "" : absl::StrCat(" with ", view.replicas(), " replicas");
  std::string text =
      absl::StrFormat("cluster %s, %d shards%s, seen from node %d\n", view.cluster_id(),
                      view.leaders_size(), replicas, view.node_id());
  absl::StrAppend(&text, MembersTableText(view), ProblemsText(view), AllShardsText(view),
                  StandbyLinesText(view), CanStopText(view), LevelText(view),
                  ZoneReleasesText(view), LoopbackText(view));
  for (const std::string& warning : view.warnings()) {
    absl::StrAppend(&text, "warning: ", Printable(warning), "\n");
  }
  return text + MemberWarningsText(view);
}

std::string JoinHintText(const v1::ClusterView& view, const v1::Member& invited) {
  std::string contact;
  bool needs_tokens = false;
  bool needs_tls = false;
  for (const v1::Member& member : view.members()) {
    if (member.node_id() == view.node_id()) contact = member.address();
    needs_tokens |= member.status().requires_tokens();
    needs_tls |= member.status().requires_tls();
  }
  return absl::StrCat("hint: start node ", invited.node_id(), " on an empty data directory, with ",
                      needs_tls ? "its own certificate in --tls-dir, " : "",
                      "the other nodes' security settings, such as --tokens-dir, and: --node-id ",
                      invited.node_id(), " --listen ", ShellWord(invited.address()), " --join ",
                      ShellWord(contact), needs_tokens ? " --auth required" : "", "\n");
}

}  // namespace holdfast
