#include "tests/sim/workflows/workflow_run.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_views.h"
#include "queue/tables/outbox.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/engine.h"
#include "storage/state_store.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/profile.h"
#include "tests/sim/trace.h"
#include "tests/sim/travel/travel_backup.h"
#include "tests/sim/workflows/workflow_backup.h"
#include "tests/sim/workflows/workflow_judge.h"
#include "tests/sim/workflows/workflow_plan.h"
#include "tests/sim/workflows/workflow_workers.h"
#include "tests/sim/workflows/workflow_workload.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kWorkflowsEndWithin{60'000'000};
constexpr SimTime kWorkflowLookEvery{25'000};
constexpr SimTime kWorkflowBackupAgainAfter{400'000};
constexpr SimTime kWorkflowEchoWithin{300'000};
constexpr uint64_t kWorkflowStepsMax = 4'000'000;

std::string DescribeWithSteps(const AppliedCommand& command) {
  std::string text = Describe(command);
  for (const AppliedCommand::NewStep& added : command.steps) {
    const StepView step = DecodeStep(added.step).value();
    absl::StrAppend(&text, "; job ", added.job.value(), " stores ", std::string(step.name),
                    " of kind ", static_cast<int>(step.kind));
  }
  return text;
}

class WorkflowRun {
 public:
  WorkflowRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        kind_(FindProfile(schedule.profile)->workload),
        plan_(DrawWorkflowPlan(schedule, kind_)),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(
            schedule, &events_, &timeline_, &stats_, &trace_,
            [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); },
            [this](EngineNode* node, ShardId) {
              node->SetFullDisks(full_shards_);
              return nullptr;
            }),
        checker_(cluster_.checker(ShardId())),
        client_(~schedule.seed, {.setup = &schedule.setup,
                                 .timeline = &timeline_,
                                 .checker = &checker_,
                                 .stats = &stats_,
                                 .engine_at = [this](Slot slot) { return EngineAt(slot); }}),
        judge_(&plan_, &client_),
        workers_(&plan_, &client_, &judge_.wakes()),
        workload_(&plan_, &client_, &judge_) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
  }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] {
        action.kind == ActionKind::kJobs ? Operate() : cluster_.Do(action);
      });
    }
    timeline_.At(schedule_.setup.faults_end, [this] { Heal(); });
    workers_.Start();
    while (phase_ != Phase::kDone && !cluster_.violation().has_value()) {
      if (++stats_.steps > kWorkflowStepsMax || !events_.RunOne()) {
        checker_.Fail("bounded steps", Missing());
      }
    }
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    const std::optional<Violation>& violation = cluster_.violation();
    if (trace_.on() && violation.has_value()) {
      trace_.Line("VIOLATION " + violation->rule + ": " + violation->what);
    }
    return {violation, stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  enum class Phase : uint8_t { kFaults, kHealed, kEnding, kLastBackup, kDone };

  // After the faults, clients stay away from nodes that are gone.
  Engine* EngineAt(Slot slot) {
    const EngineNode* const node = cluster_.Find(slot, ShardId());
    const bool is_gone = phase_ != Phase::kFaults && node != nullptr && !cluster_.Serves(*node);
    return cluster_.EngineAt(is_gone ? kLeaderSlot : slot);
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [&](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(DescribeWithSteps(command));
      if (checker_.violation().has_value()) return;
      judge_.Judge(command, replay.machine());
      MaybeEcho(command);
      if (phase_ == Phase::kFaults) workload_.Interfere(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
    if (plan_.full_shards != full_shards_ && stats_.children >= plan_.full_at_child &&
        phase_ == Phase::kFaults) {
      SetFullDisks(plan_.full_shards);
    }
  }

  // --- Faults.

  void Operate() {
    const uint64_t dice = client_.random().Below(20);
    if (dice == 0) return BackUp(static_cast<Slot>(client_.random().Below(schedule_.setup.nodes)));
    if (dice < 10 && plan_.loses_transfers) LoseTransfer();
    workload_.Operate();
  }

  void SubmitAtLeader(ShardId shard, const std::string& command) {
    if (EngineNode* const leader = cluster_.Find(kLeaderSlot, shard))
      leader->Submit(shard, command);
  }

  // Submits a leader's command again, as if a former leader or a slow link had kept it.
  void MaybeEcho(const AppliedCommand& command) {
    const CommandBody& body = command.decoded.command.body;
    const bool is_leaders = std::holds_alternative<DeliverCommand>(body) ||
                            std::holds_alternative<CancelChildrenCommand>(body);
    if (!is_leaders || !client_.random().Chance(1, 12)) return;
    client_.Think(kWorkflowEchoWithin, [this, shard = command.shard,
                                        bytes = EncodeCommand({.request = {}, .body = body})] {
      SubmitAtLeader(shard, bytes);
    });
  }

  // Models a forced recovery: a source takes its next transfer for acknowledged, with one outbox
  // entry. That entry is lost unless it has arrived, and others that have arrived are repeated.
  void LoseTransfer() {
    const uint32_t shards = schedule_.setup.shards;
    for (const auto& [id, member] : judge_.members()) {
      if (member.is_gone || !IsOutboxEntry(member.row) || member.row.travel == Travel::kEnding) {
        continue;
      }
      const ShardId from(static_cast<uint32_t>(id.value() % shards));
      const ShardId to =
          ShardOfLaneEnd(ParseLaneName(member.queue).value_or(LaneEnds()).target, shards);
      if (from == to) continue;
      const uint64_t next = OutboxOf(from.value()).channel(to).acknowledged + 1;
      const AcknowledgeCommand forged = {
          .to = to,
          .transfer = next,
          .answered = next,
          .receipts = {{.entry = {id, AsOutboxEntry(member.row).departure()}}}};
      if (trace_.on()) trace_.Line(absl::StrCat("*** a recovery loses job ", id.value()));
      ++stats_.lost_transfers;
      judge_.NoteForcedRecovery();
      return SubmitAtLeader(from, EncodeCommand({.request = {}, .body = forged}));
    }
  }

  void SetFullDisks(uint64_t shards) {
    full_shards_ = shards;
    for (Slot slot = 0; slot < schedule_.setup.nodes; ++slot) {
      EngineNode* const node = cluster_.Find(slot, ShardId());
      if (node->up()) node->SetFullDisks(shards);
    }
  }

  void Sicken(Slot slot) {
    using enum ActionKind;
    if (phase_ > Phase::kEnding) return;
    constexpr ActionKind kFaults[] = {kCrash,  kPause, kSlowDisk, kFailWrite,
                                      kDeafen, kMute,  kIsolate,  kTransfer};
    Prng& random = client_.random();
    const ActionKind kind = kFaults[random.Below(std::size(kFaults))];
    // A transfer makes the sick node a leader again.
    const Action action = {.at = timeline_.now(),
                           .kind = kind,
                           .node = kind == kTransfer ? kLeaderSlot : slot,
                           .peer = slot,
                           .lasts = SimTime(random.Between(50'000, 400'000)),
                           .n = 100'000};
    cluster_.Do(action);
    timeline_.After(action.lasts + SimTime(random.Below(100'000)), [this, slot] { Sicken(slot); });
  }

  // --- After the faults.

  void Enter(Phase phase, const char* what) {
    if (trace_.on()) trace_.Line(absl::StrCat("*** ", what));
    phase_ = phase;
  }

  void Heal() {
    Enter(Phase::kHealed, "everything heals");
    cluster_.Heal();
    if (kind_ != Workload::kLastingWorkflows) {
      workers_.Heal();
    } else if (schedule_.setup.lost_minority == 0) {
      Sicken(static_cast<Slot>(client_.random().Below(schedule_.setup.nodes)));
    }
    workload_.EndPauses();
    Look();
  }

  const Outbox& OutboxOf(size_t shard) const {
    return TravelQueries(replays_[shard].machine()).outbox();
  }

  // Empty if the phase may end.
  std::string Missing() {
    if (!workload_.idle()) return "a client has no answer";
    for (const auto& [id, member] : judge_.members()) {
      if (judge_.IsStranded(member)) continue;
      // A full disk may hold up the child whose end a stopping parent awaits.
      const bool reports =
          full_shards_ != 0 && member.row.travel >= Travel::kResult && !member.IsStopping();
      if (!member.is_over() && (phase_ != Phase::kHealed || reports)) return member.Name();
    }
    if (phase_ == Phase::kHealed) return "";
    if (workload_.enqueues()) return "an enqueue has no answer";
    const auto has_garbage = [](const LogReplay& each) { return each.machine().HasGarbage(); };
    if (std::ranges::any_of(replays_, has_garbage)) return "purged rows are left";
    return phase_ == Phase::kEnding ? "" : cluster_.Unsettled().value_or("");
  }

  void Look() {
    timeline_.After(kWorkflowLookEvery, [this] { Look(); });
    cluster_.Operate();
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    if (span > kWorkflowsEndWithin) {
      checker_.Fail(full_shards_ != 0 ? "results pass a full disk" : "every workflow ends",
                    Missing());
    }
    // A backup that has crashed leaves its pause behind.
    for (size_t i = 0; i < replays_.size() && phase_ < Phase::kLastBackup; ++i) {
      if (workload_.idle() && OutboxOf(i).paused(replays_[i].machine().now()))
        workload_.EndPauses();
    }
    if (phase_ >= Phase::kEnding && workload_.idle()) workload_.EndWaits();
    if (Missing().empty()) Advance();
  }

  void Advance() {
    if (phase_ == Phase::kHealed) {
      Enter(Phase::kEnding, "the disks have room");
      SetFullDisks(0);
      if (kind_ == Workload::kLastingWorkflows || judge_.members().empty()) workload_.StartRoot();
    } else if (phase_ == Phase::kEnding) {
      Enter(Phase::kLastBackup, "all workflows have ended");
    } else if (timeline_.now() >= next_backup_) {
      next_backup_ = timeline_.now() + kWorkflowBackupAgainAfter;
      BackUp(kLeaderSlot);
    }
  }

  void BackUp(Slot slot) {
    EngineNode* const node = cluster_.Find(slot, ShardId());
    if (node == nullptr || !node->up()) return;
    if (trace_.on()) trace_.Line(absl::StrCat("*** a backup begins at node ", node->slot()));
    const uint32_t shards = schedule_.setup.shards;
    const bool is_last = phase_ == Phase::kLastBackup;
    PinBackup(node, shards, [=, this, changes = judge_.changes()](const StateSnapshot& rows) {
      if (checker_.violation().has_value()) return;
      const size_t left = JudgeWorkflowBackup(rows, shards, judge_, client_);
      // An enqueue that a cap has rejected may be repeated late.
      if (!is_last || changes != judge_.changes()) return;
      client_.Expect(left == 0, "no job or key is left behind", absl::StrCat(left, " rows"));
      judge_.JudgeCleanups();
      Enter(Phase::kDone, "the run ends");
    });
  }

  const Schedule& schedule_;
  const Workload kind_;
  const WorkflowPlan plan_;
  Phase phase_ = Phase::kFaults;
  uint64_t full_shards_ = 0;
  SimTime next_backup_{0};
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  RaftChecker& checker_;
  PatientClient client_;
  WorkflowJudge judge_;
  WorkflowWorkers workers_;
  WorkflowWorkload workload_;
  std::deque<LogReplay> replays_;  // by shard
};

}  // namespace

RunResult RunWorkflows(const Schedule& schedule, std::FILE* trace) {
  return WorkflowRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
