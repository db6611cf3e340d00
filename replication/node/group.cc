#include "replication/node/group.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

using raft::Entry;
using raft::EntryType;
using raft::ProposeResult;
using raft::Role;

// Clocks heard of within so many heartbeats count.
constexpr int64_t kFreshHeartbeats = 10;
constexpr int64_t kReluctantForMicros = 3'000'000;
constexpr int64_t kLacksRoomForMicros = 3'000'000;

// The groups of a node may tick together. By default replicas tick at different moments.
int64_t NextTick(const Group::Options& options, int64_t now) {
  if (!options.tick_phase_micros.has_value()) return now + options.tick_micros;
  const int64_t next = now - now % options.tick_micros + *options.tick_phase_micros;
  return next > now ? next : next + options.tick_micros;
}

int64_t FirstTick(const Group::Options& options, int64_t now) {
  const int64_t drawn = static_cast<int64_t>(options.seed % 1024) * options.tick_micros / 1024;
  return NextTick(options, now) + (options.tick_phase_micros.has_value() ? 0 : drawn);
}

// Whether the replica is alone and needs no elections. If it became the only voter as a candidate,
// it has asked others for their votes, and must ask again.
bool IsAtRest(const DeliveredConfiguration& configuration, const raft::Core& core) {
  return configuration.IsAlone() && core.role() != Role::kCandidate &&
         core.role() != Role::kPreCandidate;
}

// Keeps the memory of a short list only, because a node has many groups.
template <class Item>
void EmptyForReuse(std::vector<Item>* list) {
  constexpr size_t kReusedItemsMax = 8;
  if (list->capacity() > kReusedItemsMax) *list = std::vector<Item>();
  list->clear();
}

// Gives the memory of `used` to `list`, unless that has some.
template <class Item>
void HandOverMemory(std::vector<Item>* used, std::vector<Item>* list) {
  EmptyForReuse(used);
  if (list->capacity() == 0) list->swap(*used);
}

}  // namespace

ReplicaId ReplicaOf(NodeId node, DiskId disk) {
  return MutantIs(Mutant::kWipedDiskVotes) ? ReplicaId(node.value()) : ReplicaId(disk.value());
}

Group::Group(const Options& options, Executor* executor, ClusterClock* clock, const LogStore* store,
             GroupIo* io, StateMachine* machine)
    : options_(options),
      executor_(executor),
      store_(store),
      io_(io),
      machine_(machine),
      standbys_(executor),
      peers_(options.self, options.pin_micros,
             {.executor = executor,
              .io = io,
              .machine = machine,
              .log = &log_,
              .clock = &clock_,
              .standbys = &standbys_}),
      configuration_(options.self),
      retention_({.shard = options.shard,
                  .tail_bytes_max = options.tail_bytes_max,
                  .keep_bytes = options.keep_bytes,
                  .catch_up_bytes = options.catch_up_bytes,
                  .raised_catch_up_bytes = options.raised_catch_up_bytes},
                 {.store = store,
                  .io = io,
                  .log = &log_,
                  .peers = &peers_,
                  .configuration = &configuration_}),
      clock_({.shard = options.shard,
              .self = options.self,
              .fresh_micros = kFreshHeartbeats * options.heartbeat_ticks * options.tick_micros},
             &configuration_.get().voters, clock),
      reads_({.shard = options.shard,
              .incarnation = options.incarnation,
              .retry_micros = options.read_retry_micros,
              .timeout_micros = options.read_timeout_micros},
             executor),
      // Replicas that are given one seed, or seeds that follow their ids, must not draw the same.
      elections_(options.seed ^ (options.self.value() * 0x9e3779b97f4a7c15)),
      leadership_(machine) {
  CHECK(options.self != ReplicaId());
}

// --- The state machine's side.

absl::StatusOr<LogPosition> Group::Propose(std::shared_ptr<const std::string> data) {
  CHECK(executor_->IsCurrent());
  CHECK(data != nullptr);
  if (!leading()) return leadership_.refusal();
  LogPosition where;
  const ProposeResult result = core_->Propose(EntryType::kCommands, std::move(data), &where);
  if (result == ProposeResult::kTooMuch) {
    return absl::ResourceExhaustedError(
        "too many commands of this shard are waiting for a majority");
  }
  if (result != ProposeResult::kOk) {
    return absl::UnavailableError("leadership of the shard is changing");
  }
  Process();
  return where;
}

void Group::ReadBarrier(ReadBarriers::Done done) {
  CHECK(executor_->IsCurrent());
  if (!is_listening()) return std::move(done)(Vacancy());
  if (phase_ != Phase::kRunning) return std::move(done)(leadership_.refusal());
  reads_.Add(std::move(done));
  reads_.Ask(core_.get());
  Process();
}

