#include "tests/sim/engine/engine_run.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "tests/sim/engine/feature_workloads.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/history/history_trial.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/why/why_judge.h"
#include "tests/support/checkers.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kProgressWithin{12'000'000};
constexpr SimTime kLookEvery{10'000};
constexpr SimTime kOperateEvery{50'000};
constexpr SimTime kDrainEvery{150'000};
// More than log time changes between two entries.
constexpr SimTime kLogTimeWithin{2'000'000};
constexpr size_t kHealedEnqueues = 10;
constexpr uint64_t kStepsMax = 5'000'000;

class EngineRun {
 public:
  EngineRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_,
                 [this](ShardId, const raft::Entry& entry) {
                   if (history_ != nullptr) history_->OnCommitted(entry);
                   if (why_ == nullptr) return;
                   replay_.Apply(entry, [this](const AppliedCommand& command) {
                     why_->Apply(command, replay_.machine());
                   });
                 }) {}

  RunResult Run() {
    if (schedule_.setup.job_features) {
      features_.emplace(schedule_.seed, Surroundings());
      // These workers poll without a name, so no node lists them.
      why_ = std::make_unique<WhyJudge>(Surroundings(),
                                        [](const std::string&, JobId) { return WorkerFacts(); });
    }
    if (schedule_.setup.history_per_100 > 0) {
      history_ = std::make_unique<HistoryTrial>(schedule_.seed, Surroundings(), &cluster_, &trace_);
    }
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] { Do(action); });
    }
    timeline_.At(schedule_.setup.faults_end, [this] { Heal(); });
    const SimTime end = schedule_.setup.faults_end + kProgressWithin;
    RaftChecker& checker = cluster_.checker(ShardId());
    while (!done_ && !checker.violation().has_value()) {
      if (++stats_.steps > kStepsMax) checker.Fail("bounded steps", "a run that does not end");
      if (!events_.RunOne() || timeline_.now() > end) {
        checker.Fail(
            "progress",
            absl::StrCat(cluster_.Unsettled().value_or(Unfinished() == nullptr ? "the run goes on"
                                                                               : Unfinished()),
                         " ", kProgressWithin.count() / 1000, " ms after everything healed"));
      }
    }
    if (done_) Judge();
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    if (trace_.on() && checker.violation().has_value()) {
      trace_.Line("VIOLATION " + checker.violation()->rule + ": " + checker.violation()->what);
    }
    return {checker.violation(), stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  PatientClient::Surroundings Surroundings() {
    return {.setup = &schedule_.setup,
            .timeline = &timeline_,
            .checker = &cluster_.checker(ShardId()),
            .stats = &stats_,
            .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }};
  }

  void Do(const Action& action) {
    const bool is_history =
        action.kind == ActionKind::kJobs && action.n % 100 < schedule_.setup.history_per_100;
    is_history ? history_->Operate() : cluster_.Do(action);
  }

  // nullptr once all clients are done.
  const char* Unfinished() {
    if (!cluster_.clients().drained()) return "jobs are left";
    if (history_ != nullptr && history_->Unfinished() != nullptr) return history_->Unfinished();
    if (why_ != nullptr && !why_->idle()) return "why has no answer";
    return features_.has_value() ? features_->Unfinished() : nullptr;
  }

  void Heal() {
    if (trace_.on()) trace_.Line("*** everything heals");
    cluster_.Heal();
    answered_before_ = cluster_.clients().answered();
    Enqueue();
    Operate();
    Look();
  }

  // Enqueues do not stop until some of them are answered: progress is due under load.
  void Enqueue() {
    if (cluster_.clients().answered() >= answered_before_ + kHealedEnqueues) {
      enqueues_ended_ = true;
      return;
    }
    cluster_.clients().Enqueue();
    timeline_.After(schedule_.setup.heal_write_every, [this] { Enqueue(); });
  }

  void Operate() {
    cluster_.Operate();
    timeline_.After(kOperateEvery, [this] { Operate(); });
  }

  void Look() {
    const bool settled = enqueues_ended_ && !cluster_.Unsettled().has_value();
    if (settled && stats_.heal_micros == 0) {
      const auto span = timeline_.now() - schedule_.setup.faults_end;
      stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
      if (why_ != nullptr) why_->AskAboutAll(WhyJudge::Replicas::kAny);
      Drain();
      if (features_.has_value()) features_->Finish();
      if (history_ != nullptr) history_->Finish();
    }
    if (settled && Unfinished() == nullptr) {
      done_ = true;
      return;
    }
    timeline_.After(kLookEvery, [this] { Look(); });
  }

  // It leaves the jobs alone while `why` is asked about them.
  void Drain() {
    const bool is_asking = why_ != nullptr && !why_->idle();
    if (!is_asking) cluster_.clients().Drain();
    timeline_.After(is_asking ? kLookEvery : kDrainEvery, [this] { Drain(); });
  }

  void Judge() {
    cluster_.clients().GiveUpAll();
    // LogTimeJudge has seen how log time runs. What it differs by is no violation.
    const SimTime within = cluster_.log_time(ShardId()).difference_max() + kLogTimeWithin;
    const std::vector<testing::Violation> violations = testing::CheckAll(
        cluster_.clients().history(), {.clock_difference_micros = within.count()});
    if (violations.empty()) return;
    cluster_.checker(ShardId()).Fail(violations[0].rule, testing::Describe(violations, 3));
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  std::optional<FeatureWorkloads> features_;  // outlives the nodes, which hold its callbacks
  std::unique_ptr<HistoryTrial> history_;     // the same
  std::unique_ptr<WhyJudge> why_;             // the same
  LogReplay replay_{ShardId(), 1};            // for why_
  EngineCluster cluster_;
  size_t answered_before_ = 0;
  bool enqueues_ended_ = false;
  bool done_ = false;
};

}  // namespace

RunResult RunEngine(const Schedule& schedule, std::FILE* trace) {
  return EngineRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
