#include "tests/sim/messages/message_run.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "queue/model/command.h"
#include "server/engine/shard/pacing/submission.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/delete_judge.h"
#include "tests/sim/messages/fifo_judge.h"
#include "tests/sim/messages/fifo_workload.h"
#include "tests/sim/messages/message_client.h"
#include "tests/sim/messages/queued_jobs.h"
#include "tests/sim/messages/retention_judge.h"
#include "tests/sim/messages/retention_workload.h"
#include "tests/sim/messages/standard_judge.h"
#include "tests/sim/messages/standard_workload.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {
namespace {

// Some seeds commit little during their faults.
constexpr SimTime kBusyAfterHealing{700'000};
constexpr SimTime kMessagesEndWithin{30'000'000};
constexpr SimTime kMessageLookEvery{25'000};
constexpr uint64_t kMessageStepsMax = 2'000'000;

class MessageRun {
 public:
  MessageRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_,
                 [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); }),
        patient_(~schedule.seed,
                 {.setup = &schedule.setup,
                  .timeline = &timeline_,
                  .checker = &cluster_.checker(ShardId()),
                  .stats = &stats_,
                  .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }}) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i)
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
  }

  RunResult Run() {
    fifo_.Start();
    plain_.Start();
    fair_.Start();
    retention_.Start();
    for (const Action& action : schedule_.actions) {
      if (action.kind == ActionKind::kJobs) continue;
      timeline_.At(action.at, [this, &action] { cluster_.Do(action); });
    }
    timeline_.At(schedule_.setup.faults_end, [this] {
      if (trace_.on()) trace_.Line("*** everything heals");
      cluster_.Heal();
      Look();
    });
    const SimTime end = schedule_.setup.faults_end + kMessagesEndWithin;
    while (!missing_.empty() && !cluster_.violation().has_value()) {
      if (++stats_.steps > kMessageStepsMax || !events_.RunOne() || timeline_.now() > end) {
        cluster_.checker(ShardId()).Fail("progress", missing_);
      }
    }
    const SimTime healing = std::max(timeline_.now() - schedule_.setup.faults_end, SimTime(0));
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(healing.count());
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    return {cluster_.violation(), stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  // The seed is part of the name, so the queues meet in different shards.
  std::string Name(const char* role) const { return absl::StrCat(role, "-", schedule_.seed); }

  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this, &replay](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
      if (cluster_.violation().has_value()) return;
      jobs_.Apply(command);
      if (command.outcome.replayed) return;
      delete_judge_.Judge(command);
      fifo_judge_.Judge(command);
      plain_judge_.Judge(command);
      fair_judge_.Judge(command);
      retention_judge_.Judge(command, replay.machine());
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void Propose(std::string_view queue, std::string command) {
    const ShardId shard = ShardOfQueue(queue, schedule_.setup.shards);
    EngineNode* const leader = cluster_.Find(kLeaderSlot, shard);
    if (leader == nullptr) return;
    leader->loop().Post([works = leader->at(shard).shard().works(), command = std::move(command)] {
      Submission submission;
      submission.command = command;
      works->Submit(std::move(submission));
    });
  }

  // Empty at the end.
  std::string Missing() {
    if (timeline_.now() >= schedule_.setup.faults_end + kBusyAfterHealing) client_.Stop();
    if (!client_.has_stopped()) return "a client has no answer";
    if (!std::exchange(is_finishing_, true)) {
      fifo_.Finish();
      retention_.Finish();
    }
    for (const std::string& missing : {fifo_judge_.Missing(), plain_.Drain(jobs_),
                                       fair_.Drain(jobs_), retention_judge_.Missing()}) {
      if (!missing.empty()) return missing;
    }
    return cluster_.Unsettled().value_or("");
  }

  void Look() {
    timeline_.After(kMessageLookEvery, [this] { Look(); });
    cluster_.Operate();
    missing_ = Missing();
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  PatientClient patient_;
  MessageClient client_{&patient_, [this](std::string_view queue, std::string command) {
                          Propose(queue, std::move(command));
                        }};
  FifoWorkload fifo_{Name("fifo"), &client_};
  StandardWorkload plain_{Name("plain"), StandardWorkload::Tenants::kNone, &client_};
  StandardWorkload fair_{Name("fair"), StandardWorkload::Tenants::kSome, &client_};
  RetentionWorkload retention_{Name("kept"), &client_};
  std::deque<LogReplay> replays_;  // by shard
  QueuedJobs jobs_{&cluster_.checker(ShardId()), &stats_};
  DeleteJudge delete_judge_{&jobs_};
  FifoJudge fifo_judge_{Name("fifo"), &jobs_};
  StandardJudge plain_judge_{plain_.queue(), plain_.options(), &jobs_};
  StandardJudge fair_judge_{fair_.queue(), fair_.options(), &jobs_};
  RetentionJudge retention_judge_{Name("kept"), &jobs_};
  bool is_finishing_ = false;
  std::string missing_ = "the faults go on";
};

}  // namespace

RunResult RunMessages(const Schedule& schedule, std::FILE* trace) {
  return MessageRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