void Group::RefuseReads(const absl::Status& why) { reads_.Refuse(why); }

void Group::Applied(LogIndex index) {
  CHECK(executor_->IsCurrent());
  CHECK_LE(index.value(), delivered_.index.value());
  if (index <= applied_) return;
  applied_ = index;
  if (phase_ != Phase::kRunning) return;
  if (index > core_from_) core_->OnApplied(index);
  Process();
}

void Group::Flushed(LogIndex index) {
  CHECK(executor_->IsCurrent());
  CHECK_LE(index.value(), applied_.value());
  if (phase_ != Phase::kRunning) return;
  retention_.Flushed(index);
  retention_.Cut(MutantIs(Mutant::kLogCutBeyondFlushed) ? delivered_.index : index, *core_);
}

// --- What is.

std::optional<raft::Status> Group::GetStatus() const {
  if (core_ == nullptr) return std::nullopt;
  return core_->GetStatus();
}

LogPosition Group::applied() const {
  if (applied_ == delivered_.index) return delivered_;
  LogPosition position = {Term(), applied_};
  CHECK(log_.TermAt(applied_, &position.term) == raft::LogRead::kOk);
  return position;
}

std::optional<LogIndex> Group::settled_at() const {
  const bool is_changing = installing_ || configuration_.changed_at() > applied_ ||
                           (core_ != nullptr && core_->GetStatus().has_pending_change);
  return is_changing ? std::nullopt : std::optional(configuration_.changed_at());
}

bool Group::lacks_room() const {
  return disk_full_at_micros_.has_value() &&
         (!has_written_since_full_ ||
          executor_->MonotonicMicros() - *disk_full_at_micros_ < kLacksRoomForMicros);
}

void Group::CheckInvariants() const {
  CHECK_LE(applied_.value(), delivered_.index.value());
  if (core_ == nullptr) return;
  core_->CheckInvariants();
  // Nothing is applied, and so nothing flushed, that this replica's own log does not hold.
  if (!installing_ && writes_.empty()) CHECK_LE(delivered_.index.value(), log_.Last().value());
  leadership_.CheckInvariants(applied_);
}

// --- The duties.

void Group::Process() {
  if (processing_ || phase_ != Phase::kRunning) return;
  processing_ = true;
  do {
    while (phase_ == Phase::kRunning && !installing_ && core_->HasReady()) HandleReady();
    if (phase_ == Phase::kRunning) FollowCore();
  } while (phase_ == Phase::kRunning && !installing_ && core_->HasReady());
  processing_ = false;
  if (phase_ != Phase::kRunning) return;
  FetchForCore();
  KeepTicking();
  ReportView();
}

void Group::HandleReady() {
  core_->TakeReady(&ready_);
  clock_.SetLeading(core_->role() == Role::kLeader);
  if (HoldsBackCampaign()) {
    std::erase_if(ready_.messages, [](const raft::Message& message) {
      return message.type == raft::MessageType::kPreVote;
    });
  }
  if (ambition_ == Ambition::kWaiting && !configuration_.IsAlone()) {
    // An only voter needs no other vote than its own.
    std::erase_if(ready_.messages_after_write, [this](const raft::Message& message) {
      return message.type == raft::MessageType::kPreVoteResponse && message.to == options_.self;
    });
  }
  peers_.Send(absl::MakeSpan(ready_.messages), core_.get());
  EmptyForReuse(&ready_.messages);
  reads_.Answer(ready_.read_states, core_.get());
  EmptyForReuse(&ready_.read_states);
  if (ready_.snapshot != nullptr) return Install(std::exchange(ready_, {}));
  Store(&ready_);
  Deliver(absl::MakeSpan(ready_.committed));
  EmptyForReuse(&ready_.committed);
}

void Group::Store(raft::Ready* ready) {
  PendingWrites::Write write = writes_.Take(ready);
  if (write.empty()) return;
  if (!write.records.entries.empty()) machine_->OnAppended(write.records.entries);
  const bool has_records = !write.records.empty();
  if (!has_records && writes_.empty()) return Finish(&write);
  const LogWrite& records = writes_.Add(std::move(write));
  if (!has_records) return;  // done with the write before it
  io_->Write(records, [this](const absl::Status& status) { OnWritten(status); });
}

void Group::OnWritten(const absl::Status& status) {
  CHECK(executor_->IsCurrent());
  if (!status.ok() && !MutantIs(Mutant::kMemoryAheadOfFailedAppend)) return OnWriteFailed(status);
  has_written_since_full_ = true;
  do {
    PendingWrites::Write write = writes_.Pop();
    if (core_ != nullptr) Finish(&write);
  } while (writes_.IsNextDone());
  core_ != nullptr ? Process() : Restart();
}

