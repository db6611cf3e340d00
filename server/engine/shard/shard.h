// One shard of the queue on this node: takes commands, puts them into the log, applies what is
// committed, and answers.
//
//        Submit, Reserve                                      Answers
//              │                                                 ▲
//          Proposer ──entry──▶ ReplicatedLog ──OnCommitted──▶ Applier ──▶ Machine
//              ▲                                                 │
//       WaitingReserves ◀──────────── wake-ups ──────────────────┤
//                                                        DirtyOverlay ──Freeze──▶ flusher
//
// The shard decides what happens when. Each of its parts has one duty and does not know the shard:
//
//   leading        ShardLeadership, Proposer, LeaderCommands, BulkThrottle, WaitingReserves,
//                  LeaderWorkHost
//   applying       Applier, Answers, PayloadReader, StateNotices
//   reading        ApplyBarriers, ShardQueries, JobWaits
//   storing        ShardFlush, StateTransfer
//
// Reserves that find nothing wait here, outside the log. Deadlines become Expire commands.
//
// Thread-safety: loop-bound to its executor: every method, unless it says otherwise, and every
// callback. Ownership: what Parts points to outlives it; the executor must have run, or dropped,
// all its tasks before it is destroyed.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_SHARD_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_SHARD_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "base/earliest_timer.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "replication/node/state_machine.h"
#include "replication/replicated_log.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/engine/shard/answers.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/apply_barriers.h"
#include "server/engine/shard/bulk_throttle.h"
#include "server/engine/shard/command_source.h"
#include "server/engine/shard/holder_registry.h"
#include "server/engine/shard/job_waits.h"
#include "server/engine/shard/leader_commands.h"
#include "server/engine/shard/leader_work.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "server/engine/shard/payload_reader.h"
#include "server/engine/shard/proposer.h"
#include "server/engine/shard/shard_flush.h"
#include "server/engine/shard/shard_leadership.h"
#include "server/engine/shard/shard_queries.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/engine/shard/state_notices.h"
#include "server/engine/shard/state_transfer.h"
#include "server/engine/shard/waiter_table.h"
#include "server/engine/shard/waiting_reserves.h"
#include "storage/state_store.h"

namespace holdfast {

class Shard final : public StateMachine {
 public:
  struct Options {
    ShardId shard;
    NodeId node;
    uint64_t incarnation = 0;
    Machine::Options machine;
    Proposer::Options proposer;
    size_t waiters_max = 100'000;
    // With more unflushed bytes than this nothing is proposed until a flush has ended. Bulk work
    // waits from three quarters of it on, so a flush must begin below that.
    uint64_t overlay_bytes_max = 0;
    // kNothing: the shard is never flushed. REQUIRES: no other replicas, and an empty store.
    Backing backing = Backing::kStore;
    // Of a new cluster: the retry policy of queues that have none, logged with the shard's first
    // feature level. RetryPolicy(): at once, without limit.
    RetryPolicy new_default_retry = {};
    // How long the outcome of what was proposed is waited for when leadership has ended.
    int64_t undecided_micros_max = 10'000'000;
    // How long a flush waits for a command's last part, to avoid storing the earlier ones.
    int64_t parts_wait_micros = 2'000'000;
    // A queue may borrow memory while all shards of the node keep at most so many rows. 0: never.
    uint64_t node_hot_jobs_max = 0;
  };
  // What the shards of a node share, to pace their bulk work.
  using Paces = BulkThrottle::Node;
  struct Parts {
    Executor* executor = nullptr;
    Executor* reader = nullptr;  // where blocking reads run
    StateStore* store = nullptr;
    HolderRegistry* holders = nullptr;
    std::atomic<uint64_t>* overlay_bytes = nullptr;  // of all shards of the node
    SnapshotPins* pins = nullptr;
    // Runs a task that writes to the store, on a thread on which no flush runs meanwhile.
    std::function<void(Task)> between_flushes;
    std::function<void(const absl::Status&)> on_fatal;
    std::function<void()> on_dirty;    // overlay_bytes has grown
    std::function<void()> flush_soon;  // somebody waits for what is not flushed yet
    // The cluster's record, at the start and when it is another one. May be empty.
    std::function<void(const ClusterRecordRow&)> on_cluster_record;
    // This node was judged lost; the others are to be told of `holders->lost()`. May be empty.
    std::function<void()> on_lost = nullptr;
    Paces* paces = nullptr;
    Executor* large_reader = nullptr;                // for large payloads; may be `reader`
    StateTransfer::RunDrop run_drop = nullptr;       // may be empty: then drops run between flushes
    std::atomic<uint64_t>* node_hot_jobs = nullptr;  // as of the last flush
  };

  using Frozen = ShardFlush::Frozen;

  Shard(const Options& options, Parts parts);

