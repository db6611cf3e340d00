#include "tests/sim/scale/standby/standby_run.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "server/cluster/members/standbys.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/operator.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/standby/commit_history.h"
#include "tests/sim/scale/standby/failover.h"
#include "tests/sim/scale/standby/protection_judge.h"
#include "tests/sim/scale/standby/standby_faults.h"
#include "tests/sim/scale/standby/standby_plan.h"
#include "tests/sim/scale/standby/switch_over.h"
#include "tests/sim/scale/standby/traffic.h"
#include "tests/sim/scale/standby/transfer_judge.h"

namespace holdfast::sim::scale {
namespace {

std::vector<NodeId> NodesAfter(uint32_t last, size_t count) {
  std::vector<NodeId> nodes;
  while (nodes.size() < count) nodes.emplace_back(++last);
  return nodes;
}

class StandbyRun {
 public:
  StandbyRun(uint64_t seed, std::FILE* trace)
      : plan_(DrawStandbyPlan(seed)), world_(trace), random_(seed ^ 0x57a9) {
    cluster_.hooks().on_committed = [this](ShardId shard, const raft::Entry& entry) {
      const CommitHistory::Effects effects = history_.OnCommitted(shard, entry);
      for (const auto& [source, target] : effects.delivered) faults_.OnDelivered(source, target);
      for (const ShardPair& pair : effects.acknowledged) transfers_.OnAcknowledged(pair);
    };
  }

  RunResult Run() {
    world_.Trace(Describe(plan_));
    AddStandbys();
    world_.Advance(kStandbyFaultsBegin - kSecond);
    traffic_.Start();
    BeginEpisodes();
    if (plan_.probes_barriers) protection_.ProbeBarriers();
    world_.Advance(kSecond);
    faults_.Schedule(plan_.troubles);
    world_.Advance(plan_.faults_end - world_.now());
    if (AwaitProtection()) RunFinale();
    return world_.Result();
  }

 private:
  void AddStandbys() {
    for (const NodeId id : NodesAfter(plan_.shape.founders, plan_.shape.spares)) {
      cluster_.Desert(id);  // the clients stay at home
      world_.After(plan_.joins[id.value() - plan_.shape.founders - 1], [this, id] {
        admin_.Insist({.kind = MemberChange::Kind::kAdd,
                       .node = id,
                       .address = absl::StrCat("node-", id.value(), ":1"),
                       .as_standby = true},
                      [this, id](const MembersView&) { admin_.Join(&cluster_.node(id)); });
      });
    }
  }

  // Their workers have holders, whose leases a new leader must keep.
  void BeginEpisodes() {
    if (is_ending_) return;
    world_.After(DrawUpTo(random_, 8 * kSecond), [this] { BeginEpisodes(); });
    clients_.BeginEpisode(random_.Next(), {});
  }

  // Waits for the calm, and then for all healthy standbys. False: a rule is broken.
  bool AwaitProtection() {
    const auto has_recovered = [this](const auto& node) {
      return faults_.HasLastingFault(node->id()) || faults_.IsWell(node->id(), world_.now());
    };
    const auto is_calm = [&] {
      return faults_.have_all_begun() && cluster_.IsCalm(world_.now() - kSecond) &&
             admin_.is_idle() && std::ranges::all_of(cluster_.nodes(), has_recovered);
    };
    if (!world_.AdvanceUntil(is_calm, 60 * kSecond)) {
      world_.Fail("progress", "a change of the members is never made");
    }
    std::vector<NodeId> healthy = StandbysOf(cluster_.members());
    std::erase_if(healthy, [this](NodeId node) { return faults_.HasLastingFault(node); });
    const auto is_protected = [this](NodeId node) { return protection_.IsProtected(node); };
    world_.AdvanceUntil([&] { return std::ranges::all_of(healthy, is_protected); }, 15 * kSecond);
    for (const NodeId node : healthy) {
      ++world_.stats().protected_standbys;
      if (is_protected(node)) continue;
      world_.Fail("a healthy standby becomes protected",
                  absl::StrCat("node ", node.value(), " is not"));
    }
    return world_.Advance(0);
  }

  void RunFinale() {
    const std::vector<NodeId> successors = NodesAfter(plan_.shape.founders, plan_.successors);
    if (plan_.finale == Finale::kFailover) return failover_.Run(&cluster_.node(successors[0]));
    if (plan_.finale == Finale::kSwitchOver && !SwitchOverTo(successors)) return;
    is_ending_ = true;
    if (!traffic_.Drain()) return;
    if (!world_.AdvanceUntil([this] { return clients_.IsIdle(); }, 60 * kSecond)) {
      clients_.FailAsStuck();
    }
  }

  bool SwitchOverTo(const std::vector<NodeId>& successors) {
    // A disk counts as sick for a while after it has recovered, and its node refuses to lead.
    const auto counts_as_sick = [this](const auto& node) {
      return !faults_.HasLastingFault(node->id()) &&
             node->process()->agent().facts()->at(node->id()).ailments.has_sick_disk;
    };
    world_.AdvanceUntil([&] { return std::ranges::none_of(cluster_.nodes(), counts_as_sick); },
                        60 * kSecond);
    clients_.BeginEpisode(random_.Next(), {.habit = Clients::Habit::kHold});
    faults_.Schedule(plan_.switch_over.troubles);
    if (!switch_over_.Run(successors, plan_.switch_over) || !AwaitProtection()) return false;
    const std::vector<NodeId> founders = NodesAfter(0, plan_.shape.founders);
    const auto is_dead = [this](NodeId node) { return faults_.IsDead(node); };
    if (!plan_.switch_over.returns || std::ranges::any_of(founders, is_dead)) return true;
    return switch_over_.Run(founders, {});
  }

  const StandbyPlan plan_;
  World world_;
  Prng random_;
  Cluster cluster_{&world_, plan_.shape};
  Clients clients_{&cluster_};
  Operator admin_{&cluster_};
  StandbyFaults faults_{&cluster_, &clients_, &admin_, plan_.successors};
  Traffic traffic_{&cluster_, &faults_};
  CommitHistory history_{&cluster_};
  ProtectionJudge protection_{&cluster_, &history_};
  TransferJudge transfers_{&cluster_, &history_, &faults_};
  SwitchOver switch_over_{&cluster_, &admin_, &traffic_};
  Failover failover_{&cluster_, &faults_};
  bool is_ending_ = false;
};

}  // namespace

RunResult RunStandby(uint64_t seed, std::FILE* trace) { return StandbyRun(seed, trace).Run(); }

}  // namespace holdfast::sim::scale
