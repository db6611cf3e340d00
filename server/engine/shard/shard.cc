#include "server/engine/shard/shard.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/engine/shard/answer_size.h"
#include "server/engine/shard/expected_arrivals.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/outbox_room.h"
#include "server/engine/shard/overlay/restore_machine.h"
#include "server/engine/shard/topics.h"
#include "server/engine/warning_log.h"

namespace holdfast {
namespace {

// How long after a refused proposal the next is made though no command comes.
constexpr int64_t kRefusedRetryMicros = 100'000;

// A repeated request must find in the log what the first one was given. The log also decides about
// a revision that differs, because this replica may be behind.
bool MayGrant(const Machine& machine, const ReserveRequest& request) {
  if (request.for_push) return PushableJobs(machine, request.queues.front()) > 0;
  return request.request.has_session() || machine.Remembers(request.request) ||
         MayFindJobFor(machine, request) || HasStaleRevision(machine, request);
}

// The mutant: a delete is answered before it is agreed on.
void AnswerDeleteAtOnce(Submission* submission) {
  const absl::StatusOr<DecodedCommand> decoded = DecodeCommand(submission->command);
  if (!decoded.ok() || !submission->done) return;
  const auto* const command = std::get_if<DeleteCommand>(&decoded->command.body);
  if (command == nullptr) return;
  ExecuteResult result;
  for (const LeaseRef& lease : command->leases) {
    result.outcome.items.emplace_back().job = lease.job;
  }
  std::move(submission->done)(std::move(result));
  submission->done = nullptr;
}

}  // namespace

Shard::Shard(const Options& options, Parts parts)
    : options_(options),
      parts_(std::move(parts)),
      machine_(std::in_place, options.machine),
      overlay_(options.shard, options.machine.shards, options.backing),
      applier_(
          {.executor = parts_.executor,
           .reader = parts_.reader,
           .machine = &*machine_,
           .overlay = &overlay_,
           .store = parts_.store,
           .shard = options.shard,
           // At once, or the next refill could start first and starve bulk work.
           .on_backlog_refilled = [this] { Pump(); },
           .bulk_bytes = options.proposer.bulk_bytes},
          [this](Applier::Applied&& entry) { OnApplied(std::move(entry)); }, parts_.on_fatal),
      leadership_(parts_.executor, &*machine_),
      waiting_(options.waiters_max),
      proposer_(options.proposer, waiting_.table(), &*machine_),
      leader_commands_(parts_.executor, &*machine_, &leadership_, &applier_, &proposer_,
                       options.new_default_retry, [this] { Pump(); }),
      throttle_({.node = parts_.paces,
                 .machine = &*machine_,
                 .overlay = &overlay_,
                 .applier = &applier_,
                 .overlay_bytes_max = options.overlay_bytes_max,
                 .bulk_bytes = options.proposer.bulk_bytes}),
      works_({.loop = parts_.executor,
              .machine = &*machine_,
              .leadership = &leadership_,
              .submit = [this](Submission submission) { Submit(std::move(submission)); },
              .barriers = &barriers_}),
      returns_([this](const Command& command) {
        if (source_ == nullptr) return proposer_.SubmitInternal(command);
        source_->SubmitReturn(command);
      }),
      payloads_(options.shard, {.small = parts_.reader, .large = parts_.large_reader}, &applier_,
                parts_.on_fatal),
      answers_(parts_.executor, &*machine_, &payloads_),
      barriers_(parts_.executor, &applier_, &leadership_),
      queries_({.shard = options.shard,
                .shards = options.machine.shards,
                .executor = parts_.executor,
                .reader = parts_.reader,
                .machine = &*machine_,
                .overlay = &overlay_,
                .applier = &applier_,
                .leadership = &leadership_,
                .barriers = &barriers_,
                .payloads = &payloads_}),
      job_waits_({.executor = parts_.executor,
                  .machine = &*machine_,
                  .applier = &applier_,
                  .barriers = &barriers_,
                  .queries = &queries_}),
      notices_(options.node, parts_.holders, parts_.on_cluster_record, parts_.on_lost),
      flush_({.executor = parts_.executor,
              .machine = &*machine_,
              .overlay = &overlay_,
              .applier = &applier_,
              .pins = parts_.pins,
              .overlay_bytes = parts_.overlay_bytes,
              .on_dirty = parts_.on_dirty,
              .parts_wait_micros = options.parts_wait_micros,
              .node_hot_jobs = parts_.node_hot_jobs,
              .node_hot_jobs_max = options.node_hot_jobs_max}),
      transfer_({.shard = options.shard,
                 .executor = parts_.executor,
                 .reader = parts_.reader,
                 .store = parts_.store,
                 .pins = parts_.pins,
                 .between_flushes = parts_.between_flushes,
                 .flush_soon = parts_.flush_soon,
                 .run_drop = parts_.run_drop}) {}

void Shard::Attach(ReplicatedLog* log, CommandSource* source) {
  log_ = log;
  source_ = source;
  leadership_.AttachLog(log);
  barriers_.AttachLog(log);
  job_waits_.AttachLog(log);
  flush_.AttachLog(log);
}

absl::StatusOr<AppliedState> Shard::Restore() {
  CHECK(parts_.executor->IsCurrent());
  const std::shared_ptr<const StateSnapshot> snapshot = parts_.store->Snapshot();
  ASSIGN_OR_RETURN(std::optional<AppliedRow> stored,
                   RestoreMachine(*snapshot, options_.shard, &*machine_));
  AppliedRow applied = std::move(stored).value_or(AppliedRow());
  ASSIGN_OR_RETURN(applied.first_parts, snapshot->Get(Table::kMeta, FirstPartsKey(options_.shard)));
  committed_ = applied.index;
  flush_.Restored(applied);
  leadership_.Restored();
  notices_.Send(*machine_);
  AppliedState start{.position = {applied.term, applied.index},
                     .configuration = applied.configuration,
                     .installing = applied.installing};
  RETURN_IF_ERROR(applier_.Restart(std::move(applied)));
  return start;
}

// --- Taking commands.

void Shard::Submit(Submission submission) {
  CHECK(parts_.executor->IsCurrent());
  if (!leading()) return GiveBack(source_, std::move(submission), leadership_.obstacle());
  FitToLevel(leadership_.ComingLevel(), &submission.command);
  LeaveOutTopics(*machine_, &submission.command);
  if (const absl::Status level = leader_commands_.CheckLevel(submission.command); !level.ok()) {
    if (submission.done) std::move(submission.done)(FailedResult(level));
    return;
  }
  if (submission.done && IsLargeAndLacksRoom(*machine_, submission.command)) {
    ExecuteResult refusal;
    refusal.outcome.code = OutcomeCode::kOutboxFull;
    refusal.now = leadership_.Now();
    return std::move(submission.done)(std::move(refusal));
  }
  if (MutantIs(Mutant::kDeleteRepliesBeforeCommit)) AnswerDeleteAtOnce(&submission);
  if (submission.command.size() >= options_.proposer.bulk_bytes) {
    submission.since_micros = parts_.executor->MonotonicMicros();
  }
  if (waiting_.table()->size() > 0) ExpectArrivals(*machine_, &submission);
  proposer_.Submit(std::move(submission));
  SchedulePump();
}

void Shard::Reserve(WaiterPtr waiter) {
  CHECK(parts_.executor->IsCurrent());
  if (waiter->offer_only) return WaitForOffer(std::move(waiter));
  if (!leading()) return GiveBack(source_, std::move(waiter), leadership_.obstacle());
  if (!leadership_.serves())
    return std::move(waiter->done)(FailedResult(leadership_.CheckServes()));
  if (MayGrant(*machine_, waiter->request)) {
    proposer_.Try(std::move(waiter));
    return SchedulePump();
  }
  if (!waiting_.MayWait(*waiter)) {
    // A follower may have acknowledged a job that this replica applies only on the way there.
    return queries_.AnswerNothingReady(
        [this, waiter = std::move(waiter)](ExecuteResult result) mutable {
          if (result.status.ok() && MayGrant(*machine_, waiter->request))
            return Reserve(std::move(waiter));
          std::move(waiter->done)(std::move(result));
        });
  }
  waiting_.Park(std::move(waiter));
  SetTimer();
}

void Shard::WaitForOffer(WaiterPtr waiter) {
  if (MayFindJobFor(*machine_, waiter->request)) {
    return std::move(waiter->done)(ExecuteResult());
  }
  if (!waiting_.MayWait(*waiter)) {
    return std::move(waiter->done)(NothingReady(applier_.applied().index));
  }
  waiting_.Park(std::move(waiter));
  SetTimer();
}

void Shard::CancelReserve(ReserveId id) {
  CHECK(parts_.executor->IsCurrent());
  if (waiting_.Cancel(id)) return;
  if (Waiter* waiter = proposer_.FindTrying(id); waiter != nullptr) waiter->cancelled = true;
}

void Shard::ExpireDeadNodes(absl::FunctionRef<bool(NodeId)> is_lost) {
  CHECK(parts_.executor->IsCurrent());
  if (!leading()) return;
  const bool any = leader_commands_.ExpireNodes(
      [&](NodeId node) { return node != options_.node && is_lost(node); });
  if (any) SchedulePump();
}

void Shard::RaiseTo(FeatureLevel level) {
  CHECK(parts_.executor->IsCurrent());
  leadership_.RaiseTo(level);
  proposer_.SetLevel(leadership_.ComingLevel());
  SchedulePump();
}

// --- Proposing.

void Shard::SchedulePump() {
  if (pump_scheduled_) return;
  pump_scheduled_ = true;
  parts_.executor->Post([this] {
    pump_scheduled_ = false;
    Pump();
  });
}

void Shard::Pump() {
  if (!leading()) return;
  const int64_t now_micros = parts_.executor->MonotonicMicros();
  proposer_.SetLevel(leadership_.ComingLevel());
  for (;;) {
    proposer_.SetBulkTerms(throttle_.TermsAt(now_micros));
    const LogTime now = leadership_.Stamp(proposer_.HasInFlight());
    leader_commands_.AddDue(now);
    if (!proposer_.HasWork() || !proposer_.HasRoom()) break;
    // Applying may wait for rows; what is agreed on and not applied stays bounded too.
    if (applier_.backlog() >= options_.proposer.entries_in_flight_max) break;
    // Flushed() pumps again.
    const bool is_full = throttle_.IsOverlayFull(proposer_.last_bulk_bytes());
    if (is_full && !proposer_.HasNextPart()) break;
    Proposer::Entry entry = is_full ? proposer_.BuildPart(now) : proposer_.BuildEntry(now);
    const absl::StatusOr<LogPosition> position = log_->Propose(entry.bytes);
    if (!position.ok()) return OnRefused(std::move(entry), position.status());
    if (entry.bulk != Proposer::Bulk::kPart) leader_commands_.Proposed(*position);
    throttle_.Proposed(entry, *position, now_micros);
    const bool is_small = entry.bulk == Proposer::Bulk::kNothing;
    proposer_.Proposed(*position, std::move(entry));
    // A small entry changes neither the bulk terms nor what is due.
    if (is_small && !proposer_.HasWork()) break;
  }
  SetTimer();
}

void Shard::OnRefused(Proposer::Entry entry, const absl::Status& why) {
  proposer_.Refused();
  // While leadership is handed over, the log takes nothing, and no event tells if that fails.
  if (!std::exchange(retry_scheduled_, true)) {
    parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kRefusedRetryMicros, [this] {
      retry_scheduled_ = false;
      Pump();
    });
  }
  if (!absl::IsUnavailable(why)) return Refuse(std::move(entry.slots), why);
  if (entry.slots.empty()) return;
  GiveBack(
      source_,
      Proposer::InFlight{.position = {}, .bytes = entry.bytes, .slots = std::move(entry.slots)},
      why);
  // If the handover fails, later commands must not pass those that were refused.
  for (Submission& later : proposer_.TakeUnproposed()) GiveBack(source_, std::move(later), why);
}

