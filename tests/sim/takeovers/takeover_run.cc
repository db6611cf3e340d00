#include "tests/sim/takeovers/takeover_run.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "queue/model/queue_options.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/message_client.h"
#include "tests/sim/messages/queued_jobs.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/takeovers/slot_worker.h"
#include "tests/sim/takeovers/takeover_judge.h"

namespace holdfast::sim {
namespace {

// Some seeds commit little during their faults.
constexpr SimTime kTakeoverJobsAfterHealing{500'000};
constexpr SimTime kTakeoversEndWithin{60'000'000};
constexpr SimTime kTakeoverLookEvery{25'000};
constexpr uint64_t kTakeoverStepsMax = 2'000'000;
constexpr uint64_t kTakeoverWorkers = 4;

class TakeoverRun {
 public:
  TakeoverRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_,
                 [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); }) {
    const auto is_held = [this](const LeaseRef& lease) {
      return std::any_of(workers_.begin(), workers_.end(),
                         [&lease](const SlotWorker& worker) { return worker.Holds(lease); });
    };
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
      judges_.emplace_back(&jobs_, is_held);
    }
    for (uint64_t i = 0; i < kTakeoverWorkers; ++i) {
      workers_.emplace_back(patient_.random().Next(), Surroundings(), &queues_);
    }
  }

  RunResult Run() {
    for (const std::string& queue : queues_) Produce(queue);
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
    timeline_.At(healed + kTakeoverJobsAfterHealing, [this] { client_.Stop(); });
    while (!missing_.empty() && !cluster_.violation().has_value()) {
      if (++stats_.steps > kTakeoverStepsMax || !events_.RunOne() ||
          timeline_.now() > healed + kTakeoversEndWithin) {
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

  void Produce(const std::string& queue) {
    QueueOptions options;
    options.retry = AsOwnPolicy(RetryPolicy());
    client_.Require(PutQueueOptionsCommand{queue, options}, [this, &queue] {
      client_.Repeat(SimTime(200'000), [this, &queue](const MessageClient::Done& done) {
        std::vector<JobSpec> jobs(client_.random().Between(1, 2));
        for (JobSpec& job : jobs) job.lease = client_.PickMillis({150, 300, 600});
        client_.Send(queue, jobs, QueueRevision(), [done](const Outcome&) { done(); });
      });
      // Each shard with a queue has now reached the newest feature level.
      if (++queues_made_ < queues_.size()) return;
      for (SlotWorker& worker : workers_) worker.Connect();
    });
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this, shard](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      if (cluster_.violation().has_value()) return;
      jobs_.Apply(command);
      if (!command.outcome.replayed) judges_[shard.value()].Judge(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  // Empty at the end. The workers never rest, so the replicas may never all be level.
  std::string Missing() const {
    if (queues_made_ < queues_.size() || !client_.has_stopped()) return "a client has no answer";
    for (const std::string& queue : queues_) {
      const QueuedJobs::Rows& rows = jobs_.RowsOf(queue);
      if (!rows.empty()) return absl::StrCat("job ", rows.begin()->first.value(), " is not done");
    }
    return "";
  }

  void Look() {
    timeline_.After(kTakeoverLookEvery, [this] { Look(); });
    cluster_.Operate();
    missing_ = Missing();
  }

  const Schedule& schedule_;
  // The seed is part of the names, so the queues meet in different shards.
  const std::vector<std::string> queues_ = {absl::StrCat("images-", schedule_.seed),
                                            absl::StrCat("videos-", schedule_.seed)};
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  std::deque<LogReplay> replays_;     // by shard
  std::deque<TakeoverJudge> judges_;  // the same
  std::deque<SlotWorker> workers_;    // outlive the nodes, which hold their callbacks
  EngineCluster cluster_;
  PatientClient patient_{~schedule_.seed, Surroundings()};
  MessageClient client_{&patient_, nullptr};
  QueuedJobs jobs_{&cluster_.checker(ShardId()), &stats_};
  size_t queues_made_ = 0;
  std::string missing_ = "the faults go on";
};

}  // namespace

RunResult RunTakeovers(const Schedule& schedule, std::FILE* trace) {
  return TakeoverRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