  // The log that this shard proposes to, and where its commands come from. Before anything else.
  // `source` may be nullptr: then commands that cannot be executed are answered UNAVAILABLE.
  void Attach(ReplicatedLog* log, CommandSource* source);
  // Reads back what the last flush left: what the log is to be started from.
  // Errors: DATA_LOSS and others of the store.
  absl::StatusOr<AppliedState> Restore();

  // --- Only where the shard leads; elsewhere these go back to their source.
  void Submit(Submission submission);
  // A waiter that is `offer_only` may wait on any replica. Its `done` gets kOk and no grants when
  // the replica knows of a job for it.
  void Reserve(WaiterPtr waiter);

  // Where the shard leads: ends all leases of the nodes that `is_lost` names, which can then be
  // leased nothing until they start again. May be repeated; costs nothing for nodes without leases.
  // Never affects this node.
  void ExpireDeadNodes(absl::FunctionRef<bool(NodeId)> is_lost);

  // The shard's feature level is to be at least this, as soon as it leads. Commands that need a
  // higher level than it has are refused UNIMPLEMENTED.
  void RaiseTo(FeatureLevel level);

  // Runs work while this replica leads. The pointer may be read from any thread.
  LeaderWorkHost* works() { return &works_; }

  // --- On every replica.
  void CancelReserve(ReserveId id);
  WaitingReserves* waiting() { return &waiting_; }
  ShardQueries* queries() { return &queries_; }
  JobWaits* job_waits() { return &job_waits_; }
  ApplyBarriers* barriers() { return &barriers_; }

  // Ends all waiting reserves with kNothingReady, and waits for jobs with UNAVAILABLE, and lets no
  // more wait.
  void Drain();
  // The node ends: answers everything, what is not known with UNKNOWN, now and from now on.
  void Stop();

  // This replica may never apply another entry, because of its disk: answers all that waits for
  // one. Does nothing while it leads.
  void EndWaitsForDisk();

  // --- Flushing.
  // As ShardFlush::Freeze.
  void Freeze(ShardFlush::FreezeDone done) { flush_.Freeze(std::move(done)); }
  // A flush of the node has ended, and what this shard had frozen for it, if anything, is in the
  // store. Returns what should be freed on another thread; may be nullptr.
  // kOnlyDrops: the flush still waits for room, but the store's old snapshot keeps dropped rows.
  enum class Stored : uint8_t { kAll, kOnlyDrops };
  std::shared_ptr<const Generation> Flushed(Stored stored = Stored::kAll);

  // --- StateMachine.
  void OnAppended(absl::Span<const raft::Entry> entries) override;
  void OnCommitted(absl::Span<const raft::Entry> entries) override;
  void OnLeaderStart(Term term) override;
  void OnLeaderStop(const absl::Status& why) override;
  void Pin(StateTransfer::PinDone done) override;
  absl::StatusOr<std::shared_ptr<StagedState>> Stage(
      const raft::SnapshotDescriptor& snapshot) override;
  void Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
               absl::AnyInvocable<void(const absl::Status&) &&> done) override;

  bool leading() const { return leadership_.leading(); }
  const Proposer& proposer() const { return proposer_; }
  const Machine& machine() const { return *machine_; }
  const Applier& applier() const { return applier_; }
  const AppliedRow& applied() const { return applier_.applied(); }

 private:
  void WaitForOffer(WaiterPtr waiter);
  // Arranges for Pump() to run after the tasks that are queued now, so that what they submit
  // goes into one entry.
  void SchedulePump();
  // Proposes entries while there is work and room for them.
  void Pump();
  // The log has not taken the entry.
  void OnRefused(Proposer::Entry entry, const absl::Status& why);
  // Arranges for Pump() to run when the next deadline comes, of a job or of a waiting reserve.
  void SetTimer();
  void OnApplied(Applier::Applied&& applied);
  void AnswerReserve(WaiterPtr waiter, ExecuteResult&& result);
  // The store has another replica's rows in the place of this shard's.
  absl::Status UseInstalledState();
  // Answers all that waits for entries, which a dropped replica will not get.
  void EndWaitsOfDropped();

  const Options options_;
  const Parts parts_;
  ReplicatedLog* log_ = nullptr;
  CommandSource* source_ = nullptr;

  // The queue's state as of the last entry applied.
  std::optional<Machine> machine_;  // made again after a state transfer, in the same place
  DirtyOverlay overlay_;
  Applier applier_;

  ShardLeadership leadership_;
  WaitingReserves waiting_;
  Proposer proposer_;
  LeaderCommands leader_commands_;
  BulkThrottle throttle_;
  LeaderWorkHost works_;
  ReturnPath returns_;  // for the jobs of cancelled reserves

  PayloadReader payloads_;
  Answers answers_;
  ApplyBarriers barriers_;
  ShardQueries queries_;
  JobWaits job_waits_;
  StateNotices notices_;
  ShardFlush flush_;
  StateTransfer transfer_;

  LogIndex committed_;  // delivered here; applied or waiting to be
  bool pump_scheduled_ = false;
  bool retry_scheduled_ = false;
  EarliestTimer timer_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_SHARD_H_
