#include "tests/sim/scale/standby/transfer_judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/scale/standby/standby_plan.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kStandbyDelayMax = 5 * kSecond;

}  // namespace

TransferJudge::TransferJudge(Cluster* cluster, const CommitHistory* history,
                             const StandbyFaults* faults)
    : cluster_(cluster), world_(cluster->world()), history_(history), faults_(faults) {
  Watch();
}

void TransferJudge::Watch() {
  world_.After(200 * kMillisecond, [this] { Watch(); });
  for (const auto& [pair, transfers] : history_->transfers()) {
    if (transfers.delivered.size() > transfers.acknowledged.size()) Judge(pair);
  }
}

void TransferJudge::OnAcknowledged(const ShardPair& pair) {
  if (!cluster_->IsCalm(world_.now())) return;
  Judge(pair);
  ++world_.stats().timed_transfers;
  const int64_t skip_time = SkipTimeOf(pair).value_or(0);
  const int64_t delivered_at = history_->transfers().at(pair).tries.front();
  world_.stats().skipping_transfers += skip_time != 0 && skip_time < delivered_at ? 1 : 0;
}

std::optional<int64_t> TransferJudge::SkipTimeOf(const ShardPair& pair) const {
  const MembersView& members = cluster_->members();
  const ShardId target = pair.second;
  int64_t skip_time = 0;
  for (const auto& [node, member] : members.members) {
    // A standby that has just lost that role may have been waited for, too.
    if (!member.is_standby && cluster_->node(node).is_founder()) continue;
    if (faults_->IsDead(node)) {
      const int64_t lacks_since =
          history_->LacksSince(members.ReplicaOf(node), target).value_or(world_.now());
      const int64_t since = std::max(lacks_since, cluster_->judge(target).led_since());
      skip_time = std::max(skip_time, since + kStandbyDelayMax);
    } else if (!faults_->IsWell(node, history_->transfers().at(pair).tries.front())) {
      return std::nullopt;
    }
  }
  return skip_time;
}

void TransferJudge::Judge(const ShardPair& pair) {
  const auto& [source, target] = pair;
  const CommitHistory::Transfers& transfers = history_->transfers().at(pair);
  const int64_t began =
      std::max({transfers.tries.front(), cluster_->calm_from(), cluster_->judge(source).led_since(),
                cluster_->judge(target).led_since()});
  // Across regions, the barrier and the acknowledgement take several round trips by themselves.
  const int64_t slack =
      500 * kMillisecond + (cluster_->is_stretched() ? 10 : 1) * RoundTripOf(cluster_->shape());
  const int64_t late = world_.now() - slack;
  if (late <= began) return;
  const auto fail = [&](const char* rule) {
    world_.Fail(rule, absl::StrCat("transfer ", transfers.delivered.size(), " from shard ",
                                   pair.first.value(), " to ", pair.second.value(),
                                   " has waited since ", began / kMillisecond, " ms"));
  };
  // A barrier from before these leaders may time out. The repeat's barrier then waits for a later
  // entry, but no further repeat gains time.
  const auto first_try = std::ranges::lower_bound(transfers.tries, began);
  const int64_t asked = first_try == transfers.tries.end() ? began : *first_try;
  if (late > asked + kStandbyDelayMax) fail("a standby delays a transfer by 5 s at most");
  if (late > SkipTimeOf(pair).value_or(kForGood)) fail("a dead standby delays the outbox once");
}

}  // namespace holdfast::sim::scale
