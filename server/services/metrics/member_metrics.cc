#include "server/services/metrics/member_metrics.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/monotonic_time.h"
#include "server/cluster/data_dir/disk_reserve.h"
#include "server/cluster/status/clock_offset.h"
#include "server/cluster/status/cluster_status.h"
#include "server/cluster/status/shard_leaders.h"
#include "server/services/metrics/findings.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRoundsApart = absl::Seconds(3);

// A shard that the member does not report counts in full.
uint64_t EntriesBehind(std::map<uint32_t, uint64_t> committed,
                       const MemberMetrics::Report& report) {
  if (const auto& shards = report.shards; shards.has_value()) {
    std::erase_if(committed,
                  [&shards](const auto& shard) { return !shards->contains(shard.first); });
  }
  for (const v1::ReplicaStatus& replica : report.status.replicas()) {
    uint64_t& missing = committed[replica.shard()];
    missing -= std::min(missing, replica.applied_index());
  }
  uint64_t entries = 0;
  for (const auto& shard : committed) entries += shard.second;
  return entries;
}

// In the shards whose leaders find the member behind. No commit waits for a standby.
uint64_t EntriesAwaited(const ShardLeaders& leaders, NodeId node,
                        const MemberMetrics::Report& report) {
  uint64_t entries = 0;
  for (const v1::ReplicaStatus& replica : report.status.replicas()) {
    if (report.shards.has_value() && !report.shards->contains(replica.shard())) continue;
    if (leaders.IsBehind(node.value(), replica)) entries += leaders.LagOf(replica);
  }
  return report.is_standby ? 0 : entries;
}

std::vector<NodeProblem> AilmentsOf(NodeId node, const MemberMetrics::Report& report) {
  std::vector<NodeProblem> problems;
  for (const AilmentText& ailment : DescribeAilments(report.status)) {
    using Kind = AilmentText::Kind;
    if (!report.answered && ailment.kind != Kind::kDamage) continue;
    const ProblemKind kind = ailment.kind == Kind::kDamage     ? ProblemKind::kDataDamaged
                             : ailment.kind == Kind::kSickDisk ? ProblemKind::kDiskSick
                                                               : ProblemKind::kLinkBroken;
    const std::string text = report.is_standby && kind == ProblemKind::kDiskSick
                                 ? "has a sick disk. It is a standby, so no client waits for it"
                                 : ailment.text;
    problems.push_back({.kind = kind,
                        .node = node.value(),
                        .message = absl::StrCat("node ", node.value(), " ", text)});
  }
  return problems;
}

void LogLag(NodeId node, uint64_t entries) {
  if (entries == 0) {
    return LogEvent(Severity::kInfo, "member_caught_up",
                    absl::StrCat("node ", node.value(), " has caught up"),
                    {{"member", node.value()}});
  }
  LogEvent(Severity::kWarning, "member_lagging",
           absl::StrCat("node ", node.value(),
                        " is several seconds behind. If it is not catching up after a start, check "
                        "its disk and network"),
           {{"member", node.value()}, {"entries", entries}});
}

}  // namespace

void MemberMetrics::Observe(const Round& round, MonotonicTime now) {
  FindingList findings;
  for (const auto& [node, report] : round) findings.Add(node.value(), report.status);
  absl::MutexLock lock(&mutex_);
  findings_ = ProblemsOfFindings(findings);
  if (now < next_round_) return;
  next_round_ = now + kRoundsApart;
  std::map<NodeId, Member> before = std::exchange(members_, {});
  ShardLeaders leaders;
  for (const auto& [node, report] : round) leaders.Add(node.value(), report.status);
  for (const auto& [node, report] : round) {
    const uint64_t old_lag = before[node].lag_entries;
    const uint64_t awaited = EntriesAwaited(leaders, node, report);
    uint64_t lag = report.answered ? EntriesBehind(committed_, report) : old_lag;
    if (before[node].is_behind) lag = std::max(lag, awaited);
    if ((lag > 0) != (old_lag > 0)) LogLag(node, lag);
    const bool is_standby = report.is_leaving ? before[node].is_standby : report.is_standby;
    members_[node] = {.up = report.answered,
                      .is_standby = is_standby,
                      .is_behind = awaited > 0,
                      .lag_entries = lag,
                      .slow_sync_ms = report.status.slow_sync_ms(),
                      .disk_free_bytes = report.status.disk_free_bytes(),
                      .disk_reserve_bytes = report.status.disk_reserve_bytes(),
                      .clock_offset_micros = report.clock_offset_micros,
                      .ailments = AilmentsOf(node, report)};
  }
  committed_.clear();  // a forced recovery may set a shard back
  for (const auto& member : round) {
    for (const v1::ReplicaStatus& replica : member.second.status.replicas()) {
      uint64_t& committed = committed_[replica.shard()];
      committed = std::max(committed, replica.commit_index());
    }
  }
}

