#include "tests/sim/scale/standby/protection_judge.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/cluster/members/standbys.h"
#include "server/engine/engine.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {

ProtectionJudge::ProtectionJudge(Cluster* cluster, const CommitHistory* history)
    : cluster_(cluster),
      world_(cluster->world()),
      history_(history),
      random_(cluster->shape().seed ^ 0xba44),
      passed_(cluster->shape().shards) {
  cluster->hooks().on_synced = [this](NodeId node, const LogWrite& write) {
    OnSynced(node, write);
  };
  Watch();
}

std::optional<StandbyProgress> ProtectionJudge::ReportOf(NodeId standby, ShardId shard) const {
  Replica* const leader = cluster_->judge(shard).Leader();
  if (leader == nullptr || leader->group().applied().term < history_->TermOf(shard)) {
    return std::nullopt;
  }
  for (const StandbyProgress& report : leader->group().standbys()->Progress()) {
    if (report.replica == cluster_->members().ReplicaOf(standby)) return report;
  }
  return std::nullopt;
}

bool ProtectionJudge::IsProtected(NodeId standby) const {
  for (uint32_t shard = 0; shard < cluster_->shape().shards; ++shard) {
    const std::optional<StandbyProgress> report = ReportOf(standby, ShardId(shard));
    if (!report.has_value() || !report->is_protected) return false;
  }
  return true;
}

void ProtectionJudge::Watch() {
  world_.After(100 * kMillisecond, [this] { Watch(); });
  for (const NodeId standby : StandbysOf(cluster_->members())) Judge(standby);
}

void ProtectionJudge::OnSynced(NodeId node, const LogWrite& write) {
  const ClusterMember* const member = cluster_->members().Find(node);
  if (member == nullptr || !member->is_standby) return;
  uint64_t count = 0;
  for (const raft::Entry& entry : write.entries) count += AcknowledgementsIn(entry).size();
  if (count == 0 && !write.reset.has_value()) return;
  if (Judge(node)) world_.stats().protected_acknowledgements += count;
}

bool ProtectionJudge::Judge(NodeId standby) {
  bool is_protected = true;
  for (uint32_t shard = 0; shard < cluster_->shape().shards; ++shard) {
    const std::optional<StandbyProgress> report = ReportOf(standby, ShardId(shard));
    if (report.has_value()) JudgeReport(standby, ShardId(shard), *report);
    is_protected &= report.has_value() && report->is_protected;
  }
  const ReplicaId replica = cluster_->members().ReplicaOf(standby);
  for (const auto& [pair, transfers] : history_->transfers()) {
    const uint64_t acknowledged = history_->AcknowledgedAt(replica, pair);
    const uint64_t delivered = history_->DeliveredAt(replica, pair);
    if (acknowledged <= delivered) continue;
    ++world_.stats().unprotected_gaps;
    if (!is_protected) break;
    world_.Fail("a protected standby has each delivery",
                absl::StrCat("node ", standby.value(), " has ", acknowledged,
                             " acknowledgements in shard ", pair.first.value(), ", but ", delivered,
                             " deliveries in shard ", pair.second.value()));
  }
  return is_protected;
}

void ProtectionJudge::JudgeReport(NodeId standby, ShardId shard, const StandbyProgress& report) {
  const int64_t now = world_.now();
  const int64_t lag = now - history_->LacksSince(report.replica, shard).value_or(now);
  const LogIndex synced = history_->SyncedAt(report.replica, shard);
  const auto fail = [&](const char* rule, const std::string& claim) {
    world_.Fail(rule, absl::StrCat("node ", standby.value(), " has shard ", shard.value(),
                                   " through ", synced.value(), " and is ", lag / kMillisecond,
                                   " ms behind, but ", claim));
  };
  if (report.lag_micros.has_value() && lag > 0) {
    ++world_.stats().standby_lags;
    if (*report.lag_micros < lag) {
      fail("the lag is never understated",
           absl::StrCat("the leader reports ", *report.lag_micros / kMillisecond, " ms"));
    }
  }
  if (report.is_protected &&
      (lag >= StandbyWatch::kSkipAfterMicros || synced < passed_[shard.value()])) {
    fail("protection is never claimed falsely",
         absl::StrCat("is protected after a barrier at ", passed_[shard.value()].value()));
  }
}

void ProtectionJudge::ProbeBarriers() {
  world_.After(100 * kMillisecond, [this] { ProbeBarriers(); });
  for (const auto& node : cluster_->nodes()) {
    if (!node->is_awake()) continue;
    for (const auto& replica : node->process()->replicas()) {
      const bool is_deposed =
          replica->group().leading() && replica.get() != cluster_->judge(replica->id()).Leader();
      if (is_deposed || random_.Chance(1, 40)) Probe(node->process(), replica->id());
    }
  }
}

void ProtectionJudge::Probe(Process* at, ShardId shard) {
  const auto done = [this, shard, before = history_->committed(shard)](const QueryStatus& barrier) {
    if (!barrier.status.ok()) return;
    ++world_.stats().standby_barriers;
    passed_[shard.value()] = std::max(passed_[shard.value()], before);
    // The leader is still within its own call.
    world_.After(0, [this] {
      for (const NodeId standby : StandbysOf(cluster_->members())) Judge(standby);
    });
  };
  at->engine().Ask(StandbyBarrierQuery{.shard = shard}, done);
}

}  // namespace holdfast::sim::scale
