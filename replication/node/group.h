// One replica of one shard's Raft group: does the duties of raft::Ready (replication/raft/core.h)
// in their order, without doing I/O or having threads.
//
//              Propose, ReadBarrier, Applied, Flushed          Step
//                               │                               │
//                               ▼                               ▼
//   Executor ──ticks──▶ Group (raft::Core and the parts below)
//                         │ Write, Read          │ Send, SendSnapshot    │ OnAppended, OnCommitted,
//                         ▼                      ▼                       ▼ OnLeaderStart, Install
//                      GroupIo (disk)         GroupIo (peers)      StateMachine
//
// The group decides; each part owns its data and answers questions. In the order of a Ready:
//   PeerSender      messages out, and the pinned state that goes with a snapshot
//   ReadBarriers    reads that wait for the leader
//   PendingWrites   writes in flight, and what waits for them
//   ReplicaLog      the durable log, as the core reads it
//   LogRetention    how much of the log is kept
//   DeliveredConfiguration, Leadership, EarlyElections, GroupClock, StandbyWatch
//
// Start: an empty log of a group to be made gets entry 1 of term 1, the configuration of its
// initial voters, the same bytes on every one of them. Then entries after the state's position are
// read back and delivered as they are known to be committed. An only voter campaigns at once.
//
// Order of storage: what the state machine is given to apply is durable in this replica's own log,
// so that its flushed position never is beyond the log. The log is cut up to flushed positions,
// less a tail that is kept for slow followers. A snapshot is installed in the state first (marked
// `installing`), then the log is reset, then it is acknowledged; a start that finds the mark and a
// log that does not reach the state finishes the reset, and without the mark is DATA_LOSS.
//
// A failed write: leadership is given up, nothing of the write is acknowledged, and after a full
// disk (RESOURCE_EXHAUSTED) the replica starts again, after a pause, from what is on the disk.
//
// A drop halts the replica in the same way. It then takes the steps of group_drop.cc, also after a
// crash, and starts again as a vacant replica.
//
// A leader that has applied none of its entries for Options::stuck_micros keeps its term, but stops
// proposing until it has caught up. So its callers get an answer, and no election is held.
//
// Bounds: entries in memory: those in flight, Options::tail_bytes_max of later ones, and a few
// chunks read back. Thread-safety: loop-bound to the executor. Ownership: what it is given outlives
// it; the executor must have run, or dropped, all its tasks before it is destroyed.

#ifndef HOLDFAST_REPLICATION_NODE_GROUP_H_
#define HOLDFAST_REPLICATION_NODE_GROUP_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/delivered_configuration.h"
#include "replication/node/early_elections.h"
#include "replication/node/group_clock.h"
#include "replication/node/group_io.h"
#include "replication/node/leadership.h"
#include "replication/node/log_retention.h"
#include "replication/node/peer_sender.h"
#include "replication/node/pending_writes.h"
#include "replication/node/read_barriers.h"
#include "replication/node/replica_log.h"
#include "replication/node/standby_watch.h"
#include "replication/node/state_machine.h"
#include "replication/node/tombstone.h"
#include "replication/raft/core.h"
#include "replication/raft/types.h"
#include "replication/replicated_log.h"
#include "storage/log_store.h"

namespace holdfast {

// The replica that a node is in every group of which it is a member.
ReplicaId ReplicaOf(NodeId node, DiskId disk);

class Group final : public ReplicatedLog {
 public:
  struct Options {
    ShardId shard;
    ReplicaId self;
    // Of a group that is to be made, ascending, the same on all of them. Empty: an empty log waits
    // for a leader. No matter if the log or the state is not empty.
    std::vector<ReplicaId> initial_voters;
    // This replica is the only voter, whatever the state says, and changes of the configuration in
    // the log as it is at the start are passed over: the other voters are lost for good, and what
    // they had agreed on without this replica with them.
    bool forced_alone = false;
    uint64_t seed = 0;
    // Of the node: another one at each start, so that no answer to a question of before a crash is
    // taken for one to a later question.
    uint64_t incarnation = 0;
    int64_t tick_micros = 100'000;
    // Ticks are at this moment of every tick_micros, [0, tick_micros): groups of a node that tick
    // together send together. nullopt: each has its own, by `seed`.
    std::optional<int64_t> tick_phase_micros = std::nullopt;
    uint32_t heartbeat_ticks = 1;
    uint32_t election_ticks = 10;
    uint64_t message_bytes_max = 1 << 20;
    uint32_t inflight_messages_max = 64;
    uint64_t inflight_bytes_max = 16 << 20;
    uint64_t tail_bytes_max = 4 << 20;  // newest entries in memory, for followers
    uint64_t keep_bytes = 64 << 20;     // of the node's log, kept for followers
    uint64_t catch_up_bytes = 1 << 30;  // the same, for a follower that got a snapshot
    // If not nullptr, it replaces catch_up_bytes while it is more. Any thread may change it.
    const std::atomic<uint64_t>* raised_catch_up_bytes = nullptr;
    int64_t pin_micros = 60'000'000;          // how long a state stays pinned for further followers
    int64_t transfer_micros = 200'000;        // who is handed leadership leads by then, or does not
    int64_t retry_micros = 100'000;           // the pause after a full disk
    int64_t read_retry_micros = 300'000;      // a question to the leader may be lost
    int64_t read_timeout_micros = 5'000'000;  // then a read barrier is given up
    int64_t stuck_micros = 10'000'000;
  };

