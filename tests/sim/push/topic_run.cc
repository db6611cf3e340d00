#include "tests/sim/push/topic_run.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/pusher.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/lost_nodes.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/obstacle_trial.h"
#include "tests/sim/push/pause_judge.h"
#include "tests/sim/push/push_reply.h"
#include "tests/sim/push/send_back_judge.h"
#include "tests/sim/push/send_back_workload.h"
#include "tests/sim/push/topic_judge.h"
#include "tests/sim/push/topic_workload.h"
#include "tests/sim/trace.h"

namespace holdfast::sim {
namespace {

// Shorter than a pusher's lease, so a job that is stranded shows.
constexpr SimTime kTopicDrainsWithin{50'000'000};
constexpr SimTime kTopicLookEvery{25'000};
constexpr uint64_t kTopicStepsMax = 4'000'000;

// A pusher whose requests go to a model.
class TopicReplica final : private PushSender {
 public:
  // Also gets the time of the last entry that this replica has applied.
  using Receiver = std::function<PushReply(const PushAttempt&, LogTime)>;

  TopicReplica(EngineNode* node, ShardId shard, Receiver receiver)
      : node_(node),
        host_(node->at(shard).shard().works()),
        receiver_(std::move(receiver)),
        pusher_(host_, &node->engine(), this) {
    pusher_.Start();
  }

 private:
  void Send(PushAttempt attempt, PushAnswered done) override {
    const PushReply reply = receiver_(attempt, host_->machine().now());
    const uint64_t number = ++requests_;
    in_flight_[number] = std::move(done);
    node_->Later(reply.after, [this, number, answer = reply.answer] {
      std::move(in_flight_.extract(number).mapped())(answer);
    });
  }

  EngineNode* const node_;
  LeaderWorkHost* const host_;
  const Receiver receiver_;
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
        judge_(workload_.topic(), &checker_, &stats_),
        pauses_(&checker_),
        send_back_judge_(schedule.seed, &checker_, &stats_),
        send_backs_(&send_back_judge_, &client_),
        obstacles_(&client_) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
  }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      timeline_.At(action.at, [this, &action] {
        if (action.kind != ActionKind::kJobs) return cluster_.Do(action);
        workload_.Operate();
        if (SendsBack()) send_backs_.Operate();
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
  bool SendsBack() const { return schedule_.seed % 2 == 1; }

  std::shared_ptr<void> StartPusher(EngineNode* node, ShardId shard) {
    return std::make_shared<TopicReplica>(
        node, shard, [this](const PushAttempt& attempt, LogTime applied) {
          pauses_.OnRequest(attempt, applied);
          PushReply reply = Receive(attempt);
          if (trace_.on()) {
            trace_.Line(absl::StrCat("subscriber ", attempt.subscriber, " of ", attempt.queue,
                                     " gets job ", attempt.job.id.value(),
                                     ", and will respond with ", reply.answer.status_code));
          }
          return reply;
        });
  }

  PushReply Receive(const PushAttempt& attempt) {
    if (attempt.queue == ObstacleTrial::kQueue) return obstacles_.Receive(attempt);
    if (attempt.queue == send_back_judge_.queues().topic) {
      PushReply reply = send_backs_.Receive(attempt);
      send_back_judge_.OnRequest(attempt, reply.answer);
      return reply;
    }
    judge_.OnRequest(attempt);
    // Most first tries fail, so that jobs stay after their copies.
    const bool fails = attempt.tries <= Prng(attempt.job.id.value()).Below(3);
    return {SimTime(5'000), {.status_code = fails ? 500u : 200u}};
  }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      judge_.Judge(command);
      pauses_.Note(command);
      if (SendsBack()) send_back_judge_.Judge(command);
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void FindLostNodes() {
    timeline_.After(kLostNodesEvery, [this] { FindLostNodes(); });
    for (uint32_t i = 0; i < schedule_.setup.shards; ++i) {
      ReportLostNodes(&cluster_, ShardId(i),
                      [this] { return !has_drained_ && client_.random().Chance(1, 4); });
    }
  }

  void Look() {
    timeline_.After(kTopicLookEvery, [this] { Look(); });
    cluster_.Operate();
    if (has_drained_) {
      is_done_ = SendsBack() || obstacles_.Missing().empty();
      return;
    }
    if (SendsBack() && send_backs_.idle()) send_backs_.Repair();
    if (workload_.idle() && !std::exchange(has_lifted_, true)) workload_.LiftLimits();
    const bool is_idle = workload_.idle() && send_backs_.idle();
    std::string missing = is_idle ? judge_.Missing() : "a client has no answer";
    if (missing.empty()) missing = send_back_judge_.Missing();
    if (missing.empty()) missing = cluster_.Unsettled().value_or("");
    has_drained_ = missing.empty();
    if (has_drained_ && !SendsBack())
      obstacles_.Begin(ObstacleTrial::Subscribers::kWebhookAndQueue);
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    if (!has_drained_ && span > kTopicDrainsWithin) {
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
  PauseJudge pauses_;
  SendBackJudge send_back_judge_;
  SendBackWorkload send_backs_;
  ObstacleTrial obstacles_;
  std::deque<LogReplay> replays_;  // by shard
  bool has_lifted_ = false;
  bool has_drained_ = false;
  bool is_done_ = false;
};

}  // namespace

RunResult RunTopics(const Schedule& schedule, std::FILE* trace) {
  return TopicRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
