#include "tests/sim/pipelines/pipeline_run.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/pipelines/pipeline_judge.h"
#include "tests/sim/pipelines/pipeline_limits.h"
#include "tests/sim/pipelines/pipeline_plan.h"
#include "tests/sim/pipelines/pipeline_workers.h"
#include "tests/sim/pipelines/pipeline_workload.h"
#include "tests/sim/pipelines/turn_probe.h"
#include "tests/sim/travel/travel_judge.h"
#include "tests/sim/why/why_judge.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kPipelineLookEvery{50'000};
// Longer than a dispatcher's rests at all lanes of a full target, and than a forgotten hold of a
// lane.
constexpr SimTime kPipelineMovesWithin{30'000'000};
// Most runs watch their lasting waits only briefly, and then add the minute to what they read.
constexpr SimTime kStandsBriefly{600'000};
constexpr SimTime kStandsUntilStuck{64'000'000};
constexpr uint64_t kSeedsPerLongStand = 100;
constexpr uint64_t kPipelineStepsMax = 5'000'000;

PipelinePlan PlanOfSchedule(const Schedule& schedule) {
  Prng random(schedule.seed * 0x9e3779b97f4a7c15 + 3);
  return DrawPipelinePlan(schedule.setup, random);
}

class PipelineRun {
 public:
  PipelineRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        plan_(PlanOfSchedule(schedule)),
        limits_(&plan_),
        cluster_(std::make_unique<EngineCluster>(
            schedule, &events_, &timeline_, &stats_, &trace_,
            [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); },
            [this](EngineNode* node, ShardId) {
              limits_.Apply(node);
              return nullptr;
            })),
        checker_(cluster_->checker(ShardId())),
        client_(~schedule.seed, Surroundings()),
        travel_(schedule.setup.shards, &checker_, &stats_),
        workers_(&plan_, &limits_, &client_),
        judge_({schedule.setup.shards, &travel_, &limits_, &workers_, &client_}),
        why_(Surroundings(),
             [this](const std::string& queue, JobId job) { return workers_.FactsOf(queue, job); }),
        workload_(&plan_, &client_, &travel_, &workers_),
        turns_(&client_) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i)
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
  }
  // The nodes hold callbacks of everything else.
  ~PipelineRun() { cluster_.reset(); }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] {
        action.kind == ActionKind::kJobs ? workload_.Operate() : cluster_->Do(action);
      });
    }
    timeline_.At(plan_.quota_from, [this] { limits_.BeginQuota(); });
    timeline_.At(plan_.full_from, [this] {
      limits_.FillDisks();
      ApplyLimits();
    });
    timeline_.At(schedule_.setup.faults_end, [this] {
      cluster_->Heal();
      workers_.Heal();
      judge_.Heal();
      Enter(Phase::kDraining, "everything heals");
    });
    Look();
    while (phase_ != Phase::kDone && !cluster_->violation().has_value()) {
      if (++stats_.steps > kPipelineStepsMax || !events_.RunOne())
        checker_.Fail("bounded steps", missing_);
    }
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    const std::optional<Violation>& violation = cluster_->violation();
    if (trace_.on() && violation.has_value())
      trace_.Line("VIOLATION " + violation->rule + ": " + violation->what);
    return {violation, stats_, Mix(cluster_->hash(), stats_.steps)};
  }

 private:
  enum class Phase : uint8_t { kFaults, kDraining, kAsking, kLifted, kListing, kProbing, kDone };

  PatientClient::Surroundings Surroundings() {
    return {.setup = &schedule_.setup,
            .timeline = &timeline_,
            .checker = &checker_,
            .stats = &stats_,
            .engine_at = [this](Slot slot) { return EngineAt(slot); }};
  }

  // After the faults, clients stay away from nodes that are gone. The probe stays at one node.
  Engine* EngineAt(Slot slot) {
    EngineNode* node = cluster_->Find(phase_ == Phase::kProbing ? probed_ : slot, ShardId());
    if (phase_ != Phase::kFaults && node != nullptr && !cluster_->Serves(*node)) {
      node = cluster_->Find(kLeaderSlot, ShardId());
    }
    return node != nullptr && node->up() ? limits_.EngineOf(node) : nullptr;
  }

  void ApplyLimits() {
    for (Slot slot = 0; slot < schedule_.setup.nodes; ++slot) {
      EngineNode* const node = cluster_->Find(slot, ShardId());
      if (node->up()) limits_.Apply(node);
    }
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [&](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      if (checker_.violation().has_value()) return;
      judge_.Judge(command);
      why_.Apply(command, replay.machine());
    });
    if (is_new) cluster_->checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void Enter(Phase phase, const char* what) {
    if (trace_.on()) trace_.Line(absl::StrCat("*** ", what));
    phase_ = phase;
    moved_ = timeline_.now();
  }

  void Look() {
    timeline_.After(kPipelineLookEvery, [this] { Look(); });
    limits_.Survey(travel_);
    if (std::exchange(changes_, judge_.changes()) != judge_.changes()) moved_ = timeline_.now();
    if (phase_ <= Phase::kDraining && timeline_.now() - moved_ < kStandsBriefly) {
      why_.AskAboutOne(client_.random().Next());
    }
    if (phase_ == Phase::kFaults) return;
    cluster_->Operate();
    missing_ = Missing();
    if (missing_.empty()) {
      complete_ = timeline_.now();
      return Advance();
    }
    if (timeline_.now() > std::max(moved_, complete_) + kPipelineMovesWithin) {
      checker_.Fail(phase_ == Phase::kDraining ? "limits stop no work that makes room" : "progress",
                    missing_);
    }
  }

  // Empty if the phase may end.
  std::string Missing() {
    if (phase_ == Phase::kListing) return "the list of batches has no answer";
    if (phase_ == Phase::kProbing) return turns_.finished() ? "" : "the probe of turns goes on";
    if (phase_ == Phase::kAsking) return why_.idle() ? "" : "why has no answer";
    if (!workload_.idle()) return "a client has no answer";
    if (phase_ == Phase::kLifted) workload_.DeleteBuriedJobs();
    const std::string movable = judge_.FindMovableWork();
    if (!movable.empty()) return movable;
    if (phase_ == Phase::kLifted && !travel_.places().empty()) return "jobs are left";
    return cluster_->Unsettled().value_or("");
  }

  void Advance() {
    if (phase_ == Phase::kDraining) return AskIfStanding();
    if (phase_ == Phase::kProbing) return Enter(Phase::kDone, "the run ends");
    if (phase_ == Phase::kAsking) {
      Enter(Phase::kLifted, "the limits are lifted");
      limits_.Lift();
      ApplyLimits();
      return workload_.LiftCaps();
    }
    Enter(Phase::kListing, "all jobs have ended");
    workers_.Stop();
    client_.Ask(BatchListQuery{.limit = 1000}, [this](const BatchListResult& result) {
      travel_.batches().JudgeList(result.batches);
      Enter(Phase::kProbing, "queues must take turns");
      while (!cluster_->Serves(*cluster_->Find(probed_, ShardId()))) ++probed_;
      turns_.Start();
    });
  }

  void AskIfStanding() {
    const auto is_buried = [](const auto& entry) {
      return entry.second.is_queued() && entry.second.row.state == JobState::kBuried;
    };
    const bool has_drained = std::ranges::all_of(travel_.places(), is_buried);
    const SimTime stood = timeline_.now() - moved_;
    const bool stands_long = schedule_.seed % kSeedsPerLongStand == 0;
    if (!has_drained && stood < (stands_long ? kStandsUntilStuck : kStandsBriefly)) return;
    if (has_drained) ++stats_.drained_runs;
    stats_.heal_micros = stats_.heal_micros_max =
        static_cast<uint64_t>((moved_ - schedule_.setup.faults_end).count());
    Enter(Phase::kAsking, "only lasting waits are left");
    why_.AskAboutAll(has_drained ? WhyJudge::Replicas::kAny : WhyJudge::Replicas::kCurrent,
                     [this, stood, changes = changes_](const WaitFacts& facts) {
                       if (judge_.changes() == changes) JudgeLastingWait(facts, stood);
                     });
  }

  // A problem comes from a lane that has waited too long, or from a Complete that is rejected again
  // and again. PipelineJudge accepts a waiting Complete only if its worker sees such rejections.
  void JudgeLastingWait(WaitFacts facts, SimTime stood) {
    if (!facts.job.has_value()) return;
    const JobId job = facts.job->job.id;
    const bool is_outbox_entry = IsOutboxEntry(facts.job->job);
    const LogDuration waited = facts.lanes.empty() ? LogDuration() : facts.lanes[0].view.waited;
    // Clocks drift, and log time loses the length of an election.
    const LogDuration due =
        stood >= kStandsUntilStuck ? kLaneIsStuckAfter : LogDuration::Micros(stood.count() / 2);
    if (is_outbox_entry &&
        !client_.Expect(waited > due, "a lasting wait raises a problem",
                        absl::StrCat(DescribeCauses(facts), ", for ", waited.micros(), " us"))) {
      return;
    }
    if (is_outbox_entry && waited > kLaneIsStuckAfter) ++stats_.stuck_lanes;
    for (LaneFacts& lane : facts.lanes) {
      if (stood < kStandsUntilStuck) lane.view.waited = lane.view.waited + kLaneIsStuckAfter + due;
    }
    // A group may wait for a job that is asked about too.
    const auto leads_to_action = [job](const WaitCause& cause) {
      return cause.needs_action || (cause.kind == WaitKind::kGroupBuried && cause.job != job);
    };
    client_.Expect(std::ranges::any_of(AllCausesOf(facts), leads_to_action),
                   "a lasting wait asks for action", DescribeCauses(facts));
    ++stats_.lasting_waits;
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  Phase phase_ = Phase::kFaults;
  Slot probed_ = 0;
  const PipelinePlan plan_;
  PipelineLimits limits_;
  std::unique_ptr<EngineCluster> cluster_;
  RaftChecker& checker_;
  PatientClient client_;
  TravelJudge travel_;
  PipelineWorkers workers_;
  PipelineJudge judge_;
  WhyJudge why_;
  PipelineWorkload workload_;
  TurnProbe turns_;
  std::deque<LogReplay> replays_;  // by shard
  uint64_t changes_ = 0;           // as of the last look
  SimTime moved_{0};               // when a job changed last, or the phase began
  SimTime complete_{0};            // when nothing was missing last
  std::string missing_;            // what the phase waits for
};

}  // namespace

RunResult RunPipelines(const Schedule& schedule, std::FILE* trace) {
  return PipelineRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
