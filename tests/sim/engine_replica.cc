#include "tests/sim/engine_replica.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "replication/node/node_group_io.h"
#include "replication/raft/configuration.h"
#include "replication/raft/testing/describe.h"
#include "server/engine/codec/entry_time.h"
#include "server/engine/routing/forward/forward_server.h"
#include "server/services/outbox/batch_finisher.h"
#include "server/services/outbox/child_canceller.h"
#include "server/services/outbox/outbox_dispatcher.h"
#include "server/services/schedule/ticker.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/ledger.h"
#include "tests/sim/members.h"
#include "tests/sim/old_level_judge.h"

namespace holdfast::sim {
namespace {

using raft::MessageType;

// SimulatedExecutor's clocks begin here.
constexpr int64_t kEpochMicros = 1'700'000'000'000'000;
constexpr SimTime kReadMax{2'000};
constexpr SimTime kChunkMax{4'000};
// How long an answer to a command that was passed on is waited for.
constexpr SimTime kStreamPatience(2'000'000);
constexpr uint64_t kChunkBytes = 4096;

Group::Options GroupOptions(const Setup& setup, const std::vector<ReplicaId>& voters,
                            uint64_t seed) {
  return {.shard = {},
          .self = {},
          .initial_voters = voters,
          .seed = seed,
          .tick_micros = setup.tick.count(),
          .heartbeat_ticks = setup.heartbeat_ticks,
          .election_ticks = setup.election_ticks,
          .message_bytes_max = std::max<uint64_t>(setup.message_bytes_max, 200),
          .inflight_messages_max = setup.inflight_messages_max,
          .inflight_bytes_max = std::max<uint64_t>(setup.inflight_bytes_max, 1 << 20),
          .tail_bytes_max = uint64_t{setup.cached_entries} * 200,
          .keep_bytes = setup.keep_bytes,
          .pin_micros = 500'000,
          .retry_micros = 20'000};
}

Shard::Options ShardOptions(NodeId node, uint64_t incarnation, const Setup& setup) {
  Shard::Options options;
  if (setup.window_jobs_max > 0) {
    options.machine.window_jobs_max = setup.window_jobs_max;
    options.machine.window_jobs_low = setup.window_jobs_max / 2;
  }
  options.machine.hot_jobs_max = setup.hot_jobs_max;
  // Replicas must agree whether or not their queues borrow memory.
  if ((node.value() + incarnation) % 3 == 0) options.node_hot_jobs_max = 200;
  options.overlay_bytes_max = 1 << 20;
  // Every other run of a node treats many of its enqueues as large, and logs the largest in parts.
  if ((node.value() + incarnation) % 2 == 0) {
    options.proposer.bulk_bytes = 100;
    options.proposer.part_bytes_max = 2 * size_t{setup.write_bytes_max} + 150;
  }
  // Most runs store those parts at once when they flush.
  if (incarnation % 3 != 0) options.parts_wait_micros = 0;
  return options;
}

}  // namespace

// --- What passes between the parts.

class EngineReplica::WatchedMachine final : public StateMachine {
 public:
  explicit WatchedMachine(EngineReplica* owner) : owner_(owner) {}

  void OnAppended(absl::Span<const raft::Entry> entries) override {
    owner_->shard().OnAppended(entries);
  }
  void OnCommitted(absl::Span<const raft::Entry> entries) override {
    owner_->OnDelivered(entries);
    owner_->shard().OnCommitted(entries);
  }
  void OnLeaderStart(Term term) override {
    owner_->OnLeaderStart(term);
    owner_->shard().OnLeaderStart(term);
  }
  void OnLeaderStop(const absl::Status& why) override { owner_->shard().OnLeaderStop(why); }
  void Pin(absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<const PinnedState>>) &&> done)
      override {
    owner_->shard().Pin(std::move(done));
  }
  absl::StatusOr<std::shared_ptr<StagedState>> Stage(
      const raft::SnapshotDescriptor& snapshot) override {
    return owner_->shard().Stage(snapshot);
  }
  void Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
               absl::AnyInvocable<void(const absl::Status&) &&> done) override {
    ++owner_->around_.stats->snapshots;
    owner_->delivered_ = owner_->installed_ = snapshot.index;
    owner_->shard().Install(snapshot, std::move(staged), std::move(done));
  }

 private:
  EngineReplica* const owner_;
};

class EngineReplica::WatchedClock final : public LogClock {
 public:
  explicit WatchedClock(EngineReplica* owner) : owner_(owner) {}