void Group::Finish(PendingWrites::Write* write) {
  if (write->records.reset.has_value()) log_.Reset(*write->records.reset);
  log_.Append(write->records.entries);
  peers_.Send(absl::MakeSpan(write->messages), core_.get());
  core_->OnWritten(write->token);
  HandOverMemory(&write->records.entries, &ready_.entries);
  HandOverMemory(&write->messages, &ready_.messages_after_write);
}

void Group::Deliver(absl::Span<Entry> committed) {
  if (committed.empty()) return;
  for (Entry& entry : committed) {
    CHECK_EQ(entry.index.value(), delivered_.index.value() + 1);
    if (entry.type == EntryType::kConfiguration && !configuration_.Apply(&entry, core_.get())) {
      return Fail(absl::DataLossError(absl::StrCat("entry ", entry.index.value(),
                                                   " in the log is not a configuration change")));
    }
    delivered_ = {entry.term, entry.index};
    leadership_.OnDelivered(entry, *core_);
  }
  machine_->OnCommitted(committed);
  retention_.Delivered(delivered_.index);
}

void Group::Install(raft::Ready ready) {
  CHECK(received_.has_value() && received_->snapshot.index == ready.snapshot->index &&
        received_->snapshot.source == ready.snapshot->source);
  installing_ = true;
  const raft::SnapshotDescriptor snapshot = *ready.snapshot;
  std::shared_ptr<StagedState> staged = std::exchange(received_, std::nullopt)->staged;
  machine_->Install(snapshot, std::move(staged),
                    [this, ready = std::move(ready)](const absl::Status& status) mutable {
                      CHECK(executor_->IsCurrent());
                      installing_ = false;
                      if (!status.ok()) return Fail(status);
                      delivered_ = {ready.snapshot->term, ready.snapshot->index};
                      applied_ = ready.snapshot->index;
                      configuration_.Set(ready.snapshot->configuration, applied_);
                      state_installed_ = true;
                      // After a failed write, the next start resets the log.
                      if (phase_ != Phase::kRunning) return Restart();
                      Store(&ready);
                      Process();
                    });
}

void Group::FollowCore() {
  standbys_.Follow(*core_);
  leadership_.Update(*core_, applied_);

  // Proposals are refused during a transfer of leadership, and the successor may be busy or
  // stopping. The core would wait for an election timeout, which is long for clients.
  if (std::exchange(transferee_, core_->transferee()) != core_->transferee()) {
    ++transfers_;
    const auto give_up = [this, transfer = transfers_] {
      if (phase_ != Phase::kRunning || transfer != transfers_) return;
      core_->GiveUpTransfer();
      Process();
    };
    if (transferee_ != ReplicaId()) {
      executor_->RunAt(executor_->MonotonicMicros() + TransferMicros(), give_up);
    }
  }

  if (std::exchange(leader_, core_->leader()) != core_->leader()) {
    reads_.AskAgain(core_.get());
    const bool lacks_leader = leader_ == ReplicaId() && !configuration_.IsAlone() && is_listening();
    // Only a hand-over makes a follower a candidate at once. Its votes may come from another
    // region, and an early election would begin the next term before they arrive.
    const bool takes_over = core_->role() == Role::kCandidate && standbys_.has_standbys();
    if (lacks_leader && !takes_over) ScheduleElection(EarlyElections::Cause::kNoLeaderYet);
  }

  // The core refuses to campaign while a committed configuration is not applied yet.
  if (configuration_.IsAlone() && core_->role() == Role::kFollower && applied_ >= core_->commit()) {
    core_->Campaign();
  }
}

int64_t Group::TransferMicros() const {
  if (MutantIs(Mutant::kHandOverIgnoresDistance)) return options_.transfer_micros;
  // The first append is often slow, so it shows a distance only where one is expected.
  const uint64_t samples_min = standbys_.has_standbys() ? 1 : 2;
  return std::max(options_.transfer_micros,
                  4 * peers_.round_trips().MicrosTo(transferee_, samples_min));
}

void Group::FetchForCore() {
  const auto fetched = [this](const absl::Status& status) {
    if (!status.ok()) return Fail(status);
    if (phase_ != Phase::kRunning) return;
    core_->LogFetched();
    Process();
  };
  if (const std::optional<ReplicaLog::Fetch> fetch = log_.NextFetch(); fetch.has_value()) {
    io_->Read(fetch->begin, fetch->end, fetch->bytes_max,
              [this, fetched](absl::StatusOr<std::vector<Entry>> entries) {
                CHECK(executor_->IsCurrent());
                // OUT_OF_RANGE: the entries were cut since the core asked for them.
                if (absl::IsOutOfRange(entries.status())) entries = std::vector<Entry>();
                if (entries.ok()) log_.Fetched(std::move(*entries));
                fetched(entries.status());
              });
  }
  if (peers_.NeedsState()) peers_.PinState(fetched);
}