std::vector<NodeProblem> MemberMetrics::Problems() const {
  std::vector<NodeProblem> problems;
  absl::MutexLock lock(&mutex_);
  for (const auto& [node, member] : members_) {
    const auto add = [&problems, id = node.value()](ProblemKind kind, const std::string& text) {
      problems.push_back(
          {.kind = kind, .node = id, .message = absl::StrCat("node ", id, " ", text)});
    };
    problems.insert(problems.end(), member.ailments.begin(), member.ailments.end());
    if (!member.up) {
      if (member.ailments.empty() && !member.is_standby) {
        add(ProblemKind::kMemberLost, "does not answer");
      }
      continue;
    }
    const std::string disk =
        absl::StrCat(member.disk_free_bytes >> 20, " MiB of its disk are free, and it reserves ",
                     member.disk_reserve_bytes >> 20, " MiB");
    if (member.disk_free_bytes < member.disk_reserve_bytes) {
      add(ProblemKind::kDiskFull, "has a nearly full disk: " + disk);
    } else if (member.disk_free_bytes / DiskReserve::kWarnAt < member.disk_reserve_bytes) {
      add(ProblemKind::kDiskFilling, "is running out of disk space: " + disk);
    }
    if (member.slow_sync_ms > 0) {
      add(ProblemKind::kSlowSync,
          absl::StrCat("has a slow disk: a sync took ", member.slow_sync_ms, " ms"));
    }
    if (member.lag_entries > 0) {
      add(ProblemKind::kMemberLagging, "is several seconds behind: check its disk and network");
    }
    if (const int64_t offset = member.clock_offset_micros; std::abs(offset) > kClocksApartMicros) {
      add(ProblemKind::kClockOffset, absl::StrCat("has a clock that is ", std::abs(offset) / 1000,
                                                  offset < 0 ? " ms behind" : " ms ahead"));
    }
  }
  problems.insert(problems.end(), findings_.begin(), findings_.end());
  return problems;
}

void MemberMetrics::WriteMetrics(MetricsText* text) const {
  const auto label = [](NodeId node) { return MetricLabel("member", absl::StrCat(node.value())); };
  absl::MutexLock lock(&mutex_);
  text->Gauge("holdfast_member_up", "1 if the member answered this node's last status request.");
  for (const auto& [node, member] : members_) text->Value(member.up ? 1 : 0, label(node));
  text->Gauge(
      "holdfast_member_ailment",
      "1 if the member has a problem of this kind: data_damaged, disk_sick or link_broken.");
  for (const auto& [node, member] : members_) {
    for (const NodeProblem& ailment : member.ailments) {
      text->Value(1, label(node) + "," + MetricLabel("kind", TypeOfProblem(ailment.kind).name));
    }
  }
  text->Gauge("holdfast_member_lag_entries",
              "Entries that the member has not applied several seconds after their commit.");
  for (const auto& [node, member] : members_) {
    if (member.up) text->Value(member.lag_entries, label(node));
  }
  text->Gauge("holdfast_member_clock_offset_seconds",
              "How far the member's clock is ahead of this node's.");
  for (const auto& [node, member] : members_) {
    if (member.up) text->Micros(member.clock_offset_micros, label(node));
  }
}

}  // namespace holdfast
