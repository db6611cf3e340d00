// One shard in one process: the daemon's ShardReplica and leader works. The shard's judge sees what
// passes between them, the disk and the network. Every push succeeds.
//
// Thread-safety: loop-bound, except for Store. Ownership: its process owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_REPLICA_H_
#define HOLDFAST_TESTS_SIM_SCALE_REPLICA_H_

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "replication/node/group_io.h"
#include "replication/node/state_machine.h"
#include "server/engine/assembly/shard_replica.h"
#include "server/engine/shard/shard.h"
#include "server/services/outbox/outbox_works.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/pusher.h"
#include "server/services/schedule/ticker.h"
#include "tests/sim/scale/shard_judge.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

class Process;

class Replica final : public GroupIo, private StateMachine, private PushSender {
 public:
  static constexpr int64_t kTick = 200 * kMillisecond;  // as in the daemon

  Replica(Cluster* cluster, Process* process, ShardId id, int64_t tick_phase);

  void Start();
  void Step(PeerMessage message);
  // Puts a write on the disk. nullopt: later writes may succeed again.
  absl::Status Store(const std::optional<LogWrite>& write);

  ShardId id() const { return id_; }
  ReplicaId self() const { return self_; }
  Process& process() const { return *process_; }
  Shard& shard() { return *parts_->shard(); }
  Group& group() { return *parts_->group(); }

  // --- GroupIo.
  void Write(LogWrite write, GroupIo::Done done) override;
  void Resume(GroupIo::Done done) override;
  void Read(LogIndex begin, LogIndex end, uint64_t bytes_max, ReadDone done) override;
  void Send(PeerMessage message) override;
  void SendSnapshot(PeerMessage message, std::shared_ptr<const PinnedState> state) override;
  void OnView(const GroupView& view) override;
  void OnFatal(const absl::Status& status) override;

 private:
  // --- StateMachine.
  void OnAppended(absl::Span<const raft::Entry> entries) override { shard().OnAppended(entries); }
  void OnCommitted(absl::Span<const raft::Entry> entries) override;
  void OnLeaderStart(Term term) override;
  void OnLeaderStop(const absl::Status& why) override { shard().OnLeaderStop(why); }
  void Pin(StateTransfer::PinDone done) override { shard().Pin(std::move(done)); }
  absl::StatusOr<std::shared_ptr<StagedState>> Stage(
      const raft::SnapshotDescriptor& snapshot) override {
    return shard().Stage(snapshot);
  }
  void Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
               absl::AnyInvocable<void(const absl::Status&) &&> done) override;

  // --- PushSender.
  void Send(PushAttempt attempt, PushAnswered done) override;

  ShardReplica::Options MakeOptions(int64_t tick_phase) const;
  // Shows the judges what the shard has applied by now.
  void ShowState();

  Cluster* const cluster_;
  Process* const process_;
  const ShardId id_;
  const ReplicaId self_;
  Loop* const loop_;
  ShardJudge* const judge_;
  ShardReplica* const parts_;
  // These need the router, which is made later.
  std::optional<OutboxWorks> outbox_;
  std::optional<Ticker> ticker_;
  std::optional<Pusher> pusher_;
  bool is_full_ = false;      // a write has failed, and Resume has not come
  bool has_entries_ = false;  // as of the last view
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_REPLICA_H_
