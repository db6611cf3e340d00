#include "tests/sim/workflows/inbox_run.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/trace.h"
#include "tests/sim/workflows/inbox_owner.h"

namespace holdfast::sim {
namespace {

constexpr int kInboxes = 4;
constexpr SimTime kInboxesEndWithin{60'000'000};
constexpr SimTime kInboxLookEvery{25'000};

class InboxRun {
 public:
  InboxRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(
            schedule, &events_, &timeline_, &stats_, &trace_,
            [this](ShardId shard, const raft::Entry& entry) { OnCommitted(shard, entry); },
            [](EngineNode*, ShardId) { return nullptr; }),
        checker_(cluster_.checker(ShardId())),
        client_(~schedule.seed, {.setup = &schedule.setup,
                                 .timeline = &timeline_,
                                 .checker = &checker_,
                                 .stats = &stats_,
                                 .engine_at = [this](Slot slot) { return EngineAt(slot); }}) {
    for (uint32_t i = 0; i < schedule.setup.shards; ++i) {
      replays_.emplace_back(ShardId(i), schedule.setup.shards);
    }
  }

  RunResult Run() {
    for (const Action& action : schedule_.actions) {
      if (action.kind == ActionKind::kJobs) continue;
      timeline_.At(action.at, [this, &action] { cluster_.Do(action); });
    }
    timeline_.At(schedule_.setup.faults_end, [this] { Heal(); });
    for (int i = 0; i < kInboxes; ++i) {
      owners_.emplace_back(absl::StrCat("inbox", i), &client_).Start();
    }
    while (!is_over_ && !cluster_.violation().has_value() && events_.RunOne()) ++stats_.steps;
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    const std::optional<Violation>& violation = cluster_.violation();
    if (trace_.on() && violation.has_value()) {
      trace_.Line("VIOLATION " + violation->rule + ": " + violation->what);
    }
    return {violation, stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  // After the faults, clients stay away from nodes that are gone.
  Engine* EngineAt(Slot slot) {
    const EngineNode* const node = cluster_.Find(slot, ShardId());
    const bool is_gone = is_healed_ && node != nullptr && !cluster_.Serves(*node);
    return cluster_.EngineAt(is_gone ? kLeaderSlot : slot);
  }

  // The replay has all rows in memory, so it finds a replica that has decided without a cold one.
  void OnCommitted(ShardId shard, const raft::Entry& entry) {
    LogReplay& replay = replays_[shard.value()];
    const bool is_new = replay.Apply(entry, [this](const AppliedCommand& command) {
      if (trace_.on()) trace_.Line(Describe(command));
    });
    if (is_new) cluster_.checker(shard).OnState(ReplicaId(), entry.index, replay.StateHash());
  }

  void Heal() {
    is_healed_ = true;
    cluster_.Heal();
    for (InboxOwner& owner : owners_) owner.Stop();
    Look();
  }

  void Look() {
    timeline_.After(kInboxLookEvery, [this] { Look(); });
    cluster_.Operate();
    const SimTime span = timeline_.now() - schedule_.setup.faults_end;
    stats_.heal_micros = stats_.heal_micros_max = static_cast<uint64_t>(span.count());
    is_over_ = std::ranges::all_of(owners_, &InboxOwner::is_done) && !cluster_.Unsettled();
    if (span > kInboxesEndWithin) {
      checker_.Fail("every inbox goes on", cluster_.Unsettled().value_or("an owner waits"));
    }
  }

  const Schedule& schedule_;
  bool is_healed_ = false;
  bool is_over_ = false;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  RaftChecker& checker_;
  PatientClient client_;
  std::deque<InboxOwner> owners_;
  std::deque<LogReplay> replays_;  // by shard
};

}  // namespace

RunResult RunInboxes(const Schedule& schedule, std::FILE* trace) {
  return InboxRun(schedule, trace).Run();
}

}  // namespace holdfast::sim
