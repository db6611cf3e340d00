#include "tests/sim/push/push_run.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"
#include "server/services/push/push_calls.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/lost_nodes.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/obstacle_trial.h"
#include "tests/sim/push/pause_judge.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/push/push_log_judge.h"
#include "tests/sim/push/push_receivers.h"
#include "tests/sim/push/push_replica.h"
#include "tests/sim/push/push_request_judge.h"
#include "tests/sim/push/push_workload.h"

namespace holdfast::sim {
namespace {

// Shorter than a pusher's lease, so a job that is stranded shows.
constexpr SimTime kPushesEndWithin{20'000'000};
// Far less than the timeout of the trial's requests.
constexpr SimTime kPushTrialWithin{20'000'000};
// A pusher that does not spare a dead subscriber would show by then.
constexpr SimTime kPushTrialAtLeast{400'000};
constexpr size_t kConcurrentPushesAtLeast = 4;
constexpr SimTime kPushLookEvery{25'000};
constexpr uint64_t kPushStepsMax = 2'000'000;

std::string DescribePushStep(const SettlePushCommand& command) {
  std::string text =
      absl::StrCat("  step ", static_cast<int>(command.step), " of job ", command.held.job.value(),
                   " with token ", command.held.token.value(), ", delay ", command.delay.micros());
  const PushStatuses statuses = DecodePushStatuses(command.statuses).value();
  for (const SubscriberStatus& status : statuses.subscribers) {
    absl::StrAppend(&text, "; ", status.name, " in state ", static_cast<int>(status.state), ", ",
                    status.failures, " of ", status.tries, " failed");
  }
  return text;
}

class PushRun {
 public:
  PushRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(
            schedule, &events_, &timeline_, &stats_, &trace_,
            [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); },
            [this](EngineNode* node, ShardId shard) { return StartPusher(node, shard); }),
        checker_(cluster_.checker(ShardId())),
        around_{.setup = &schedule.setup,
                .timeline = &timeline_,
                .checker = &checker_,
                .stats = &stats_,
                .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }},
        client_(~schedule.seed, around_),
        log_judge_(&history_, &checker_, &stats_),
        request_judge_(&history_, around_),
        receivers_(&history_, &request_judge_, &client_),
        workload_(&history_, &receivers_, &client_),
        pauses_(&checker_),
        obstacles_(&client_) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
  }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] { Do(action); });
    }
    timeline_.At(schedule_.setup.faults_end, [this] {
      if (trace_.on()) trace_.Line("*** everything heals");
      cluster_.Heal();
      receivers_.Heal();
      phase_began_ = timeline_.now();
      Look();
    });
    FindLostNodes();
    while (phase_ != Phase::kDone && !cluster_.violation().has_value()) {
      if (++stats_.steps > kPushStepsMax || !events_.RunOne()) {
        checker_.Fail("bounded steps", missing_);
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
  enum class Phase : uint8_t {
    kClients,
    kJobs,
    kReports,
    kTrial,
    kResume,
    kPace,
    kObstacle,
    kDone
  };

  std::shared_ptr<void> StartPusher(EngineNode* node, ShardId shard) {
    const auto replica = std::make_shared<PushReplica>(
        node, shard,
        PushReplica::Parts{&receivers_, &request_judge_, &pauses_, &obstacles_, &trace_});
    pushers_[{node->slot(), shard}] = replica;
    return replica;
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this](const AppliedCommand& command) {
      const auto* const step = std::get_if<SettlePushCommand>(&command.decoded.command.body);
      if (trace_.on()) trace_.Line(Describe(command));
      if (trace_.on() && step != nullptr) trace_.Line(DescribePushStep(*step));
      log_judge_.Judge(command);
      pauses_.Note(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void Do(const Action& action) {
    if (action.kind == ActionKind::kJobs) return workload_.Operate();
    if (action.kind == ActionKind::kCrash && schedule_.setup.gentle) return StopGently(action);
    cluster_.Do(action);
  }

  // Ends the process once its pushers have drained. Only one node is away at a time.
  void StopGently(Action action) {
    const EngineNode* const node = cluster_.Find(action.node, ShardId());
    if (node == nullptr || draining_ > 0 || timeline_.now() <= stopped_until_) return;
    if (trace_.on()) trace_.Line(absl::StrCat("*** node ", node->slot(), " begins to stop"));
    action.node = node->slot();
    for (uint32_t i = 0; i < schedule_.setup.shards; ++i) {
      const std::shared_ptr<PushReplica> pusher = pushers_[{action.node, ShardId(i)}].lock();
      if (pusher == nullptr) continue;
      ++draining_;
      pusher->Stop([this, action] {
        timeline_.After(SimTime(0), [this, action] {
          if (--draining_ > 0) return;
          ++stats_.graceful_stops;
          stopped_until_ = timeline_.now() + action.lasts;
          cluster_.Do(action);
        });
      });
    }
  }

  // Except in gentle runs and the last two trials, a node that still runs can be judged lost.
  void FindLostNodes() {
    timeline_.After(kLostNodesEvery, [this] { FindLostNodes(); });
    for (uint32_t i = 0; i < schedule_.setup.shards; ++i) {
      ReportLostNodes(&cluster_, ShardId(i), [this] {
        return !schedule_.setup.gentle && phase_ < Phase::kPace && client_.random().Chance(1, 4);
      });
    }
  }

  // Empty if the phase is over.
  std::string Missing() const {
    if (!workload_.idle() || reports_due_ > 0) return "a client has no answer";
    if (draining_ > 0) return "a pusher does not drain";
    if (phase_ == Phase::kTrial) return MissingInTrial();
    if (phase_ == Phase::kResume) return trial_.held.empty() ? "" : UnfinishedInTrial();
    if (phase_ == Phase::kPace) return UnfinishedInTrial();
    if (phase_ == Phase::kObstacle) return obstacles_.Missing();
    if (phase_ != Phase::kJobs) return "";
    for (const auto& [id, job] : history_.jobs) {
      if (!job.is_pending() || job.queue->settings.back().subscribers.empty()) continue;
      return absl::StrCat("job ", id.value(), " is still in state ",
                          static_cast<int>(job.row.state), " of ", job.queue->name);
    }
    if (!receivers_.idle()) return "an acknowledgement has no answer";
    const std::string copy = log_judge_.MissingCopy();
    return copy.empty() ? cluster_.Unsettled().value_or("") : copy;
  }

  std::string MissingInTrial() const {
    uint64_t arrived = 0;
    for (const auto& [id, job] : history_.jobs) {
      if (job.queue->name == trial_.queue && (job.has_left || job.done.contains(trial_.healthy))) {
        ++arrived;
      }
    }
    if (arrived < trial_.jobs) return absl::StrCat(trial_.healthy, " has only ", arrived, " jobs");
    return timeline_.now() < phase_began_ + kPushTrialAtLeast ? "the trial goes on" : "";
  }

  std::string UnfinishedInTrial() const {
    uint64_t done = 0;
    for (const auto& [id, job] : history_.jobs) {
      if (job.queue->name == trial_.queue && job.has_left) ++done;
    }
    return done == trial_.jobs ? "" : absl::StrCat(trial_.queue, " has done only ", done, " jobs");
  }

  // A new leader may misjudge what its predecessor has left in the backlog, once.
  void JudgePace(bool is_over) {
    const PushReceivers::SteadyServer& server = receivers_.steady_server();
    if (server.repeats >= std::max<size_t>(server.senders.size(), 1)) {
      checker_.Fail("a serial receiver sees no repeats", absl::StrCat(server.repeats, " repeats"));
    }
    if (is_over && !server.is_serial && server.most_open < kConcurrentPushesAtLeast) {
      checker_.Fail("a concurrent receiver gets many requests",
                    absl::StrCat("at most ", server.most_open));
    }
  }

  void Look() {
    timeline_.After(kPushLookEvery, [this] { Look(); });
    cluster_.Operate();
    missing_ = Missing();
    const SimTime lasted = timeline_.now() - phase_began_;
    if (phase_ == Phase::kPace) JudgePace(missing_.empty());
    if (missing_.empty()) return BeginNextPhase();
    if (phase_ == Phase::kResume && lasted > kPushTrialWithin) {
      checker_.Fail("a resume ends a hold", missing_);
    }
    if (phase_ == Phase::kTrial && lasted > kPushTrialWithin) {
      checker_.Fail("a dead subscriber holds up no other", missing_);
    }
    if (phase_ != Phase::kTrial && phase_ != Phase::kObstacle && lasted > kPushesEndWithin) {
      checker_.Fail("every job ends or is buried", missing_);
    }
  }

  void BeginNextPhase() {
    phase_ = static_cast<Phase>(static_cast<int>(phase_) + 1);
    phase_began_ = timeline_.now();
    if (phase_ == Phase::kJobs) workload_.LiftLimits();
    if (phase_ == Phase::kTrial) trial_ = workload_.BeginTrial();
    if (phase_ == Phase::kResume && !trial_.held.empty()) {
      request_judge_.OnResume(trial_.held);
      workload_.Resume(trial_);
    }
    if (phase_ == Phase::kPace) BeginPaceTrial();
    if (phase_ == Phase::kObstacle) {
      workload_.EndTrial();
      obstacles_.Begin(ObstacleTrial::Subscribers::kWebhook);
    }
    if (phase_ != Phase::kReports) return;
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    for (const auto& [id, job] : history_.jobs) {
      if (!job.statuses.subscribers.empty() && (!job.has_left || id.value() % 5 == 0)) Read(job);
    }
  }

  void BeginPaceTrial() {
    trial_ = workload_.BeginPaceTrial();
    Prng& random = client_.random();
    if (!receivers_.steady_server().is_serial || random.Chance(1, 2)) return;
    Action transfer;
    transfer.kind = ActionKind::kTransfer;
    transfer.node = kLeaderSlot;
    transfer.peer = static_cast<Slot>(random.Below(schedule_.setup.nodes));
    transfer.n = random.Next();
    timeline_.After(SimTime(random.Between(50'000, 400'000)),
                    [this, transfer] { cluster_.Do(transfer); });
  }

  void Read(const PushedJob& job) {
    ++reports_due_;
    client_.Call(
        [this, &job](Engine* engine, ExecuteDone done) {
          ReadPushReport(engine, job.row.id, job.queue->name,
                         [this, &job, done = std::move(done)](PushReport report) mutable {
                           ExecuteResult result;
                           result.status = report.found.status;
                           if (result.status.ok()) JudgeReport(job, report);
                           std::move(done)(std::move(result));
                         });
        },
        [this](const Outcome&) { --reports_due_; });
  }

  // The history profile judges whether a job that has left has a record.
  void JudgeReport(const PushedJob& job, const PushReport& report) {
    bool is_right =
        job.has_left || report.statuses.size() == job.queue->settings.back().subscribers.size();
    for (const SubscriberStatus& status : report.statuses) {
      ++stats_.statuses_read;
      const SubscriberStatus* const logged = StatusIn(job.statuses, status.name);
      const SubscriberStatus expected = logged == nullptr ? SubscriberStatus() : *logged;
      is_right = is_right && status.state == expected.state && status.tries == expected.tries &&
                 status.status_code == expected.status_code;
    }
    client_.Expect(is_right, "a report has the logged statuses",
                   absl::StrCat("job ", job.row.id.value()));
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  PushHistory history_;
  EngineCluster cluster_;
  RaftChecker& checker_;
  const PatientClient::Surroundings around_;
  PatientClient client_;
  PushLogJudge log_judge_;
  PushRequestJudge request_judge_;
  PushReceivers receivers_;
  PushWorkload workload_;
  PauseJudge pauses_;
  ObstacleTrial obstacles_;
  std::deque<LogReplay> replays_;  // by shard
  std::map<std::pair<Slot, ShardId>, std::weak_ptr<PushReplica>> pushers_;
  size_t draining_ = 0;  // pushers
  SimTime stopped_until_{0};
  Phase phase_ = Phase::kClients;
  SimTime phase_began_{0};
  std::string missing_;  // what the phase waits for
  size_t reports_due_ = 0;
  PushWorkload::Trial trial_;
};

}  // namespace

RunResult RunPush(const Schedule& schedule, std::FILE* trace) {
  return PushRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