void Shard::SetTimer() {
  int64_t next = waiting_.NextDeadlineMicros();
  if (leading()) {
    const LogTime deadline = leader_commands_.NextDeadline();
    if (deadline != LogTime::Never()) {
      next = std::min(next, leadership_.EarliestMonotonic(deadline));
    }
    next = std::min(next, throttle_.RestEndMicros(proposer_.bulk_terms()));
  }
  timer_.Set(parts_.executor, next, [this] {
    waiting_.EndLate(parts_.executor->MonotonicMicros());
    waiting_.OfferAgain(*machine_, parts_.executor->MonotonicMicros());
    Pump();
    SetTimer();
  });
}

// --- Applying and answering.

void Shard::OnAppended(absl::Span<const raft::Entry> entries) {
  leadership_.Appended(entries);
  for (const raft::Entry& entry : entries) applier_.Prefetch(entry);
}

void Shard::OnCommitted(absl::Span<const raft::Entry> entries) {
  committed_ = entries.back().index;
  for (const raft::Entry& entry : entries) {
    if (entry.type == raft::EntryType::kConfiguration) transfer_.MembersChanged(entry.index);
    applier_.Push(entry);
  }
}

void Shard::OnApplied(Applier::Applied&& applied) {
  const LogPosition position = applied.position;
  flush_.CountBytes();
  notices_.Send(*machine_);
  // A job's waiters get its result before its worker gets the reply to the delete.
  job_waits_.Applied();
  for (const Machine::EndedLease& lease : machine_->TakeEndedLeases()) {
    parts_.holders->Notify(lease);
    if (lease.holder.node == options_.node || source_ == nullptr) continue;
    // The entries that a former leader proposed are its to report, too.
    if (leading() || proposer_.HasInFlight()) source_->OnLeaseEnded(lease);
  }
  leader_commands_.Applied(position);
  std::vector<Proposer::InFlight> lost;
  std::vector<Proposer::Slot> slots = proposer_.TakeSlots(position, &lost);
  for (Proposer::InFlight& entry : lost) {
    GiveBack(source_, std::move(entry), absl::UnavailableError("another leader took over"));
  }
  const LogTime now = slots.empty() ? LogTime() : leadership_.Now();
  if (!slots.empty()) {
    CHECK_EQ(slots.size(), applied.outcomes.size());
    auto payload = std::make_move_iterator(applied.payloads.begin());
    for (size_t i = 0; i < slots.size(); ++i) {
      const auto end = payload + static_cast<ptrdiff_t>(applied.outcomes[i].grants.size());
      ExecuteResult result;
      result.outcome = std::move(applied.outcomes[i]);
      for (const auto& [cause, queue] : result.outcome.warnings) {
        if (const WarningKind* const kind = WarningKindOf(cause)) NoteWarning(*kind, queue);
      }
      result.payloads.assign(payload, end);
      result.as_of = position.index;
      result.now = now;
      payload = end;
      if (result.outcome.grants.size() > 1) {
        HandOut(returns_, TakeSurplusGrants(&result)).GiveBack();
      }
      if (slots[i].waiter != nullptr) {
        AnswerReserve(std::move(slots[i].waiter), std::move(result));
      } else if (slots[i].done) {
        answers_.Deliver(std::move(result), std::move(slots[i].done));
      }
    }
    answers_.DeliverCold();
  }
  const int64_t now_micros = parts_.executor->MonotonicMicros();
  throttle_.Applied(applied.work, position, now_micros);
  waiting_.Wake(&*machine_, &proposer_, now_micros, leading() ? now : LogTime());
  works_.Applied();
  barriers_.Release();
  flush_.ResumeFreeze();
  applier_.Refill();
  leading() ? SchedulePump() : SetTimer();
  log_->Applied(position.index);
}

