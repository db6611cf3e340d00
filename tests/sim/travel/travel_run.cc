#include "tests/sim/travel/travel_run.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/travel/travel_backup.h"
#include "tests/sim/travel/travel_judge.h"
#include "tests/sim/travel/travel_workload.h"

namespace holdfast::sim {
namespace {

// Longer than the pause that a crashed backup leaves behind.
constexpr SimTime kArrivalsWithin{30'000'000};
constexpr SimTime kTravelLookEvery{25'000};
constexpr SimTime kBackupAgainAfter{400'000};
constexpr SimTime kEchoWithin{300'000};
constexpr uint64_t kTravelStepsMax = 2'000'000;

class TravelRun {
 public:
  TravelRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_,
                 [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); }),
        checker_(cluster_.checker(ShardId())),
        client_(~schedule.seed,
                {.setup = &schedule.setup,
                 .timeline = &timeline_,
                 .checker = &checker_,
                 .stats = &stats_,
                 .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }}),
        judge_(schedule.setup.shards, &checker_, &stats_),
        workload_(schedule.setup.shards, &client_, &judge_, [this] { BackUp([] {}); }) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i)
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
  }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] {
        action.kind == ActionKind::kJobs ? workload_.Operate() : cluster_.Do(action);
      });
    }
    timeline_.At(schedule_.setup.faults_end, [this] {
      if (trace_.on()) trace_.Line("*** everything heals");
      cluster_.Heal();
      Look();
    });
    const SimTime end = schedule_.setup.faults_end + kArrivalsWithin;
    while (phase_ != Phase::kDone && !cluster_.violation().has_value()) {
      if (++stats_.steps > kTravelStepsMax) checker_.Fail("bounded steps", missing_);
      if (!events_.RunOne() || timeline_.now() > end) {
        checker_.Fail(phase_ == Phase::kBlocked ? "a blocked target holds up no other" : "progress",
                      missing_);
      }
    }
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    const std::optional<Violation>& violation = cluster_.violation();
    if (trace_.on() && violation.has_value())
      trace_.Line("VIOLATION " + violation->rule + ": " + violation->what);
    return {violation, stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  enum class Phase : uint8_t { kClients, kBlocked, kUnblocked, kListing, kLastBackup, kDone };

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      judge_.Judge(command);
      MaybeEcho(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  // Submits a leader's command again, as if a former leader or a slow link had kept it.
  void MaybeEcho(const AppliedCommand& command) {
    const CommandBody& body = command.decoded.command.body;
    const bool is_leaders = std::holds_alternative<DeliverCommand>(body) ||
                            std::holds_alternative<AcknowledgeCommand>(body) ||
                            std::holds_alternative<FinishBatchCommand>(body);
    if (!is_leaders || !client_.random().Chance(1, 12)) return;
    client_.Think(kEchoWithin, [this, shard = command.shard,
                                bytes = EncodeCommand({.request = {}, .body = body})] {
      EngineNode* const leader = cluster_.Find(kLeaderSlot, shard);
      if (leader != nullptr) leader->Submit(shard, bytes);
    });
  }

  void BackUp(std::function<void()> judged) {
    const Setup& setup = schedule_.setup;
    const auto slot = static_cast<Slot>(client_.random().Below(setup.nodes));
    EngineNode* const node =
        cluster_.Find(phase_ == Phase::kLastBackup ? kLeaderSlot : slot, ShardId());
    if (node == nullptr || !node->up()) return;
    if (trace_.on()) trace_.Line(absl::StrCat("*** a backup begins at node ", node->slot()));
    TakeBackup(node, {setup.shards, &judge_, &checker_, &stats_}, std::move(judged));
  }

  void BackUpAtLast() {
    BackUp([this] { phase_ = Phase::kDone; });
    timeline_.After(kBackupAgainAfter, [this] { BackUpAtLast(); });
  }

  // Empty if everything has arrived, except in the queue `blocked`.
  std::string Travelling(std::string_view blocked) {
    for (const auto& [id, place] : judge_.places()) {
      if (place.is_waiting_letter()) return place.body + " still waits to become a letter";
      if (place.target.empty() || place.target == blocked) continue;
      return absl::StrCat(place.body, " is still in the outbox, for ", place.target);
    }
    const BatchJudge::Batch* const batch = judge_.batches().Owing(
        [blocked](const BatchJudge::Batch&, const std::string& queue) { return queue == blocked; });
    return batch == nullptr ? "" : batch->name + " has ended without its follow-ups";
  }

  // Empty if the phase is over.
  std::string Missing() {
    if (!workload_.idle()) return "a client has no answer";
    // In a few runs, a pause has to end by itself.
    if (judge_.IsAnyOutboxPaused() && schedule_.seed % 64 != 0) {
      workload_.EndPauses();
      return "an outbox is paused";
    }
    if (phase_ == Phase::kBlocked) return Travelling(workload_.blocked_target());
    if (phase_ == Phase::kClients) return "";
    if (workload_.FinishMembers()) return "a batch has jobs left";
    const std::string travelling = Travelling("");
    return travelling.empty() ? cluster_.Unsettled().value_or("") : travelling;
  }

  void Look() {
    timeline_.After(kTravelLookEvery, [this] { Look(); });
    cluster_.Operate();
    if (phase_ > Phase::kUnblocked) return;
    missing_ = Missing();
    if (!missing_.empty()) return;
    if (phase_ == Phase::kClients) {
      phase_ = Phase::kBlocked;
      workload_.BlockOneTarget();
    } else if (phase_ == Phase::kBlocked) {
      phase_ = Phase::kUnblocked;
      if (!Travelling("").empty()) ++stats_.blocked_targets;
      workload_.Unblock();
    } else {
      JudgeEnd();
    }
  }

  void JudgeEnd() {
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    phase_ = Phase::kListing;
    missing_ = "the list of batches has no answer";
    client_.Ask(BatchListQuery{.limit = 1000}, [this](const BatchListResult& result) {
      judge_.batches().JudgeList(result.batches);
      phase_ = Phase::kLastBackup;
      missing_ = "the last backup does not succeed";
      BackUpAtLast();
    });
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  RaftChecker& checker_;
  PatientClient client_;
  TravelJudge judge_;
  TravelWorkload workload_;
  std::deque<LogReplay> replays_;  // by shard
  Phase phase_ = Phase::kClients;
  std::string missing_;  // what the phase waits for
};

}  // namespace

RunResult RunTravel(const Schedule& schedule, std::FILE* trace) {
  return TravelRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