  LogTime Now() override { return owner_->group().clock()->Now(); }
  void Begin(const LogTimeStart& start) override { owner_->group().clock()->Begin(start); }
  void CatchUp() override;

 private:
  EngineReplica* const owner_;
};

class EngineReplica::WatchedLog final : public ReplicatedLog {
 public:
  explicit WatchedLog(EngineReplica* owner) : owner_(owner), clock_(owner) {}

  absl::Status Start(const AppliedState& applied) override {
    owner_->delivered_ = applied.position.index;
    return owner_->group().Start(applied);
  }
  absl::StatusOr<LogPosition> Propose(std::shared_ptr<const std::string> data) override {
    const std::optional<LogTime> stamp = LogTimeOf(*data);
    const SimTime now = owner_->around_.timeline->now();
    absl::StatusOr<LogPosition> position = owner_->group().Propose(std::move(data));
    if (position.ok() && stamp.has_value()) {
      owner_->log_time_->Proposed(*position, *stamp, now);
    }
    return position;
  }
  void ReadBarrier(absl::AnyInvocable<void(absl::StatusOr<LogIndex>) &&> done) override {
    owner_->group().ReadBarrier([this, asked = owner_->checker_->committed(),
                                 done = std::move(done)](absl::StatusOr<LogIndex> index) mutable {
      if (index.ok()) {
        ++owner_->around_.stats->reads;
        // What is committed and not delivered yet may be read up to.
        if (*index < asked) owner_->checker_->OnRead(owner_->replica(), asked, *index);
      }
      std::move(done)(index);
    });
  }
  void WantCommitsAtOnce(bool on) override { owner_->group().WantCommitsAtOnce(on); }
  void Applied(LogIndex index) override {
    owner_->OnApplied(index);
    owner_->group().Applied(index);
  }
  void Flushed(LogIndex index) override {
    owner_->OnFlushed(index);
    owner_->group().Flushed(index);
  }
  LogClock* clock() override { return &clock_; }

 private:
  EngineReplica* const owner_;
  WatchedClock clock_;
};

// The leader work of the shard in this process.
struct EngineReplica::Run {
  Run(EngineReplica* owner, LeaderWorkHost* works, const EnqueueGate* gate)
      : ticker(works, owner->shard().queries(), gate, WallShift(),
               [owner](const ScheduleKey&, const absl::Status& why) { owner->OnFatal(why); }),
        finisher(works, gate),
        old_level(works, owner->checker_, owner->Name()) {}

