#include "tests/sim/engine_node.h"

#include <cstddef>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/disk_full.h"
#include "replication/node/testing/simulated_clocks.h"
#include "server/engine/routing/router.h"
#include "server/engine/shard/overlay/flush_batch.h"
#include "server/engine/shard/pacing/submission.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kHealedWriteMax{500};
constexpr SimTime kFlushEveryMin{20'000};
constexpr SimTime kFlushEveryMax{400'000};
constexpr SimTime kFreezeApartMax{20'000};
constexpr SimTime kSaveClockEvery{50'000};

}  // namespace

// The parts of the process that its shards share.
struct EngineNode::Run {
  Run(EngineNode* node, const SimulatedExecutor::Clock& clock)
      : loop(node->around_.events, clock),
        reader(node->around_.events, clock),
        clocks(&loop, node->machine_time_.boot_micros(), node->machine_time_.boot_id()),
        cluster_clock(&clocks, node->machine_time_.saved()),
        store(node->state_disk_->Open()),
        // Announcements of a loss are left to the profiles of scale/.
        replicas({.node = NodeId(node->slot_ + 1),
                  .self = node->replica_,
                  .incarnation = node->incarnation_,
                  .shards = node->around_.setup->shards,
                  .on_lost = [] {}}) {}

  SimulatedExecutor loop;
  SimulatedExecutor reader;
  SimulatedClocks clocks;
  ClusterClock cluster_clock;
  std::unique_ptr<StateStore> store;
  ReplicaAssembly replicas;
  std::unique_ptr<Router> router;
  // Of the flush that is under way.
  std::vector<Shard::Frozen> frozen;
  size_t freezing = 0;  // shards
};

EngineNode::EngineNode(Slot slot, DiskId disk, const EngineSurroundings& around)
    : slot_(slot),
      around_(around),
      random_(around.seed * 131 + slot),
      machine_time_(int64_t{around.setup->drift_per_1000[slot]} * 1000) {
  for (uint32_t i = 0; i < around_.setup->shards; ++i) {
    shards_.push_back(std::make_unique<EngineReplica>(this, ShardId(i)));
  }
  ReplaceDisk(disk);
}

EngineNode::~EngineNode() { Crash(); }

std::string EngineNode::Name() const { return absl::StrCat("node ", slot_); }

void EngineNode::Later(SimTime span, std::function<void()> what) {
  around_.timeline->After(span, [this, incarnation = incarnation_, what = std::move(what)] {
    if (up() && incarnation == incarnation_) what();
  });
}

void EngineNode::OnLoop(std::function<void()> what) {
  run_->loop.Post([what = std::move(what)] { what(); });
}

// --- What is done to it.

void EngineNode::ReplaceDisk(DiskId disk) {
  CHECK(!up());
  disk_id_ = disk;
  replica_ = ReplicaOf(NodeId(slot_ + 1), disk);
  store_ = std::make_unique<MemoryLogStore>();
  state_disk_ = std::make_unique<FaultyStateDisk>();
  for (const auto& shard : shards_) shard->ForgetLog();
  machine_time_.LoseDisk();
}

Shard::Parts EngineNode::ShardParts() {
  return {.executor = &run_->loop,
          .reader = &run_->reader,
          .store = run_->store.get(),
          .between_flushes =
              [this](Task task) {
                between_flushes_.push_back(std::move(task));
                Later(SimTime(100), [this] { RunBetweenFlushes(); });
              },
          .on_fatal = nullptr,
          .on_dirty = [] {},
          .flush_soon = [this] { Later(SimTime(100), [this] { Flush(); }); },
          .on_cluster_record = nullptr,
          .large_reader = &run_->reader};
}

void EngineNode::Start(const std::vector<ReplicaId>& initial_voters) {
  CHECK(!up());
  ++incarnation_;
  fatal_ = absl::OkStatus();
  flushing_ = false;
  const SimTime lost = machine_time_.Start(around_.timeline->now());
  run_ = std::make_unique<Run>(this, machine_time_.executor_clock());
  for (uint32_t i = 0; i < shards_.size(); ++i) {
    around_.host->log_time(ShardId(i)).Lost(lost);
    shards_[i]->Open(initial_voters, ShardParts());
  }
  run_->router = run_->replicas.NewRouter({}, {});
  run_->router->SetServing(true);
  for (const auto& shard : shards_) shard->Start();
  FlushAgain();
  SaveClockAgain();
}

void EngineNode::SaveClockAgain() {
  Later(kSaveClockEvery, [this] {
    machine_time_.Save(run_->cluster_clock, around_.timeline->now());
    SaveClockAgain();
  });
}

void EngineNode::Reboot() {
  CHECK(!up());
  ++around_.stats->reboots;
  machine_time_.Reboot(around_.timeline->now());
}

void EngineNode::Crash() {
  if (!up()) return;
  ++around_.stats->crashes;
  if (around_.trace->on()) around_.trace->Line(Name() + " crashes");
  ++incarnation_;
  run_->loop.Crash();
  run_->reader.Crash();
  state_disk_->Crash();
  between_flushes_.clear();
  for (const auto& shard : shards_) shard->LoseWrites();
  run_->router.reset();
  for (const auto& shard : shards_) shard->Close();
  run_->replicas.Clear();
  run_.reset();
}

void EngineNode::Pause(SimTime until) {
  if (!up()) return;
  ++around_.stats->pauses;
  run_->loop.Pause();
  run_->reader.Pause();
  Later(until - around_.timeline->now(), [this] {
    run_->loop.Resume();
    run_->reader.Resume();
  });
}

void EngineNode::SlowDisk(SimTime until, uint64_t micros) {
  slow_disk_until_ = until;
  slow_disk_ = micros;
}

void EngineNode::SetFullDisks(uint64_t shards) {
  std::map<ShardId, absl::Status> reasons;
  for (uint32_t i = 0; i < shards_.size(); ++i) {
    if ((shards >> i & 1) != 0) reasons[ShardId(i)] = DiskFullError("a simulated disk");
  }
  // Without placement, the gate is closed as a whole.
  const bool is_whole = reasons.size() == shards_.size();
  enqueue_gate().Set(EnqueueGate::Keeper::kReserve,
                     is_whole ? reasons.begin()->second : absl::OkStatus());
  if (is_whole) reasons.clear();
  enqueue_gate().SetShards(std::move(reasons));
}

void EngineNode::Submit(ShardId shard, std::string command) {
  OnLoop([works = at(shard).shard().works(), command = std::move(command)] {
    Submission submission;
    submission.command = command;
    works->Submit(std::move(submission));
  });
}

void EngineNode::StepClock(int64_t micros) {
  ++around_.stats->clock_steps;
  machine_time_.StepWall(micros);
  if (!up()) return;
  run_->loop.AdvanceWall(micros);
  run_->reader.AdvanceWall(micros);
}

void EngineNode::Heal() {
  healed_ = true;
  fail_next_write_.reset();
  slow_disk_until_ = SimTime(0);
  if (!up()) return;
  run_->loop.Resume();
  run_->reader.Resume();
}

// --- What is so.

Engine& EngineNode::engine() { return *run_->router; }
Executor& EngineNode::loop() { return run_->loop; }
const StateStore& EngineNode::state() const { return *run_->store; }
ClusterClock& EngineNode::cluster_clock() { return run_->cluster_clock; }
EnqueueGate& EngineNode::enqueue_gate() { return *run_->replicas.gate(); }
ReplicaAssembly& EngineNode::replicas() { return run_->replicas; }

// --- The disk.

SimTime EngineNode::DrawWrite() {
  SimTime span = Draw(healed_ ? kHealedWriteMax : around_.setup->write_max);
  if (slow_disk_until_ > around_.timeline->now()) span += Draw(SimTime(slow_disk_));
  return span;
}

void EngineNode::FlushAgain() {
  const uint64_t span = random_.Between(static_cast<uint64_t>(kFlushEveryMin.count()),
                                        static_cast<uint64_t>(kFlushEveryMax.count()));
  Later(SimTime(span), [this] {
    Flush();
    FlushAgain();
  });
}

void EngineNode::Flush() {
  if (!up() || flushing_ || !fatal_.ok()) return;
  RunBetweenFlushes();
  flushing_ = true;
  run_->freezing = shards_.size();
  // Each shard freezes at its own moment, as on a node with several loops.
  for (size_t i = 0; i < shards_.size(); ++i) {
    const auto freeze = [this, i] {
      OnLoop([this, i] {
        shards_[i]->shard().Freeze([this](Shard::Frozen frozen) { OnFrozen(std::move(frozen)); });
      });
    };
    i == 0 ? freeze() : Later(Draw(kFreezeApartMax), freeze);
  }
}

void EngineNode::OnFrozen(Shard::Frozen frozen) {
  if (frozen.generation != nullptr) run_->frozen.push_back(std::move(frozen));
  if (--run_->freezing > 0) return;
  flushing_ = !run_->frozen.empty();
  if (flushing_) {
    Later(DrawWrite(), [this] { EndFlush(); });
  } else if (shards_.size() > 1) {
    RunBetweenFlushes();
  }
}

void EngineNode::EndFlush() {
  const std::vector<Shard::Frozen> frozen = std::exchange(run_->frozen, {});
  StateBatch batch;
  for (const Shard::Frozen& one : frozen) AddToBatch(*one.generation, one.applied, &batch);
  const absl::Status status = run_->store->Flush(batch);
  if (!status.ok()) {
    return around_.host->checker(ShardId()).Fail("flushes", Name() + ": " + status.ToString());
  }
  OnLoop([this] {
    for (const auto& shard : shards_) shard->shard().Flushed();
    flushing_ = false;
    RunBetweenFlushes();
  });
}

void EngineNode::RunBetweenFlushes() {
  while (!flushing_ && !between_flushes_.empty()) {
    Task task = std::move(between_flushes_.front());
    between_flushes_.pop_front();
    std::move(task)();
  }
}

}  // namespace holdfast::sim
