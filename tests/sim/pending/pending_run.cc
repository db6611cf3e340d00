#include "tests/sim/pending/pending_run.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/message_client.h"
#include "tests/sim/messages/queued_jobs.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/pending/pending_judge.h"
#include "tests/sim/pending/pending_workload.h"
#include "tests/sim/why/why_judge.h"

namespace holdfast::sim {
namespace {

// Some seeds commit little during their faults.
constexpr SimTime kTransactionsAfterHealing{700'000};
constexpr SimTime kPendingEndsWithin{30'000'000};
constexpr SimTime kPendingLookEvery{25'000};
constexpr uint64_t kPendingStepsMax = 2'000'000;

class PendingRun {
 public:
  PendingRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_,
                 [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); }) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
    why_.emplace(Surroundings(), [](const std::string&, JobId) { return WorkerFacts(); });
  }

  RunResult Run() {
    orders_.Start();
    mails_.Start();
    client_.Repeat(SimTime(200'000), [this](const MessageClient::Done& done) {
      why_->AskAboutOne(client_.random().Next());
      done();
    });
    for (const Action& action : schedule_.actions) {
      if (action.kind == ActionKind::kJobs) continue;
      timeline_.At(action.at, [this, &action] { cluster_.Do(action); });
    }
    const SimTime healed = schedule_.setup.faults_end;
    timeline_.At(healed, [this] {
      if (trace_.on()) trace_.Line("*** everything heals");
      cluster_.Heal();
      Look();
    });
    timeline_.At(healed + kTransactionsAfterHealing, [this] { client_.Stop(); });
    while (!missing_.empty() && !cluster_.violation().has_value()) {
      if (++stats_.steps > kPendingStepsMax || !events_.RunOne() ||
          timeline_.now() > healed + kPendingEndsWithin) {
        cluster_.checker(ShardId()).Fail("progress", missing_);
      }
    }
    const SimTime healing = std::max(timeline_.now() - healed, SimTime(0));
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(healing.count());
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    return {cluster_.violation(), stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  PatientClient::Surroundings Surroundings() {
    return {.setup = &schedule_.setup,
            .timeline = &timeline_,
            .checker = &cluster_.checker(ShardId()),
            .stats = &stats_,
            .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }};
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this, &replay](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      if (cluster_.violation().has_value()) return;
      jobs_.Apply(command);
      why_->Apply(command, replay.machine());
      if (!command.outcome.replayed) judge_.Judge(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  // Empty at the end.
  std::string Missing() {
    if (!client_.has_stopped()) return "a client has no answer";
    for (const std::string& missing : {orders_.Drain(jobs_), mails_.Drain(jobs_)}) {
      if (!missing.empty()) return missing;
    }
    return cluster_.Unsettled().value_or("");
  }

  void Look() {
    timeline_.After(kPendingLookEvery, [this] { Look(); });
    cluster_.Operate();
    missing_ = Missing();
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  std::deque<LogReplay> replays_;  // by shard
  std::optional<WhyJudge> why_;    // outlives the nodes, which hold its callbacks
  EngineCluster cluster_;
  PatientClient patient_{~schedule_.seed, Surroundings()};
  MessageClient client_{&patient_, nullptr};
  // The seed is part of the names, so the queues meet in different shards.
  PendingWorkload orders_{absl::StrCat("orders-", schedule_.seed), &client_};
  PendingWorkload mails_{absl::StrCat("mails-", schedule_.seed), &client_};
  QueuedJobs jobs_{&cluster_.checker(ShardId()), &stats_};
  PendingJudge judge_{&jobs_};
  std::string missing_ = "the faults go on";
};

}  // namespace

RunResult RunPending(const Schedule& schedule, std::FILE* trace) {
  return PendingRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
