#include "tests/sim/topic_run.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/prng.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/pusher.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/lost_nodes.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/topic_judge.h"
#include "tests/sim/topic_workload.h"
#include "tests/sim/trace.h"

namespace holdfast::sim {
namespace {

// Shorter than a pusher's lease, so a job that is stranded shows.
constexpr SimTime kTopicDrainsWithin{50'000'000};
constexpr SimTime kTopicLookEvery{25'000};
constexpr uint64_t kTopicStepsMax = 4'000'000;

// A pusher whose receiver fails most first tries, so that jobs stay after their copies.
class TopicReplica final : private PushSender {
 public:
  TopicReplica(EngineNode* node, ShardId shard, TopicJudge* judge)
      : node_(node),
        judge_(judge),
        pusher_(node->at(shard).shard().works(), &node->engine(), this) {
    pusher_.Start();
  }

 private:
  void Send(PushAttempt attempt, PushAnswered done) override {
    judge_->OnRequest(attempt);
    const bool fails = attempt.tries <= Prng(attempt.job.id.value()).Below(3);
    const uint64_t number = ++requests_;
    in_flight_[number] = std::move(done);
    node_->Later(SimTime(5'000), [this, number, fails] {
      std::move(in_flight_.extract(number).mapped())({.status_code = fails ? 500u : 200u});
    });
  }

  EngineNode* const node_;
  TopicJudge* const judge_;
  Pusher pusher_;
  uint64_t requests_ = 0;
  std::map<uint64_t, PushAnswered> in_flight_;  // a crash drops them
};

class TopicRun {
 public:
  TopicRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(
            schedule, &events_, &timeline_, &stats_, &trace_,
            [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); },
            [this](EngineNode* node, ShardId shard) { return StartPusher(node, shard); }),
        checker_(cluster_.checker(ShardId())),
        client_(~schedule.seed,
                {.setup = &schedule.setup,
                 .timeline = &timeline_,
                 .checker = &checker_,
                 .stats = &stats_,
                 .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }}),
        workload_(&client_),
        judge_(workload_.topic(), &checker_, &stats_) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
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
    FindLostNodes();
    while (!is_done_ && !cluster_.violation().has_value()) {
      if (++stats_.steps > kTopicStepsMax || !events_.RunOne()) {
        checker_.Fail("bounded steps", judge_.Missing());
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
  std::shared_ptr<void> StartPusher(EngineNode* node, ShardId shard) {
    return std::make_shared<TopicReplica>(node, shard, &judge_);
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      judge_.Judge(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void FindLostNodes() {
    timeline_.After(kLostNodesEvery, [this] { FindLostNodes(); });
    for (uint32_t i = 0; i < schedule_.setup.shards; ++i) {
      ReportLostNodes(&cluster_, ShardId(i), [this] { return client_.random().Chance(1, 4); });
    }
  }

  void Look() {
    timeline_.After(kTopicLookEvery, [this] { Look(); });
    cluster_.Operate();
    if (workload_.idle() && !std::exchange(has_lifted_, true)) workload_.LiftLimits();
    std::string missing = workload_.idle() ? judge_.Missing() : "a client has no answer";
    if (missing.empty()) missing = cluster_.Unsettled().value_or("");
    is_done_ = missing.empty();
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    if (!is_done_ && span > kTopicDrainsWithin) {
      checker_.Fail("each subscribing queue gets each matching job", missing);
    }
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  RaftChecker& checker_;
  PatientClient client_;
  TopicWorkload workload_;
  TopicJudge judge_;
  std::deque<LogReplay> replays_;  // by shard
  bool has_lifted_ = false;
  bool is_done_ = false;
};

}  // namespace

RunResult RunTopics(const Schedule& schedule, std::FILE* trace) {
  return TopicRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