  Ticker ticker;
  BatchFinisher finisher;
  OldLevelJudge old_level;
  std::optional<OutboxDispatcher> dispatcher;  // needs the router, which is made later
  std::optional<ChildCanceller> canceller;     // likewise
  std::shared_ptr<void> further_work;
};

void EngineReplica::WatchedClock::CatchUp() {
  if (owner_->shard().machine().NextDeadline() != LogTime::Never()) {
    owner_->checker_->Fail("log time", owner_->Name() + " steps while something is timed");
  }
  const LogTime before = Now();
  owner_->group().clock()->CatchUp();
  owner_->log_time_->Stepped(SimTime((Now() - before).micros()));
}

// A command that was passed on. As over a stream: it arrives once or not at all, and so does its
// reply; when one of them is lost the stream breaks.
struct EngineReplica::Forwarding {
  ReplicaId to;
  uint64_t to_incarnation = 0;
  uint64_t from_incarnation = 0;
  std::shared_ptr<const std::string> request;
  Forwarder::Done done;
  bool arrived = false;
};

// A state on its way to another replica.
struct EngineReplica::Sending {
  PeerMessage message;
  std::shared_ptr<const PinnedState> state;
  uint64_t sender_incarnation = 0;
  // The receiver's.
  uint64_t receiver_incarnation = 0;
  std::shared_ptr<StagedState> staged;
  std::string expects;  // the cursor of the next piece
};

struct EngineReplica::Piece {
  std::string cursor;
  StateChunk chunk;
};

EngineReplica::EngineReplica(EngineNode* node, ShardId shard)
    : node_(node),
      shard_(shard),
      around_(node->around_),
      checker_(&around_.host->checker(shard)),
      log_time_(&around_.host->log_time(shard)),
      watched_machine_(std::make_unique<WatchedMachine>(this)),
      watched_log_(std::make_unique<WatchedLog>(this)) {}

EngineReplica::~EngineReplica() = default;

ReplicaId EngineReplica::replica() const { return node_->replica(); }

std::string EngineReplica::Name() const {
  return around_.setup->shards == 1 ? node_->Name()
                                    : absl::StrCat(node_->Name(), " shard ", shard_.value());
}

// --- What its node does to it.

void EngineReplica::Open(const std::vector<ReplicaId>& initial_voters, Shard::Parts parts) {
  failed_ = absl::OkStatus();
  delivered_ = LogIndex();
  disk_free_ = around_.timeline->now();
  ShardReplica::Options options = {
      .shard = ShardOptions(NodeId(node_->slot_ + 1), node_->incarnation_, *around_.setup),
      .group = GroupOptions(*around_.setup, initial_voters, node_->random_.Next())};
  // A client that asks a node without a way to the leader is to ask another soon.
  options.client.wait_micros = 400'000;
  parts.on_fatal = [this](const absl::Status& status) { OnFatal(status); };
  parts_ = node_->replicas().Add(options, {.shard = parts,
                                           .clock = &node_->cluster_clock(),
                                           .log_store = node_->store_.get(),
                                           .io = this,
                                           .forwarder = this,
                                           .machine = watched_machine_.get(),
                                           .log = watched_log_.get()});
  run_ = std::make_unique<Run>(this, shard().works(), &node_->enqueue_gate());
}

void EngineReplica::Start() {
  if (around_.trace->on()) {
    around_.trace->Line(absl::StrCat(Name(), " starts: term ", hard_state_.term.value(), ", log (",
                                     log_.base().index.value(), ", ", log_.last().value(), "]"));
  }
  node_->OnLoop([this] {
    const absl::Status status = parts_->Start();
    if (!status.ok()) return OnFatal(status);
    RaiseWhenDue();
    shard().works()->Add(&run_->old_level);
    run_->ticker.Start();
    if (around_.start_work) run_->further_work = around_.start_work(node_, shard_);
    const Setup& setup = *around_.setup;
    if (setup.shards == 1 && !setup.job_features && setup.history_per_100 == 0 && !setup.pushes)
      return;
    run_->finisher.Start();
    run_->dispatcher.emplace(shard().works(), &node_->engine()).Start();
    run_->canceller.emplace(shard().works(), &node_->engine()).Start();
  });
}

void EngineReplica::RaiseWhenDue() {
  const Setup& setup = *around_.setup;
  // The table of members reaches the nodes one after the other.
  const SimTime due = setup.raised_at + setup.raised_at * static_cast<int>(node_->slot_) / 8;
  if (const SimTime wait = due - around_.timeline->now(); wait > SimTime(0)) {
    return node_->Later(wait, [this] { node_->OnLoop([this] { RaiseWhenDue(); }); });
  }
  if (around_.trace->on() && due > SimTime(0)) around_.trace->Line(Name() + " learns of the raise");
  run_->old_level.OnRaise();
  shard().RaiseTo(setup.newest_level ? kNewestLevel : kOldestServedLevel);
}

void EngineReplica::LoseWrites() {
  sending_.clear();
  changes_posted_ = 0;
  // Any prefix of the writes under way is there; of the next one, any prefix of its entries.
  for (uint64_t survive = node_->random_.Below(writes_.size() + 1); survive > 0; --survive) {
    if (failed_.ok()) Put(writes_.front().write);
    writes_.pop_front();
  }
  if (!writes_.empty() && failed_.ok() && node_->random_.Chance(1, 2)) {
    LogWrite torn = std::move(writes_.front().write);
    torn.hard_state.reset();
    torn.compact.reset();
    torn.entries.resize(node_->random_.Below(torn.entries.size() + 1));
    Put(torn);
    ++around_.stats->torn_writes;
  }
  around_.stats->lost_writes += writes_.size();
  writes_.clear();
}

void EngineReplica::Close() { run_.reset(); }

void EngineReplica::ForgetLog() {
  log_ = LogImage();
  installed_ = LogIndex();
  hard_state_ = raft::HardState();
}

// --- What others do to it.

void EngineReplica::Transfer(ReplicaId to) {
  if (!node_->up()) return;
  ++around_.stats->transfers;
  node_->OnLoop([this, to] { group().TransferLeadership(to); });
}

void EngineReplica::ChangeMembers(const raft::ConfigChange& change) {
  if (!node_->up()) return;
  ++changes_posted_;
  node_->OnLoop([this, change] {
    --changes_posted_;
    if (group().ProposeConfigChange(change) == raft::ProposeResult::kOk) {
      ++around_.stats->member_changes;
    }
  });
}

// --- What is so.

std::optional<raft::Status> EngineReplica::GetStatus() const {
  return node_->up() ? group().GetStatus() : std::nullopt;
}

LogIndex EngineReplica::applied() const {
  const bool runs = node_->up() && node_->fatal().ok() && delivered_ != LogIndex();
  return runs ? shard().applied().index : LogIndex();
}

bool EngineReplica::ChangesMembersAfter(LogIndex index) const {
  if (changes_posted_ > 0) return true;
  const auto in = [index](const std::vector<raft::Entry>& entries) {
    return std::any_of(entries.begin(), entries.end(), [index](const raft::Entry& entry) {
      return entry.type == raft::EntryType::kConfiguration && entry.index > index;
    });
  };
  return in(log_.entries()) ||
         std::any_of(writes_.begin(), writes_.end(),
                     [&in](const QueuedWrite& queued) { return in(queued.write.entries); });
}

// --- The log.

void EngineReplica::Write(LogWrite write, GroupIo::Done done) {
  writes_.push_back({.write = std::move(write), .done = std::move(done)});
  disk_free_ = std::max(disk_free_, around_.timeline->now() + node_->DrawWrite());
  node_->Later(disk_free_ - around_.timeline->now(), [this] { WriteNext(); });
}

void EngineReplica::WriteNext() {
  QueuedWrite queued = std::move(writes_.front());
  writes_.pop_front();
  if (queued.resumes) failed_ = absl::OkStatus();
  if (failed_.ok() && node_->fail_next_write_.has_value()) {
    failed_ = *std::exchange(node_->fail_next_write_, std::nullopt);
    ++around_.stats->failed_writes;
    if (around_.trace->on()) around_.trace->Line(Name() + ": a write fails: " + failed_.ToString());
    if (!absl::IsResourceExhausted(failed_)) {
      queued.write.hard_state.reset();
      queued.write.compact.reset();
      queued.write.entries.resize(node_->random_.Below(queued.write.entries.size() + 1));
      Put(queued.write);
    }
  } else if (failed_.ok()) {
    Put(queued.write);
  }
  node_->loop().Post(
      [done = std::move(queued.done), status = failed_]() mutable { std::move(done)(status); });
}

void EngineReplica::Put(const LogWrite& write) {
  LogBatch batch;
  write.AddTo(shard_, &batch);
  const absl::Status status = node_->store_->Write(batch, SyncMode::kNow);
  if (!status.ok()) checker_->Fail("log writes", Name() + ": " + status.ToString());
  if (write.reset.has_value()) log_.Reset(*write.reset);
  if (log_.Write(write.entries) > 0) ++around_.stats->truncations;
  for (const raft::Entry& entry : write.entries) {
    if (entry.index <= log_.last() && log_.TermAt(entry.index) == entry.term) {
      checker_->OnEntry(replica(), log_, entry.index);
    }
  }
  if (write.hard_state.has_value()) hard_state_ = *write.hard_state;
  if (write.compact.has_value() && write.compact->index > log_.base().index) {
    ++around_.stats->log_cuts;
    log_.CutTo(write.compact->index);
  }
}

void EngineReplica::Resume(GroupIo::Done done) {
  // In its place among the writes: those before it fail.
  Write(LogWrite(), std::move(done));
  writes_.back().resumes = true;
}

void EngineReplica::Read(LogIndex begin, LogIndex end, uint64_t bytes_max, ReadDone done) {
  node_->Later(node_->Draw(kReadMax),
               [=, this, done = std::make_shared<ReadDone>(std::move(done))] {
                 auto entries = ReadRaftEntries(*node_->store_, shard_, begin, end, bytes_max);
                 node_->loop().Post([done, entries = std::move(entries)]() mutable {
                   std::move (*done)(std::move(entries));
                 });
               });
}

void EngineReplica::OnFatal(const absl::Status& status) {
  if (around_.trace->on()) around_.trace->Line(Name() + " ends: " + status.ToString());
  if (node_->fatal_.ok()) node_->fatal_ = status;
  // Only a disk that failed may end it.
  if (failed_.ok()) checker_->Fail("no node ends", Name() + ": " + status.ToString());
}

// --- The links.

void EngineReplica::Send(PeerMessage message) {
  const raft::Message& raft = message.message;
  checker_->OnSend(raft, nullptr);
  if (raft.type == MessageType::kAppend || raft.type == MessageType::kHeartbeat) {
    checker_->OnLeads(replica(), raft.term);
  }
  EngineNode* const to = around_.host->NodeOf(raft.to);
  if (to == nullptr) return;
  EngineHost* const host = around_.host;
  const ReplicaId peer = raft.to;
  const bool sent = around_.network->Send(
      node_->slot_, to->slot(), SimTime(0),
      [host, peer, shard = shard_, message = std::move(message)] {
        EngineNode* const node = host->NodeOf(peer);
        if (node == nullptr || !node->up()) return;
        EngineReplica* const there = &node->at(shard);
        if (node->around_.trace->on()) {
          node->around_.trace->Line(
              absl::StrCat(there->Name(), " gets ", raft::DescribeMessage(message.message, "  ")));
        }
        *node->around_.hash =
            Mix(*node->around_.hash,
                static_cast<uint64_t>(message.message.type) << 32 ^ message.message.index.value());
        node->OnLoop([there, message] { there->group().Step(message); });
      });
  if (sent || !node_->random_.Chance(1, 4)) return;
  node_->Later(node_->Draw(SimTime(5'000)),
               [this, peer] { node_->OnLoop([this, peer] { group().ReportUnreachable(peer); }); });
}

// These profiles have no members and no pings, so they skip the LeaderFinder.
void EngineReplica::OnView(const GroupView& view) { parts_->client()->OnLeader(view.leader); }

void EngineReplica::Forward(ReplicaId to, ShardId, std::shared_ptr<const std::string> request,
                            Forwarder::Done done) {
  const auto forwarding = std::make_shared<Forwarding>();
  forwarding->to = to;
  forwarding->from_incarnation = node_->incarnation_;
  forwarding->request = std::move(request);
  forwarding->done = std::move(done);
  EngineNode* const peer = around_.host->NodeOf(to);
  if (peer == nullptr || !peer->up() || node_->random_.Chance(1, 50)) {
    return node_->Later(node_->Draw(SimTime(1'000)), [this, forwarding] {
      EndForwarding(forwarding, Result::kNotSent, nullptr);
    });
  }
  forwarding->to_incarnation = peer->incarnation_;
  around_.network->Send(node_->slot_, peer->slot(), SimTime(0), [this, peer, forwarding] {
    const bool same = peer->up() && peer->incarnation_ == forwarding->to_incarnation;
    if (!same || std::exchange(forwarding->arrived, true)) return;
    peer->OnLoop([this, forwarding] { Execute(forwarding); });
  });
  node_->Later(kStreamPatience,
               [this, forwarding] { EndForwarding(forwarding, Result::kUnknown, nullptr); });
}

// On the loop of the node that was asked.
void EngineReplica::Execute(const std::shared_ptr<Forwarding>& forwarding) {
  EngineNode* const peer = around_.host->NodeOf(forwarding->to);
  if (peer == nullptr || !peer->up()) return;
  peer->at(shard_).parts_->server()->Handle(
      forwarding->request, [this, peer, forwarding](std::shared_ptr<const std::string> reply) {
        peer->around_.network->Send(peer->slot_, node_->slot_, SimTime(0),
                                    [this, forwarding, reply = std::move(reply)] {
                                      EndForwarding(forwarding, Result::kReplied, reply);
                                    });
      });
}

void EngineReplica::EndForwarding(const std::shared_ptr<Forwarding>& forwarding, Result result,
                                  std::shared_ptr<const std::string> reply) {
  if (!node_->up() || node_->incarnation_ != forwarding->from_incarnation ||
      forwarding->done == nullptr)
    return;
  node_->OnLoop([done = std::make_shared<Forwarder::Done>(std::exchange(forwarding->done, nullptr)),
                 result, reply = std::move(reply)] { std::move (*done)(result, reply); });
}

void EngineReplica::SendSnapshot(PeerMessage message, std::shared_ptr<const PinnedState> state) {
  if (around_.trace->on()) {
    around_.trace->Line(absl::StrCat(Name(), " sends its state at ",
                                     message.message.snapshot->index.value(), " to replica ",
                                     message.message.to.value()));
  }
  const auto sending = std::make_shared<Sending>();
  sending->message = std::move(message);
  sending->state = std::move(state);
  sending->sender_incarnation = node_->incarnation_;
  sending_[sending->message.message.to] = sending;
  SendChunk(sending, "");
}

void EngineReplica::SendChunk(const std::shared_ptr<Sending>& sending, std::string cursor) {
  const ReplicaId peer = sending->message.message.to;
  const auto current = sending_.find(peer);
  if (current == sending_.end() || current->second != sending) return;
  const absl::StatusOr<StateChunk> chunk = sending->state->Read(cursor, kChunkBytes);
  EngineNode* const to = around_.host->NodeOf(peer);
  const bool sent =
      chunk.ok() && to != nullptr && to->up() &&
      around_.network->Send(
          node_->slot_, to->slot(), node_->Draw(kChunkMax),
          [host = around_.host, peer, shard = shard_, sending, piece = Piece{cursor, *chunk}] {
            EngineNode* const node = host->NodeOf(peer);
            if (node == nullptr || !node->up()) return;
            node->OnLoop([there = &node->at(shard), sending, piece] {
              there->ReceiveChunk(sending, piece);
            });
          });
  if (!sent) return EndSending(sending, raft::Core::SnapshotResult::kFailed);
  // The next one goes when this must have arrived; a lost one ends it at the receiver.
  node_->Later(kChunkMax + SimTime(1'000), [this, sending, chunk = *chunk] {
    if (chunk.last) return EndSending(sending, raft::Core::SnapshotResult::kInstalled);
    SendChunk(sending, chunk.next);
  });
}

void EngineReplica::EndSending(const std::shared_ptr<Sending>& sending,
                               raft::Core::SnapshotResult result) {
  const ReplicaId peer = sending->message.message.to;
  sending_.erase(peer);
  if (around_.trace->on()) {
    around_.trace->Line(absl::StrCat(
        Name(),
        result == raft::Core::SnapshotResult::kInstalled ? " has sent" : " gives up sending",
        " its state to replica ", peer.value()));
  }
  node_->Later(node_->Draw(SimTime(50'000)), [this, peer, result] {
    node_->OnLoop([this, peer, result] { group().ReportSnapshot(peer, result); });
  });
}

void EngineReplica::ReceiveChunk(const std::shared_ptr<Sending>& sending, const Piece& piece) {
  if (!node_->fatal_.ok()) return;
  if (sending->staged == nullptr) {
    auto staged = watched_machine_->Stage(*sending->message.message.snapshot);
    if (!staged.ok()) return;
    sending->staged = *std::move(staged);
    sending->receiver_incarnation = node_->incarnation_;
    sending->expects = "";
  }
  // A piece that is missing, repeated or of before a crash: it can't be whole any more.
  if (sending->receiver_incarnation != node_->incarnation_ || sending->expects != piece.cursor)
    return;
  const absl::Status status = sending->staged->Add(piece.chunk);
  if (!status.ok()) return checker_->Fail("staging", Name() + ": " + status.ToString());
  sending->expects = piece.chunk.next;
  if (!piece.chunk.last) return;
  group().StepSnapshot(sending->message, std::exchange(sending->staged, nullptr));
}

// --- What the checker is told.

void EngineReplica::OnLeaderStart(Term term) {
  if (!around_.trace->on()) return;
  const int64_t wall = node_->loop().WallMicros() - kEpochMicros - around_.timeline->now().count();
  const int64_t cluster = wall + node_->cluster_clock().AheadOfWallMicros();
  around_.trace->Line(absl::StrCat(Name(), " leads term ", term.value(), "; its cluster clock is ",
                                   cluster / 1000, " ms ahead of true time, its wall clock ",
                                   wall / 1000, " ms"));
}

void EngineReplica::OnDelivered(absl::Span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.index != Next(delivered_)) {
      checker_->Fail("applied in order", absl::StrCat(Name(), " is given ", entry.index.value(),
                                                      " after ", delivered_.value()));
    }
    if (log_.TermAt(entry.index) != entry.term) {
      checker_->Fail("durable before applied",
                     absl::StrCat(Name(), " is given ", entry.index.value(),
                                  " which is not in its durable log"));
      return;
    }
    const std::optional<raft::Status> status = group().GetStatus();
    const Term term = status.has_value() ? status->hard_state.term : Term();
    checker_->OnCommit(replica(), delivered_, {entry.index, term, raft::Role::kFollower, {}}, log_);
    const auto wrong = log_time_->Committed({entry.term, entry.index});
    if (wrong.has_value()) checker_->Fail("log time", Name() + ": " + *wrong);
    delivered_ = entry.index;
    run_->old_level.OnCommitted(entry);
    if (around_.on_committed) around_.on_committed(shard_, entry);
    if (entry.type != raft::EntryType::kConfiguration) continue;
    const auto configuration = raft::DecodeConfiguration(*entry.data);
    CHECK(configuration.has_value());
    if (around_.trace->on()) {
      around_.trace->Line(absl::StrCat(Name(), " is given the members ",
                                       MembersText(*configuration), " at ", entry.index.value()));
    }
    checker_->OnConfiguration(replica(), entry.index, *configuration);
  }
}

void EngineReplica::OnApplied(LogIndex index) {
  const AppliedRow& applied = shard().applied();
  if (applied.index != index) return;
  checker_->OnState(replica(), index, applied.state_hash);
  *around_.hash = Mix(*around_.hash, applied.state_hash);
}

void EngineReplica::OnFlushed(LogIndex index) {
  // A snapshot is stored before the log is reset to it. A flush of the other shards may report it
  // in between.
  if (index <= log_.last() || (index == installed_ && around_.setup->shards > 1)) return;
  checker_->Fail("flushed within the log", absl::StrCat(Name(), " has flushed ", index.value(),
                                                        "; its log ends at ", log_.last().value()));
}

}  // namespace holdfast::sim