void Shard::AnswerReserve(WaiterPtr waiter, ExecuteResult&& result) {
  const Outcome& outcome = result.outcome;
  waiting_.Tried(*waiter, outcome);
  if (!outcome.grants.empty() && waiter->cancelled) {
    HandOut::OfReserve(returns_, outcome, waiter->request.request).GiveBack();
    return std::move(waiter->done)(NothingReady());
  }
  const bool waits = waiting_.MayWait(*waiter) && !waiter->cancelled &&
                     waiter->deadline_micros > parts_.executor->MonotonicMicros();
  if (outcome.code == OutcomeCode::kNothingReady && waits) {
    if (!leading()) return GiveBack(source_, std::move(waiter), leadership_.obstacle());
    if (waiting_.HasRoom()) return waiting_.Park(std::move(waiter));
  }
  // This node was declared dead since the reserve was made, and its holders have new names.
  const Holder now = parts_.holders->CurrentHolder(waiter->request.holder);
  if (outcome.code == OutcomeCode::kHolderGone && now != waiter->request.holder && leading()) {
    waiter->request.holder = now;
    return proposer_.Try(std::move(waiter));
  }
  if (MutantIs(Mutant::kWaiterGrantedTwice) && !outcome.grants.empty()) {
    WaiterPtr other = waiting_.table()->TakeForGrant(outcome.grants[0].queue);
    if (other != nullptr) answers_.Deliver(ExecuteResult(result), std::move(other->done));
  }
  answers_.Deliver(std::move(result), std::move(waiter->done));
}