void Group::ReportView() {
  GroupView view = {.term = reported_view_.term,
                    .leader = {},
                    .leading = leading(),
                    .has_others = drop_ != DropStep::kNone,
                    .vacant = is_vacant()};
  view.is_member =
      !view.vacant && (configuration_.changed_at() <= applied_ ? configuration_.HasSelf()
                                                               : reported_view_.is_member);
  if (core_ != nullptr) {
    view.term = core_->term();
    view.leader = core_->leader();
    // A replica without a configuration waits for others that have one.
    view.has_others = configuration_.empty()
                          ? options_.initial_voters.empty() || tombstone_.has_value() || view.vacant
                          : !configuration_.IsAlone();
  }
  // On a full disk, each append halts the core again. The node's clients still need the leader.
  if (view.leader == ReplicaId() && reported_view_.leader != options_.self && lacks_room() &&
      drop_ == DropStep::kNone) {
    view.term = reported_view_.term;
    view.leader = reported_view_.leader;
  }
  if (view == reported_view_) return;
  reported_view_ = view;
  io_->OnView(view);
}

// --- Timers.

void Group::KeepTicking() {
  if (ticking_ || !is_listening()) return;
  // A replica without a configuration ticks too, once it has heard of a leader: the time since then
  // decides whether it votes for another one.
  const bool knows_others = !configuration_.empty() || core_->leader() != ReplicaId();
  const bool needs_ticks = !reads_.empty() || (knows_others && !IsAtRest(configuration_, *core_));
  if (!needs_ticks) return;
  ticking_ = true;
  executor_->RunAt(FirstTick(options_, executor_->MonotonicMicros()), [this] { Tick(); });
}

void Group::Tick() {
  ticking_ = false;
  if (phase_ != Phase::kRunning || !is_listening()) return;
  if (IsAtRest(configuration_, *core_)) return reads_.Expire(core_.get());
  ticking_ = true;
  const int64_t now = executor_->MonotonicMicros();
  executor_->RunAt(NextTick(options_, now), [this] { Tick(); });
  peers_.Tick(now);
  standbys_.Tick();
  clock_.CorrectNode();
  core_->Tick();
  // The core's own timeout is longer, to keep candidates apart.
  if (core_->IsLeaderSilent()) {
    core_->ForgetLeader();
    ScheduleElection(EarlyElections::Cause::kLostLeader);
  }
  reads_.Expire(core_.get());
  WatchProgress();
  Process();
}

void Group::WatchProgress() {
  const int64_t tick = options_.tick_micros;
  leaderless_micros_ = core_->leader() == ReplicaId() ? leaderless_micros_ + tick : 0;
  const bool has_moved = std::exchange(applied_at_tick_, applied_) != applied_;
  const bool waits = leading() && !has_moved && applied_ < core_->last_index();
  stuck_micros_ = waits ? stuck_micros_ + tick : 0;
  if (stuck_micros_ < options_.stuck_micros || MutantIs(Mutant::kStuckLeaderKeepsCalls)) return;
  leadership_.Suspend(core_->last_index(),
                      absl::UnknownError(absl::StrCat(
                          "shard ", options_.shard.value(), " has committed nothing for ",
                          options_.stuck_micros / 1'000'000, " s: check the disks of its nodes")));
}

// A candidate whose vote never reaches its disk would depose leaders, and never win.
bool Group::HoldsBackCampaign() const {
  if (ambition_ == Ambition::kWaiting) return true;
  return ambition_ == Ambition::kReluctant &&
         (leaderless_micros_ < kReluctantForMicros || !writes_.empty());
}

void Group::SetAmbition(Ambition ambition) {
  const bool has_waited = std::exchange(ambition_, ambition) == Ambition::kWaiting;
  if (!has_waited || ambition == Ambition::kWaiting || phase_ != Phase::kRunning) return;
  if (core_->leader() == ReplicaId() && is_listening()) {
    ScheduleElection(EarlyElections::Cause::kLostLeader);
  }
}

void Group::ScheduleElection(EarlyElections::Cause cause) {
  const std::optional<int64_t> delay = elections_.Schedule(cause);
  if (!delay.has_value()) return;
  executor_->RunAt(executor_->MonotonicMicros() + *delay, [this] {
    if (!elections_.Attempt(phase_ == Phase::kRunning ? core_.get() : nullptr)) return;
    Process();
    ScheduleElection(EarlyElections::Cause::kAttempted);
  });
}

}  // namespace holdfast