  // `clock`: the node's, of all its groups.
  Group(const Options& options, Executor* executor, ClusterClock* clock, const LogStore* store,
        GroupIo* io, StateMachine* machine);

  // --- ReplicatedLog.
  absl::Status Start(const AppliedState& applied) override;
  absl::StatusOr<LogPosition> Propose(std::shared_ptr<const std::string> data) override;
  void ReadBarrier(absl::AnyInvocable<void(absl::StatusOr<LogIndex>) &&> done) override;
  // Ends the read barriers that wait.
  void RefuseReads(const absl::Status& why);
  void WantCommitsAtOnce(bool on) override { peers_.WantCommitsAtOnce(on); }
  void Applied(LogIndex index) override;
  void Flushed(LogIndex index) override;
  LogClock* clock() override { return &clock_; }

  // --- From the peers. What is addressed to another replica is ignored.
  void Step(PeerMessage message);
  // A kSnapshot message whose state is received whole.
  void StepSnapshot(PeerMessage message, std::shared_ptr<StagedState> staged);
  void ReportUnreachable(ReplicaId peer);
  // The connection to it is broken, which is how a process or machine that ends shows first. If it
  // led, this replica looks for another leader at once; a leader that lives says so meanwhile.
  void ReportBroken(ReplicaId peer);
  void ReportSnapshot(ReplicaId peer, raft::Core::SnapshotResult result);

  // --- From the operator.
  // kOk: logged; it holds when Status().configuration says so.
  raft::ProposeResult ProposeConfigChange(const raft::ConfigChange& change);
  // Hands leadership over if this replica leads. Gives up when the connection breaks, or after
  // Options::transfer_micros or four round trips, whichever is longer.
  void TransferLeadership(ReplicaId to);
  // A reluctant replica refuses a transfer of leadership. It campaigns only if the others have not
  // elected a leader for some seconds, and only while its disk has nothing left to write.
  // A waiting replica votes and accepts a transfer, but does not campaign unless it is alone.
  enum class Ambition : uint8_t { kUsual, kReluctant, kWaiting };
  // May precede Start.
  void SetAmbition(Ambition ambition);
  StandbyWatch* standbys() { return &standbys_; }

  // --- From the placement. A replica is *vacant* while it has neither state nor entries.
  // Whether a vacant replica listens to other replicas. At first it does. One that does not listen
  // sets no timers, knows no leader and refuses read barriers at once. May precede Start.
  void SetWelcome(bool is_welcome);
  // Gives up leadership, stores a tombstone, and empties the state and the log. It ignores all
  // messages from this call until it is vacant. Does nothing if it is vacant, or about to be.
  // May precede Start.
  void Drop();
  // Also true while it is being dropped. Otherwise false before Start.
  bool is_vacant() const;
  // False while it is being dropped, and while it is vacant and not welcome.
  bool is_listening() const { return drop_ == DropStep::kNone && (is_welcome_ || !is_vacant()); }

  // --- What is.
  // nullopt before Start, and after a full disk or a drop until the replica has started again.
  std::optional<raft::Status> GetStatus() const;
  // Whether this replica leads and may propose.
  bool leading() const { return leadership_.leading(); }
  // The last entry that is in this replica's durable log.
  LogIndex last_index() const { return log_.Last(); }
  // The last entry that the state machine has applied.
  LogPosition applied() const;
  // An applied entry no earlier than the last change of the configuration. nullopt: GetStatus()'s
  // configuration is not applied yet, or this replica leads and has logged a later one.
  std::optional<LogIndex> settled_at() const;
  // Whether this replica leads, and had to cut entries that a follower needed after its snapshot
  // (Options::catch_up_bytes). It ends when the follower has caught up or is removed.
  bool is_stalled() const { return core_ != nullptr && peers_.HasStalled(core_->GetStatus()); }
  // Whether the last write has found the disk full, or another one within the last few seconds.
  bool lacks_room() const;
  // CHECKs what must hold at any time. For tests.
  void CheckInvariants() const;

