#include "server/services/metrics/standby_metrics.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "replication/node/standby_watch.h"
#include "server/cluster/placement/placement_words.h"
#include "server/cluster/status/standby_status.h"

namespace holdfast {
namespace {

// From this lag on, a leader may let jobs move without the standby.
constexpr absl::Duration kProtectionEndsAtLag = absl::Microseconds(StandbyWatch::kSkipAfterMicros);
// Longer than a round trip between distant regions.
constexpr absl::Duration kStandbyIsSlowAtLag = absl::Milliseconds(400);
// Three rounds, because the lag of a slow standby rises and falls.
constexpr absl::Duration kStandbyStaysSlowFor = absl::Seconds(15);

// Empty if nothing is known to be wrong with the standby's own node.
std::string FaultOfStandby(const StandbyMetrics::Round& round, NodeId node) {
  if (round.standbys.at(node) == DiskId()) return "it has not joined yet. Start it with --join";
  if (round.damaged.contains(node)) return kStandbyIsDamaged;
  // In an idle cluster it lacks nothing, but it could not take over.
  if (round.silent.contains(node)) {
    return "it cannot be reached. For the cause, run holdfast cluster status";
  }
  const auto own = round.reports.find(node);
  if (own == round.reports.end()) return "";
  const std::string unfit = WhyUnfitToServe(own->second.status);
  return unfit.empty() ? WhyNoRoomForFailover(own->second.status) : unfit;
}

std::string WhyStandbyIsBehind(absl::Duration lag) {
  if (lag < kProtectionEndsAtLag || lag == absl::InfiniteDuration()) {
    return "it is still catching up. If this lasts, check its disk and network";
  }
  return absl::StrCat("it is up to ", absl::ToInt64Seconds(absl::Ceil(lag, absl::Seconds(1))),
                      " s behind. Check its disk and network");
}

std::string UnprotectedText(NodeId node, const std::string& cause) {
  return absl::StrCat("standby ", node.value(), " is not protected: ", cause);
}

}  // namespace

std::string StandbyMetrics::Judge(const Round& round, NodeId node, MonotonicTime now,
                                  Standby* standby) {
  standby->complete_until.resize(round.shards, MonotonicTime::InfinitePast());
  std::vector<LeaderReport> leaders(round.shards);
  for (const auto& [from, report] : round.reports) AddLeaderReports(from, report.status, &leaders);
  std::vector<ShardId> leaderless;
  bool is_protected = true;
  absl::Duration lag;
  absl::Duration awaited_lag;  // in the shards whose leaders still wait for it
  for (uint32_t shard = 0; shard < round.shards; ++shard) {
    if (round.watched.has_value() && !round.watched->contains(shard)) continue;
    const LeaderReport& leader = leaders[shard];
    if (leader.replica == nullptr) {
      leaderless.emplace_back(shard);
      continue;
    }
    const v1::StandbyStatus* const found = leader.Of(node);
    is_protected &= found != nullptr && found->is_protected();
    // A leader may still report on a disk that has been replaced.
    if (found != nullptr && found->has_lag() && standby->disk != DiskId()) {
      const absl::Duration reported =
          absl::Seconds(found->lag().seconds()) + absl::Nanoseconds(found->lag().nanos());
      standby->complete_until[shard] = round.reports.at(leader.leader).asked - reported;
      if (reported < kProtectionEndsAtLag) awaited_lag = std::max(awaited_lag, reported);
    }
    lag = std::max(lag, now - standby->complete_until[shard]);
  }
  if (awaited_lag >= kStandbyIsSlowAtLag) {
    standby->slow_lag = awaited_lag;
    standby->slow_until = now + kStandbyStaysSlowFor;
  }
  if (std::string fault = FaultOfStandby(round, node); !fault.empty()) return fault;
  if (!leaderless.empty()) {
    return absl::StrCat("this node reaches no leader of ", ShardsInWords(leaderless),
                        ". holdfast cluster status shows which nodes are down");
  }
  return is_protected && lag < kProtectionEndsAtLag ? "" : WhyStandbyIsBehind(lag);
}

void StandbyMetrics::Observe(const Round& round, MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  observed_at_ = now;
  watches_all_ = !round.watched.has_value();
  std::erase_if(standbys_, [&](const auto& one) { return !round.standbys.contains(one.first); });
  for (const auto& [node, disk] : round.standbys) {
    Standby& standby = standbys_[node];
    if (standby.disk != disk) standby.complete_until.clear();
    standby.disk = disk;
    standby.cause = Judge(round, node, now, &standby);
    standby.unprotected_since = standby.cause.empty() ? MonotonicTime::InfiniteFuture()
                                                      : std::min(standby.unprotected_since, now);
    const bool is_problem = standby.unprotected_since + kGrace <= now;
    if (is_problem && !standby.is_problem) {
      LogEvent(Severity::kWarning, "standby_unprotected", UnprotectedText(node, standby.cause),
               {{"member", node.value()}});
    } else if (standby.is_problem && !is_problem) {
      LogEvent(Severity::kInfo, "standby_protected",
               absl::StrCat("standby ", node.value(), " is protected"), {{"member", node.value()}});
    }
    standby.is_problem = is_problem;
  }
}

void StandbyMetrics::AwaitRound(MonotonicTime since, absl::Duration patience) const {
  const auto has_come = [this, since] {
    mutex_.AssertReaderHeld();
    return observed_at_ >= since;
  };
  absl::MutexLock lock(&mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(&has_come), patience);
}

std::vector<NodeProblem> StandbyMetrics::Problems() const {
  std::vector<NodeProblem> problems;
  absl::MutexLock lock(&mutex_);
  for (const auto& [node, standby] : standbys_) {
    if (!standby.is_problem) continue;
    problems.push_back({.kind = ProblemKind::kStandbyUnprotected,
                        .node = node.value(),
                        .message = UnprotectedText(node, standby.cause)});
  }
  return problems;
}

std::optional<StandbyMetrics::Slow> StandbyMetrics::Slowest(MonotonicTime now) const {
  std::optional<Slow> slowest;
  absl::MutexLock lock(&mutex_);
  for (const auto& [node, standby] : standbys_) {
    if (now < standby.slow_until && (!slowest.has_value() || standby.slow_lag > slowest->lag)) {
      slowest = Slow{.node = node, .lag = standby.slow_lag};
    }
  }
  return slowest;
}

void StandbyMetrics::WriteMetrics(MonotonicTime now, MetricsText* text) const {
  const auto label = [](NodeId node) { return MetricLabel("member", absl::StrCat(node.value())); };
  const auto lag_of = [now](const Standby& standby) {
    return now - std::ranges::min(standby.complete_until);
  };
  absl::MutexLock lock(&mutex_);
  text->Gauge("holdfast_standby_lag_seconds",
              "The standby has every change that is older than this. No sample while unknown.");
  for (const auto& [node, standby] : standbys_) {
    if (!watches_all_ || lag_of(standby) == absl::InfiniteDuration()) continue;
    const absl::Duration lag = absl::Ceil(lag_of(standby), absl::Milliseconds(1));
    text->Micros(absl::ToInt64Microseconds(lag), label(node));
  }
  text->Gauge("holdfast_standby_protected",
              "1 if the standby could take over, and would keep each job in transit.");
  for (const auto& [node, standby] : standbys_) {
    if (!watches_all_) continue;
    const bool is_protected = standby.cause.empty() && lag_of(standby) < kProtectionEndsAtLag;
    text->Value(is_protected ? 1 : 0, label(node));
  }
}

}  // namespace holdfast