// --- Leadership.

void Shard::OnLeaderStart(Term) {
  // The log may go on for a while after Stop, but nobody would answer its commands.
  if (leadership_.stopped()) return;
  leadership_.Begin();
  leader_commands_.BeginTerm();
  proposer_.SetLevel(leadership_.ComingLevel());
  // What this node held before it started belongs to nobody.
  if (options_.incarnation > 1) {
    leader_commands_.ExpireNode({options_.node, parts_.holders->lost()});
  }
  SchedulePump();
  if (source_ != nullptr) source_->OnLeading();
  works_.BeginTerm();
}

void Shard::OnLeaderStop(const absl::Status& why) {
  leadership_.End(absl::IsUnknown(why) ? absl::UnavailableError(why.message()) : why);
  leader_commands_.EndTerm();
  works_.EndTerm();
  if (absl::IsResourceExhausted(why)) {
    // The disk is full, so nothing was written. Waiting reserves stay until it has room.
    Refuse(proposer_.TakeInFlight(committed_), why);
    return Refuse(proposer_.TakePending(), why);
  }
  // What is committed is answered when it is applied.
  if (absl::IsUnknown(why)) {
    Refuse(proposer_.TakeInFlight(committed_),
           absl::UnknownError(absl::StrCat("the outcome is unknown: ", why.message())));
  } else if (proposer_.HasInFlight()) {
    // The next leader's entries decide whether the rest will be committed.
    const int64_t until = parts_.executor->MonotonicMicros() + options_.undecided_micros_max;
    parts_.executor->RunAt(until, [this] {
      if (leading()) return;
      Refuse(proposer_.TakeInFlight(committed_),
             absl::UnknownError("the outcome is unknown: this node lost the leadership of the "
                                "shard, and no other leader has decided yet"));
    });
  }
  GiveBack(source_, proposer_.TakePending(), leadership_.obstacle());
  for (WaiterPtr& waiter : waiting_.table()->TakeAllForGrant()) {
    GiveBack(source_, std::move(waiter), leadership_.obstacle());
  }
}

