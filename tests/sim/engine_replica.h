// One shard on one node of the engine profiles: the daemon's ShardReplica, with the shard's log
// and its links to other nodes.
//
//   Router ─▶ LeaderClient ─▶ Shard ─▶ (watched) ─▶ Group ─▶ GroupIo: this log and these links
//
// The shard's checker sees what passes between shard, group, disk and network.
//
// Thread-safety: thread-compatible. Ownership: its node owns it, through crashes and new disks.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_REPLICA_H_
#define HOLDFAST_TESTS_SIM_ENGINE_REPLICA_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "replication/node/group_io.h"
#include "replication/node/state_machine.h"
#include "replication/raft/types.h"
#include "server/engine/assembly/shard_replica.h"
#include "server/engine/shard/shard.h"
#include "tests/sim/engine_host.h"
#include "tests/sim/log_image.h"
#include "tests/sim/log_time_judge.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class EngineReplica final : public GroupIo, private Forwarder {
 public:
  EngineReplica(EngineNode* node, ShardId shard);
  ~EngineReplica() override;

  // --- What its node does to it. A process begins with Open and Start, and ends with LoseWrites
  // and Close.

  void Open(const std::vector<ReplicaId>& initial_voters, Shard::Parts parts);
  // REQUIRES: the node has its router.
  void Start();
  void LoseWrites();
  void Close();
  // The node has a new disk.
  void ForgetLog();

  // --- What others do to it. These do nothing while the node is down.

  void Transfer(ReplicaId to);
  void ChangeMembers(const raft::ConfigChange& change);

  // --- What is so.

  // REQUIRES: the node is up.
  Shard& shard() const { return *parts_->shard(); }
  std::optional<raft::Status> GetStatus() const;
  LogIndex applied() const;
  const LogImage& log() const { return log_; }
  // Its log, written or not, has a change of members after `index`, or one is about to be proposed.
  bool ChangesMembersAfter(LogIndex index) const;
  const raft::HardState& hard_state() const { return hard_state_; }

  // --- GroupIo.
  void Write(LogWrite write, GroupIo::Done done) override;
  void Resume(GroupIo::Done done) override;
  void Read(LogIndex begin, LogIndex end, uint64_t bytes_max, ReadDone done) override;
  void Send(PeerMessage message) override;
  void SendSnapshot(PeerMessage message, std::shared_ptr<const PinnedState> state) override;
  void OnView(const GroupView& view) override;
  void OnFatal(const absl::Status& status) override;

 private:
  struct Run;
  class WatchedMachine;
  class WatchedClock;
  class WatchedLog;
  struct QueuedWrite {
    LogWrite write;
    GroupIo::Done done;
    bool resumes = false;  // it is none, but the end of a failure
  };
  struct Sending;
  struct Piece;
  struct Forwarding;

  // --- Forwarder.
  void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
               Forwarder::Done done) override;
  void Execute(const std::shared_ptr<Forwarding>& forwarding);
  void EndForwarding(const std::shared_ptr<Forwarding>& forwarding, Result result,
                     std::shared_ptr<const std::string> reply);

  void RaiseWhenDue();
  void WriteNext();
  void Put(const LogWrite& write);
  void SendChunk(const std::shared_ptr<Sending>& sending, std::string cursor);
  // At the receiver, as a task of its loop.
  void ReceiveChunk(const std::shared_ptr<Sending>& sending, const Piece& piece);
  void EndSending(const std::shared_ptr<Sending>& sending, raft::Core::SnapshotResult result);
  void OnLeaderStart(Term term);
  void OnDelivered(absl::Span<const raft::Entry> entries);
  void OnApplied(LogIndex index);
  void OnFlushed(LogIndex index);
  ReplicaId replica() const;
  Group& group() const { return *parts_->group(); }
  std::string Name() const;

  EngineNode* const node_;
  const ShardId shard_;
  const EngineSurroundings& around_;
  RaftChecker* const checker_;
  LogTimeJudge* const log_time_;

  // What the node's log store holds of this shard.
  LogImage log_;
  raft::HardState hard_state_;
  LogIndex installed_;  // of the last snapshot that this disk has received

  const std::unique_ptr<WatchedMachine> watched_machine_;
  const std::unique_ptr<WatchedLog> watched_log_;

  // The process.
  ShardReplica* parts_ = nullptr;
  std::unique_ptr<Run> run_;
  std::deque<QueuedWrite> writes_;
  absl::Status failed_;  // until Resume
  LogIndex delivered_;
  uint32_t changes_posted_ = 0;  // of members, that the loop has not come to
  SimTime disk_free_{0};
  std::map<ReplicaId, std::shared_ptr<Sending>> sending_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_REPLICA_H_
