#include "tests/cluster/chaos/verdict.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "tests/cluster/chaos/feature_checkers.h"
#include "tests/cluster/chaos/group_checkers.h"
#include "tests/cluster/chaos/group_load.h"
#include "tests/cluster/chaos/push_checkers.h"
#include "tests/cluster/chaos/push_load.h"
#include "tests/cluster/chaos/result_checkers.h"
#include "tests/cluster/chaos/result_load.h"
#include "tests/cluster/chaos/sqs_checkers.h"
#include "tests/cluster/chaos/sqs_load.h"
#include "tests/cluster/chaos/takeover_checkers.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/cluster/chaos/travel_load.h"
#include "tests/cluster/chaos/workflow_checkers.h"
#include "tests/cluster/chaos/workflow_load.h"

namespace holdfast::testing {
namespace {

std::string Told(const Gap& gap) {
  return absl::StrFormat("%.2f s (%s)", absl::ToDoubleSeconds(gap.length), gap.fault);
}

template <class... Values>
void AppendRow(std::string* table, const std::string& name, const Values&... values) {
  absl::StrAppend(table, absl::StrFormat("  %-38s ", name), values..., "\n");
}

// What the clients of clients.h and the duration probes did.
void AppendHistoryRows(const Verdict& verdict, std::string* table) {
  if (!verdict.skipped.empty()) {
    AppendRow(table, "SKIPPED, not permitted here", verdict.skipped.size(), ": ",
              absl::StrJoin(verdict.skipped, ", "));
  }
  AppendRow(table, "unsynced writes taken by power cuts", verdict.writes_cut);
  AppendRow(table, "operations acknowledged", verdict.acknowledged);
  AppendRow(table, "  over beanstalkd's protocol", verdict.by_beanstalkd);
  AppendRow(table, "  refused", verdict.refused);
  AppendRow(table, "  answer lost", verdict.unknown);
  AppendRow(table, "  sent again elsewhere", verdict.repeated);
  AppendRow(table, "longest time without acknowledgement");
  AppendRow(table, "  with a majority", Told(verdict.gaps.with_majority));
  AppendRow(table, "  without", Told(verdict.gaps.without_majority));
  AppendRow(table, "jobs enqueued", verdict.enqueued);
  AppendRow(table, "  deleted", verdict.deleted);
  AppendRow(table, "delays and leases measured", verdict.durations.Text());
}

// The title of each row, and its rule.
using RuleRows = std::vector<std::pair<std::string, std::string>>;

RuleRows RulesOfPlainJobs(const Verdict& verdict) {
  if (verdict.one_attempt) {
    return {{"stranded jobs", kStrandedRule}, {"jobs charged or buried", kChargedRule}};
  }
  return {{"lost", "nothing acknowledged is lost"},
          {"duplicated", "an enqueue is done once"},
          {"ids used twice", "an id is never reused"},
          {"invented or changed", "nothing is invented"},
          {"overlapping leases", "leases do not overlap"},
          {"stale tokens accepted", "a stale token never succeeds"},
          {"handed out after acknowledged delete", "a delete is final"},
          {"handed out before the delay", "nothing is handed out before its delay"},
          {"clusters with wrong durations", DurationErrors::kRule},
          {"counts that do not add up", "counts conserve"}};
}

RuleRows RulesCheckedIn(const Verdict& verdict) {
  RuleRows rules = RulesOfPlainJobs(verdict);
  if (!verdict.checked.empty()) {
    rules.insert(rules.end(), {{"stream messages out of order", kStreamOrderRule},
                               {"revoked streams that got new jobs", kRevokedStreamRule},
                               {"losses counted for a revocation", kRevocationChargeRule},
                               {"ticks with two jobs", kTickRule},
                               {"bursts above the rate", kRateRule},
                               {"twins of a unique job", kUniqueKeyRule},
                               {"pending jobs early, lost or left", kTransactionRule},
                               {"give-backs that left a trace", kGiveBackRule}});
  }
  if (verdict.checked.contains(kTakeoversChecked)) {
    rules.insert(rules.end(), {{"basic jobs with two valid leases", kBasicOneLeaseRule},
                               {"named leases that were taken away", kBasicNamedLeaseRule}});
  }
  if (verdict.checked.contains(kGroupJobsChecked)) {
    rules.insert(rules.end(), {{"jobs that passed one of their group", kGroupOrderRule},
                               {"overlapping leases in a group", kGroupLeaseRule},
                               {"unfinished jobs of groups", kGroupFinishRule}});
  }
  if (verdict.checked.contains(kChainStepsChecked)) {
    rules.insert(rules.end(), {{"steps missing or doubled", kStepOnceRule},
                               {"Completes with two answers", kCompleteRepeatRule},
                               {"travelling jobs lost or doubled", kOnePlaceRule},
                               {"follow-ups missing or doubled", kFollowUpOnceRule},
                               {"early follow-ups", kFollowUpEarlyRule},
                               {"batches with wrong counts", kBatchCountsRule},
                               {"moves that ended wrongly", kMoveEndRule},
                               {"outboxes that did not drain", kOutboxEmptyRule},
                               {"faults in restored backups", kBackupCutRule}});
  }
  if (verdict.checked.contains(kResultsChecked)) {
    rules.insert(rules.end(), {{"results of the wrong attempt", kResultOwnerRule},
                               {"records that readers disagree on", kRecordAgreementRule},
                               {"done jobs that vanished or came back", kRecordStaysRule},
                               {"invented progress", kProgressSentRule},
                               {"waiters answered early or never", kWaiterAnswerRule}});
  }
  if (verdict.checked.contains(kWorkflowsChecked)) {
    rules.insert(rules.end(), {{"workflows with a wrong result", kFlowResultRule},
                               {"children or ends missing or doubled", kFlowStepOnceRule},
                               {"parents that ran too early", kFlowEarlyRule},
                               {"messages stored twice", kFlowMailRule},
                               {"restarts that kept steps", kFlowRestartRule},
                               {"cleanups missing or doubled", kFlowCleanupRule},
                               {"new workflows on old workers", kFlowOldWorkerRule},
                               {"workflows that did not end", kFlowEndRule},
                               {"leftovers of workflows", kFlowLeftoverRule}});
  }
  if (verdict.checked.contains(kPushedJobsChecked)) {
    rules.insert(rules.end(), {{"pushes that never arrived", kPushArrivalRule},
                               {"pushes that passed one of their group", kPushOrderRule},
                               {"events with several copies or ids", kEventOnceRule}});
  }
  if (verdict.checked.contains(kSqsFifoChecked)) {
    rules.insert(rules.end(), {{"SQS messages out of FIFO order", kSqsOrderRule},
                               {"SQS messages lost or stuck", kSqsKeptRule},
                               {"SQS messages doubled or invented", kSqsOnceRule},
                               {"SQS messages back after a delete", kSqsDeleteRule}});
  }
  rules.emplace_back("replicas that differ", "replicas are equal");
  rules.emplace_back("workers idle for too long", "workers do not idle beside ready jobs");
  return rules;
}

}  // namespace

int Verdict::CountOf(const std::string& rule) const {
  return static_cast<int>(
      std::count_if(violations.begin(), violations.end(),
                    [&](const Violation& violation) { return violation.rule == rule; }));
}

void Verdict::Add(const Verdict& other) {
  clusters += other.clusters;
  length += other.length;
  for (const auto& [name, count] : other.faults) faults[name] += count;
  skipped = other.skipped;
  damaged.insert(damaged.end(), other.damaged.begin(), other.damaged.end());
  acknowledged += other.acknowledged;
  by_beanstalkd += other.by_beanstalkd;
  refused += other.refused;
  unknown += other.unknown;
  repeated += other.repeated;
  enqueued += other.enqueued;
  deleted += other.deleted;
  writes_cut += other.writes_cut;
  states_compared += other.states_compared;
  moves_completed += other.moves_completed;
  moves_back += other.moves_back;
  faults_during_moves += other.faults_during_moves;
  gaps.TakeLonger(other.gaps);
  idle.TakeLonger(other.idle);
  for (const auto& [name, pause] : other.pauses) pauses[name] = std::max(pauses[name], pause);
  durations.Add(other.durations);
  for (const auto& [name, count] : other.checked) checked[name] += count;
  violations.insert(violations.end(), other.violations.begin(), other.violations.end());
}

std::string Verdict::Table() const {
  std::string table = absl::StrFormat("seed %d: %d cluster(s) of %d nodes, %.1f minutes\n", seed,
                                      clusters, nodes, absl::ToDoubleMinutes(length));
  const auto row = [&](const std::string& name, const auto&... values) {
    AppendRow(&table, name, values...);
  };
  int injected = 0;
  for (const auto& [name, count] : faults) injected += count;
  row("faults injected", injected);
  for (const auto& [name, count] : faults) row("  " + name, count);
  for (const std::string& story : damaged) row("  bit flips", story);
  if (replicas > 0) {
    row("replicas of a shard", replicas);
    row("faults that began during a move", faults_during_moves);
    row("moves of shards completed", moves_completed);
    row("  back to a former node", moves_back);
  }
  if (!one_attempt) AppendHistoryRows(*this, &table);
  for (const auto& [name, count] : checked) row(name, count);
  int told = 0;
  for (const auto& [name, rule] : RulesCheckedIn(*this)) {
    const int count = CountOf(rule);
    told += count;
    row(name, count);
  }
  if (const int others = static_cast<int>(violations.size()) - told; others > 0) {
    row("other violations", others);
  }
  row("states compared between replicas", states_compared);
  row("longest pause of a worker beside jobs");
  row("  with a majority", Told(idle.with_majority));
  row("  without", Told(idle.without_majority));
  if (!pauses.empty()) row("longest pause of a healthy queue");
  for (const auto& [name, pause] : pauses) {
    row("  " + name, absl::StrFormat("%.2f s", absl::ToDoubleSeconds(pause)));
  }
  if (!one_attempt) return table;
  const auto restarts = faults.find("rolling restart");
  absl::StrAppend(&table, restarts == faults.end() ? 0 : restarts->second, " rolling restarts, ",
                  CountOf(kStrandedRule), " stranded jobs, ", CountOf(kChargedRule),
                  " counted failures\n");
  return table;
}

std::string Verdict::BrokenRules() const {
  std::map<std::string, std::vector<Violation>> by_rule;
  for (const Violation& violation : violations) by_rule[violation.rule].push_back(violation);
  constexpr size_t kShownMax = 20;
  std::string text;
  for (const auto& [rule, found] : by_rule) {
    absl::StrAppend(&text, "VIOLATION rule=\"", rule, "\" count=", found.size(), "\n");
    for (size_t i = 0; i < std::min(found.size(), kShownMax); ++i) {
      absl::StrAppend(&text, "  ", found[i].what, "\n");
    }
  }
  return text;
}

}  // namespace holdfast::testing