void Shard::Drain() {
  waiting_.Close();
  waiting_.EndAll(absl::OkStatus());
  job_waits_.Drain();
}

void Shard::Stop() {
  source_ = nullptr;
  leadership_.Stop();
  waiting_.Close();
  const absl::Status why = absl::UnavailableError("the node is stopping");
  OnLeaderStop(absl::UnknownError(why.message()));
  waiting_.EndAll(why);
  Refuse(proposer_.TakeInFlight(LogIndex()),
         absl::UnknownError("the outcome is unknown: the node is stopping"));
  job_waits_.Stop();
  barriers_.Stop(why);
}

void Shard::EndWaitsForDisk() {
  if (leading()) return;
  const absl::Status why = absl::UnavailableError("this node's disk does not keep up");
  Refuse(proposer_.TakeInFlight(LogIndex()),
         absl::UnknownError(absl::StrCat("the outcome is unknown: ", why.message())));
  barriers_.Stop(why);
}

// --- The store.

std::shared_ptr<const Generation> Shard::Flushed(Stored stored) {
  if (!overlay_.has_frozen() || stored == Stored::kOnlyDrops) {
    flush_.OthersFlushed();
    return nullptr;
  }
  std::shared_ptr<const Generation> retired = flush_.Flushed();
  SchedulePump();
  return retired;
}

