// One node of the engine profiles: the daemon's Router and a replica of each shard, over a
// simulated disk with one state store.
//
//   clients ─▶ Router ─▶ an EngineReplica for each shard ─▶ one flush for all of them
//
// A crash drops the process. Each shard's log keeps some prefix of its writes under way, and the
// state store keeps its last completed flush.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_NODE_H_
#define HOLDFAST_TESTS_SIM_ENGINE_NODE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/prng.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "server/engine/assembly/replica_assembly.h"
#include "server/engine/engine.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/engine/shard/shard.h"
#include "storage/faulty/faulty_state_store.h"
#include "storage/memory_log/memory_log_store.h"
#include "storage/state_store.h"
#include "tests/sim/engine_host.h"
#include "tests/sim/engine_replica.h"
#include "tests/sim/machine_time.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class EngineNode {
 public:
  EngineNode(Slot slot, DiskId disk, const EngineSurroundings& around);
  ~EngineNode();

  // --- What is done to it.

  // `initial_voters`: as Group::Options. REQUIRES: !up().
  void Start(const std::vector<ReplicaId>& initial_voters);
  void Crash();
  // The machine has started again since: another boot, with a boot-time clock that begins now.
  // REQUIRES: !up().
  void Reboot();
  // REQUIRES: !up(). An empty disk in place of the present one.
  void ReplaceDisk(DiskId disk);
  void Pause(SimTime until);
  void FailNextWrite(absl::Status with) { fail_next_write_ = std::move(with); }
  void SlowDisk(SimTime until, uint64_t micros);
  // Bit n: the disks of shard n are nearly full. A restart forgets it. REQUIRES: up().
  void SetFullDisks(uint64_t shards);
  // Proposes an encoded command, as a leader's own work does. REQUIRES: up().
  void Submit(ShardId shard, std::string command);
  void StepClock(int64_t micros);
  void Flush();
  void Heal();
  // On the world's time, unless the process ends before.
  void Later(SimTime span, std::function<void()> what);

  // --- What is so.

  Slot slot() const { return slot_; }
  ReplicaId replica() const { return replica_; }
  EngineReplica& at(ShardId shard) const { return *shards_[shard.value()]; }
  // Changes with each start and crash.
  uint64_t incarnation() const { return incarnation_; }
  bool up() const { return run_ != nullptr; }
  // It has said that it cannot go on.
  const absl::Status& fatal() const { return fatal_; }
  // REQUIRES, for these four: up().
  Engine& engine();
  Executor& loop();
  const StateStore& state() const;
  EnqueueGate& enqueue_gate();

 private:
  friend class EngineReplica;
  struct Run;

  Shard::Parts ShardParts();
  ReplicaAssembly& replicas();
  ClusterClock& cluster_clock();
  void OnLoop(std::function<void()> what);
  void SaveClockAgain();
  void FlushAgain();
  void OnFrozen(Shard::Frozen frozen);
  void EndFlush();
  void RunBetweenFlushes();
  SimTime DrawWrite();
  SimTime Draw(SimTime bound) {
    return SimTime(random_.Below(static_cast<uint64_t>(bound.count()) + 1));
  }
  std::string Name() const;

  const Slot slot_;
  const EngineSurroundings around_;
  Prng random_;
  ReplicaId replica_;
  DiskId disk_id_;
  std::vector<std::unique_ptr<EngineReplica>> shards_;

  // The disk.
  std::unique_ptr<MemoryLogStore> store_;
  std::unique_ptr<FaultyStateDisk> state_disk_;
  uint64_t incarnation_ = 0;

  // The process.
  std::unique_ptr<Run> run_;
  absl::Status fatal_;
  bool flushing_ = false;
  std::deque<Task> between_flushes_;  // wait for the end of the flush
  MachineTime machine_time_;

  std::optional<absl::Status> fail_next_write_;
  SimTime slow_disk_until_{0};
  uint64_t slow_disk_ = 0;
  bool healed_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_NODE_H_