 private:
  //   kStarting ──▶ kRunning ──the disk is full──▶ kHalted ──▶ kRestarting ──▶ kRunning
  //       │                                          ▲ ▲            │
  //       └───────────────the disk is full───────────┘ └────────────┘
  // Every phase ends in kFailed if the disk fails for good or holds what must not be there.
  enum class Phase : uint8_t {
    kStarting,    // the log gets what it lacks before the core can start
    kRunning,     // there is a core
    kHalted,      // after a full disk or Drop: earlier writes or an installation must end first
    kRestarting,  // a restart is scheduled or in progress
    kFailed,      // the group does nothing any more
  };
  // What a drop does next.
  enum class DropStep : uint8_t { kNone, kEmptyLog, kEmptyState, kFinish };
  // A snapshot between the end of its reception and its installation.
  struct Received {
    raft::SnapshotDescriptor snapshot;
    std::shared_ptr<StagedState> staged;
  };

  // --- Start (group_start.cc).
  // Makes the core from what is on disk, after writing what the log lacks.
  void StartCore();
  // Starts the core again after a pause. Does nothing unless the group has halted.
  void Restart();
  // Calls StartCore again: at once after a step that succeeded, after a pause if the disk was full.
  void OnStartStep(const absl::Status& status);
  // Gives up leadership and the core, and restarts if the disk was full.
  void OnWriteFailed(const absl::Status& status);
  void Fail(const absl::Status& status);

  // --- Dropping (group_drop.cc).
  void HaltForDrop();
  // Takes the step drop_. REQUIRES: no core, write or installation.
  void ContinueDrop();
  // Whether the replica has no entries and no state, and is not about to found its group.
  bool HasNothing() const;
  // Why a replica that does not listen refuses a call.
  static absl::Status Vacancy();

  // --- The duties.
  // Handles every Ready there is. Each call that may have changed something ends with it.
  void Process();
  void HandleReady();
  void Store(raft::Ready* ready);
  void OnWritten(const absl::Status& status);
  // Does what waited for a write that is durable now.
  void Finish(PendingWrites::Write* write);
  void Deliver(absl::Span<raft::Entry> committed);
  void Install(raft::Ready ready);
  // Acts on a change of the core's role, its leader or a transfer of leadership.
  void FollowCore();
  // Gets what the core asked its log for and is not in memory.
  void FetchForCore();
  // Tells io_ who leads, if that has changed.
  void ReportView();
  void Overhear(const raft::Message& said);

  // --- Timers.
  void KeepTicking();
  void Tick();
  void WatchProgress();
  bool HoldsBackCampaign() const;
  int64_t TransferMicros() const;
  void ScheduleElection(EarlyElections::Cause cause);

  const Options options_;
  Executor* const executor_;
  const LogStore* const store_;
  GroupIo* const io_;
  StateMachine* const machine_;

  Phase phase_ = Phase::kStarting;
  std::unique_ptr<raft::Core> core_;  // nullptr unless kRunning or kFailed
  bool processing_ = false;           // Process() is on the stack
  bool ticking_ = false;              // a tick is scheduled

  Ambition ambition_ = Ambition::kUsual;
  int64_t leaderless_micros_ = 0;  // counted in ticks, as the next one
  int64_t stuck_micros_ = 0;
  LogIndex applied_at_tick_;
  std::optional<int64_t> disk_full_at_micros_;
  bool has_written_since_full_ = false;

  bool started_ = false;
  bool is_welcome_ = true;
  DropStep drop_ = DropStep::kNone;
  std::optional<Tombstone> tombstone_;  // as stored, from Start on

  raft::Ready ready_;  // outside HandleReady(), its lists are empty and kept for their memory
  ReplicaLog log_;
  PendingWrites writes_;
  StandbyWatch standbys_;
  PeerSender peers_;
  DeliveredConfiguration configuration_;  // as of delivered_
  LogRetention retention_;
  GroupClock clock_;
  ReadBarriers reads_;
  EarlyElections elections_;
  Leadership leadership_;

  // What the state machine was given, and what it has done with it.
  LogPosition delivered_;
  LogIndex applied_;
  LogIndex core_from_;  // the core was started from here: it knows what is applied up to here

  std::optional<Received> received_;
  bool installing_ = false;
  bool state_installed_ = false;  // as of delivered_: the log may not have been reset to it

  // As the core and the group said last.
  GroupView reported_view_;
  ReplicaId leader_;
  ReplicaId transferee_;
  uint64_t transfers_ = 0;  // counts changes of transferee_
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_GROUP_H_