void Shard::Pin(StateTransfer::PinDone done) { transfer_.Pin(flush_.flushed(), std::move(done)); }

absl::StatusOr<std::shared_ptr<StagedState>> Shard::Stage(const raft::SnapshotDescriptor&) {
  return transfer_.Stage();
}

void Shard::Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
                    absl::AnyInvocable<void(const absl::Status&) &&> done) {
  CHECK(parts_.executor->IsCurrent());
  CHECK(!leading() && (!applier_.stopped() || snapshot.empty()));
  applier_.Stop();
  flush_.ResumeFreeze();  // which finds nothing to freeze
  if (snapshot.empty()) {
    EndWaitsOfDropped();
    return transfer_.Vacate([this, done = std::move(done)](absl::Status status) mutable {
      if (status.ok()) {
        EndWaitsOfDropped();
        applier_.Vacate();
        overlay_.Reset();  // also what was frozen for a flush that waits for room
        status = UseInstalledState();
      }
      std::move(done)(status);
    });
  }
  transfer_.Install(snapshot, std::move(staged),
                    [this, done = std::move(done)](absl::Status status) mutable {
                      if (status.ok()) status = UseInstalledState();
                      std::move(done)(status);
                    });
}

void Shard::EndWaitsOfDropped() {
  const absl::Status why = absl::UnavailableError("this node has no replica of the shard any more");
  Refuse(proposer_.TakeInFlight(LogIndex()),
         absl::UnknownError(absl::StrCat("the outcome is unknown: ", why.message())));
  GiveBack(source_, proposer_.TakePending(), why);
  for (WaiterPtr& waiter : waiting_.table()->TakeAllForGrant()) {
    GiveBack(source_, std::move(waiter), why);
  }
  waiting_.OfferToAll();
  job_waits_.FailAll(why);
  barriers_.Stop(why);
}

absl::Status Shard::UseInstalledState() {
  CHECK(!overlay_.has_frozen());
  machine_.emplace(options_.machine);
  overlay_.Reset();
  RETURN_IF_ERROR(Restore().status());
  // The state may or may not have what was proposed here.
  Refuse(
      proposer_.TakeInFlight(LogIndex()),
      absl::UnknownError("the outcome is unknown: the shard's state was replaced in the meantime"));
  flush_.CountBytes();
  // No entry announces the jobs that came with the state.
  waiting_.OfferToAll();
  job_waits_.Installed();
  barriers_.Release();
  return absl::OkStatus();
}

}  // namespace holdfast
