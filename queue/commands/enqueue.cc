#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/mutant.h"
#include "base/string_hash.h"
#include "queue/commands/admission.h"
#include "queue/commands/commands.h"
#include "queue/commands/edit.h"
#include "queue/commands/key_owners.h"
#include "queue/commands/restored_keys.h"
#include "queue/model/caps.h"
#include "queue/model/group_rules.h"
#include "queue/model/history.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

bool IsStrict(const BatchNode* batch) { return batch != nullptr && batch->row.is_strict; }

// kOk if the caps allow the job, once `replaced` is gone. That may be nullptr.
OutcomeCode CheckRoom(const QueueRecord& queue, const JobSpec& spec, const JobNode* replaced,
                      Caps caps) {
  if (caps == Caps::kNone) return OutcomeCode::kOk;
  if (replaced == nullptr && !HasRoomForJob(queue)) return OutcomeCode::kQueueFullJobs;
  const uint64_t freed =
      replaced == nullptr || replaced->job.is_oversized ? 0 : CountedBytesOf(replaced->job);
  const bool fits = caps == Caps::kJobsOnly
                        ? HasRoomForOversized(queue, spec.payload_size_bytes)
                        : HasRoomForBytes(queue, spec.payload_size_bytes, freed);
  return fits ? OutcomeCode::kOk : OutcomeCode::kQueueFullBytes;
}

// The same with the cap of the job's group, which comes last. False after a refusal in `item`.
bool AdmitJob(const QueueState& queue, const JobSpec& spec, const JobNode* replaced, Caps caps,
              ItemOutcome* item) {
  item->code = CheckRoom(queue.record, spec, replaced, caps);
  if (item->code != OutcomeCode::kOk) return false;
  if (spec.group.empty() || caps != Caps::kAll || !HasGroupCaps(queue.record)) return true;
  const GroupRoom room =
      RoomOfGroup(queue, spec.group, replaced == nullptr ? nullptr : &replaced->job);
  if (room.is_full()) *item = GroupFullAt(room.limit);
  return !room.is_full();
}

// The next id, or the one that the job keeps. False if it cannot keep it.
bool ChooseId(const JobSpec& spec, Globals* globals, JobId* id) {
  const bool keeps_id = spec.past.has_value() && spec.past->id != JobId();
  *id = keeps_id ? spec.past->id : globals->DrawJobId();
  return !keeps_id || globals->TakeJobId(*id);
}

void CopyPast(const JobPast& past, LogTime now, Job* job) {
  job->created = std::min(past.created, now);
  job->delay = past.delay;
  job->reserves = past.reserves;
  job->timeouts = past.timeouts;
  job->releases = past.releases;
  job->buries = past.buries;
  job->kicks = past.kicks;
}

Job NewJob(const QueueRecord& queue, const JobSpec& spec, JobId id, LogTime now) {
  Job job;
  job.id = id;
  job.queue = queue.id;
  job.priority = spec.priority;
  job.created = now;
  const LogDuration ttl = spec.ttl == LogDuration() ? queue.options.ttl : spec.ttl;
  job.expires = ttl == LogDuration() ? LogTime::Never() : now + ttl;
  job.lease = spec.lease == LogDuration() ? queue.options.default_lease : spec.lease;
  job.delay = spec.delay;
  job.payload_size_bytes = spec.payload_size_bytes;
  job.payload_digest = spec.payload_digest;
  job.keep_seconds = spec.keep_seconds;
  if (spec.past.has_value()) CopyPast(*spec.past, now, &job);
  if (spec.buried) {
    job.state = JobState::kBuried;
    job.buried_reason = BuriedReason::kByWorker;
    job.due = now;
  }
  if (!spec.dedup_key.empty() && (!spec.buried || spec.dedup_scope == DedupScope::kNaming)) {
    job.key_scope = spec.dedup_scope;
  }
  return job;
}

// When the job becomes ready under its longest delay. `since`: the enqueue that this counts from.
LogTime LimitDelay(const JobSpec& spec, LogTime since, LogTime now, Job* job) {
  if (spec.buried || spec.dedup_key.empty() || spec.on_repeat != OnRepeat::kReplace) {
    return now + spec.delay;
  }
  job->created = MutantIs(Mutant::kDebounceWaitsForever) ? now : since;
  const LogTime due = std::clamp(job->created + spec.max_delay, now, now + spec.delay);
  job->delay = due - job->created;
  return due;
}

// REQUIRES: the job is new, and not linked yet.
void JoinBatch(BatchNode* batch, Job* job, MachineParts* machine) {
  BatchTable& batches = machine->tables.batches;
  if (job->state != JobState::kBuried || machine->globals.level() >= kLevelOfBatchTies) {
    return batches.Add(batch, job);
  }
  BatchCounts& counts = batches.Change(batch).counts;
  ++counts.total;
  ++counts.failed;
}

// A strict batch takes the job that a duplicate stands for. REQUIRES: no other running one has it.
void AdoptIntoBatch(BatchNode* batch, QueueState* queue, JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  if (machine->tables.FindBatchOf(job) == batch || MutantIs(Mutant::kDuplicateNotAdopted)) return;
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    machine->tables.batches.Leave(&job, MemberEnd::kFailed, machine->now());
    machine->tables.batches.Add(batch, &job);
    if (batch->row.is_strict_by_default && job.tie == BatchTie::kPending) {
      machine->tables.batches.Retie(&job, BatchTie::kStopping, machine->now());
    }
  });
}

// The key remembers the batch, so further duplicates add nothing to its counts.
void CountUnfinishedOriginal(QueueState* queue, std::string_view key, KeyNote note,
                             BatchNode* batch, MachineParts* machine) {
  BatchCounts& counts = machine->tables.batches.Change(batch).counts;
  ++counts.total;
  ++counts.failed;
  note.SetUnfinished(batch->id);
  machine->dedups.SetNote(queue, key, note);
}

// The outcome for a job whose dedup key is taken, and which replaces nothing.
ItemOutcome EnqueueRepeat(QueueState* queue, const JobSpec& spec, const KeyOwner& owner,
                          BatchNode* batch, MachineParts* machine) {
  if (IsStrict(batch) && owner.node != nullptr) AdoptIntoBatch(batch, queue, owner.node, machine);
  if (IsStrict(batch) && owner.note.FailsBatch(batch->id)) {
    CountUnfinishedOriginal(queue, spec.dedup_key, owner.note, batch, machine);
  }
  return RepeatOf(queue, spec, owner, machine);
}

// REQUIRES: `batch` is nullptr, or cannot end now.
void FinishReplaced(QueueState* queue, JobNode* node, JobId successor, BatchNode* batch,
                    MachineParts* machine) {
  const bool leaves_total =
      IsStrict(batch) && node->job.part_of.batch() == batch->id && IsAwaitedByBatch(node->job);
  machine->lifecycle.Finish(queue, node, {.ending = Ending::kReplaced, .successor = successor});
  if (!leaves_total) return;
  BatchCounts& counts = machine->tables.batches.Change(batch).counts;
  --counts.total;
  --counts.cancelled;
}

KeyOwner OwnerOf(QueueState* queue, const JobSpec& spec, const BatchNode* batch,
                 MachineParts* machine) {
  if (spec.dedup_key.empty()) return {};
  return FindKeyOwner(queue, spec, Joins{IsStrict(batch)}, machine);
}

// EnqueueOne for a valid job whose key has been looked up.
ItemOutcome EnqueueWithOwner(QueueState* queue, const JobSpec& spec, const KeyOwner& owner,
                             MachineParts* machine, const EnqueueTerms& terms) {
  const auto& [batch, arrival, caps, kin, awaits_descendants, guards, is_tick] = terms;
  const AdmissionTerms admission = {guards, Joins{IsStrict(batch)}, batch};
  if (const auto refusal = RefuseJob(queue->record, spec, owner, admission, machine->tables)) {
    return *refusal;
  }
  if (owner.makes_duplicate()) return EnqueueRepeat(queue, spec, owner, batch, machine);
  ItemOutcome item;
  if (!AdmitJob(*queue, spec, owner.node, caps, &item)) return item;
  JobId id;
  if (!ChooseId(spec, &machine->globals, &id)) {
    item.code = OutcomeCode::kInvalidArgument;
    return item;
  }
  item.replaced = owner.node != nullptr;
  const LogTime now = machine->now();
  Job job = NewJob(queue->record, spec, id, now);
  job.has_own_ttl = spec.ttl != LogDuration() && machine->globals.level() >= kLevelOfRetiming;
  job.is_oversized = caps == Caps::kJobsOnly;
  if (!kin.empty()) {
    job.kin = kin;
    job.flow.awaits_descendants = awaits_descendants ? 1 : 0;
    job.part_of = BatchOrParent::OfParent(ParentInKey(spec.dedup_key));
  }
  LogTime due = now + spec.delay;
  if (spec.max_delay != LogDuration()) {
    due = LimitDelay(spec, item.replaced ? owner.node->job.created : job.created, now, &job);
  }
  if (item.replaced) {
    job.keep_seconds = std::max<uint32_t>(job.keep_seconds, owner.node->job.keep_seconds);
    FinishReplaced(queue, owner.node, id, batch, machine);
  }
  if (owner.yields != nullptr) YieldKey(queue, spec, owner.yields, machine);
  JobNode* node = machine->lifecycle.Create(queue, job);
  if (!spec.group.empty()) node->job.group = machine->groups.FindOrCreate(queue, spec.group, id);
  if (batch != nullptr) JoinBatch(batch, &node->job, machine);
  if (arrival != nullptr) machine->lifecycle.TakeOver(queue, &node->job, *arrival);
  if (spec.buried) {
    machine->lifecycle.Link(queue, node);
  } else {
    machine->lifecycle.MakeReadyAt(queue, node, due);
  }
  if (!spec.dedup_key.empty()) TakeDedupKey(queue, spec, node->job, machine);
  item.job = id;
  item.state = node->job.state;
  if (item.state == JobState::kDelayed) item.due = node->job.due;
  return item;
}

bool IsQueueFull(OutcomeCode code) {
  return code == OutcomeCode::kQueueFullJobs || code == OutcomeCode::kQueueFullBytes;
}

// The caps apply even in a whole enqueue, because a job without room must not claim its key.
ItemOutcome EnqueueRestored(QueueState* queue, const JobSpec& spec, BatchNode* batch,
                            MachineParts* machine) {
  ItemOutcome item;
  item.code = OutcomeCode::kInvalidArgument;
  if (!IsValidSpec(spec) || spec.restore_key.size() > kDedupKeyBytesMax) return item;
  const JobSpec marked = SpecOfRestoreKey(spec);
  const KeyOwner copy = OwnerOf(queue, marked, batch, machine);
  if (copy.id != JobId()) return EnqueueWithOwner(queue, marked, copy, machine, {.batch = batch});
  if (!AdmitJob(*queue, spec, nullptr, Caps::kAll, &item)) return item;
  item = EnqueueOne(queue, ClaimRestoredKey(queue, spec, machine), machine, {.batch = batch});
  if (item.code == OutcomeCode::kOk) TakeRestoreKey(queue, spec, item.job, machine);
  return item;
}

// The jobs of a whole enqueue have been admitted together, so none can be refused any more.
EnqueueTerms TermsOfCommand(BatchNode* batch, const MachineParts& machine) {
  if (machine.rejects.is_whole) return {.batch = batch, .caps = Caps::kNone};
  return {.batch = batch, .guards = machine.rejects};
}

Outcome EnqueueAll(const EnqueueCommand& command, QueueState* queue, BatchNode* batch,
                   const WholeVerdict& verdict, MachineParts* machine) {
  Outcome outcome;
  outcome.items.reserve(command.jobs.size());
  absl::flat_hash_map<std::string_view, ItemOutcome, StringHash, StringEqual> full_groups;
  const EnqueueTerms terms = TermsOfCommand(batch, *machine);
  for (const JobSpec& spec : command.jobs) {
    if (!spec.restore_key.empty()) {
      outcome.items.push_back(EnqueueRestored(queue, spec, batch, machine));
      continue;
    }
    if (verdict.first_owner.has_value() && outcome.items.empty()) {
      outcome.items.push_back(EnqueueWithOwner(queue, spec, *verdict.first_owner, machine, terms));
      continue;
    }
    // A replace can make room in a group, but no job of a series may overtake a refused one.
    if (!full_groups.empty() && full_groups.contains(spec.group)) {
      outcome.items.push_back(full_groups[spec.group]);
      continue;
    }
    outcome.items.push_back(machine->in_series ? EnqueueUnguarded(queue, spec, machine, terms)
                                               : EnqueueOne(queue, spec, machine, terms));
    if (machine->in_series && outcome.items.back().code == OutcomeCode::kGroupFull) {
      full_groups[spec.group] = outcome.items.back();
    }
    // A smaller job must not overtake the refused one.
    if (machine->in_series && IsQueueFull(outcome.items.back().code)) {
      const ItemOutcome refusal = outcome.items.back();
      outcome.items.resize(command.jobs.size(), refusal);
      break;
    }
  }
  machine->lifecycle.NoteIdle(queue);
  Summarise(&outcome);
  return outcome;
}

ItemOutcome EnqueueOnePending(QueueState* queue, const JobSpec& spec, const PendingTerms& terms,
                              MachineParts* machine) {
  const bool is_valid = IsValidSpec(spec) && !spec.buried && !spec.past.has_value();
  ItemOutcome item;
  item.code = OutcomeCode::kInvalidArgument;
  if (!is_valid) return item;
  const EnqueueTerms limits = TermsOfCommand(nullptr, *machine);
  if (const auto cause = GuardOfNewJob(queue->record, spec, limits.guards)) {
    return GuardedItem(*cause);
  }
  if (!AdmitJob(*queue, spec, nullptr, limits.caps, &item)) return item;
  const LogTime now = machine->now();
  Job job = NewJob(queue->record, spec, machine->globals.DrawJobId(), now);
  job.has_own_ttl = spec.ttl != LogDuration();
  if (spec.max_delay != LogDuration()) LimitDelay(spec, now, now, &job);
  if (!spec.dedup_key.empty()) job.key_scope = DedupScope::kDone;
  SetPending(terms, now, &job);
  JobNode* const node = machine->lifecycle.Create(queue, job);
  if (!spec.group.empty())
    node->job.group = machine->groups.FindOrCreate(queue, spec.group, job.id);
  machine->lifecycle.Link(queue, node);
  if (HoldsKey(job)) machine->dedups.Add(queue, ParkedKey(job.id, spec), job.id, LogTime::Never());
  item.job = job.id;
  item.state = job.state;
  item.due = PendingUntil(job);
  return item;
}

Outcome EnqueueAllPending(const EnqueueCommand& command, MachineParts* machine) {
  const PendingTerms& terms = command.pending;
  if (command.batch.has_value() || terms.timeout <= LogDuration() ||
      terms.timeout > kPendingTimeoutMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  if (auto refusal = JudgeWhole(command, nullptr, machine).refusal) return *std::move(refusal);
  QueueState* const queue = FindOrCreateQueue(command.queue, machine, &outcome.code);
  if (queue == nullptr) return outcome;
  for (const JobSpec& spec : command.jobs) {
    outcome.items.push_back(EnqueueOnePending(queue, spec, terms, machine));
  }
  machine->lifecycle.NoteIdle(queue);
  outcome.number = OutcomeNumber::OfPendingToken(terms.token);
  Summarise(&outcome);
  return outcome;
}

bool IsValidChange(const BatchChange& change) {
  return !change.name.empty() && change.name.size() <= kBatchNameBytesMax &&
         change.on_success.size() <= kBatchFollowUpBytesMax &&
         change.on_end.size() <= kBatchFollowUpBytesMax && change.keep >= LogDuration() &&
         change.keep <= kBatchKeepMax;
}

// How much the change adds to the size of a batch.
uint64_t GrowthOf(const BatchRow& row, const BatchChange& change) {
  const auto growth = [](const std::string& has, std::string_view gets) {
    return gets.size() - std::min(gets.size(), has.size());
  };
  return growth(row.on_success, change.on_success) + growth(row.on_end, change.on_end);
}

Outcome EnqueueInBatch(const EnqueueCommand& command, const BatchChange& change,
                       MachineParts* machine) {
  if (!IsValidChange(change)) return Refused(OutcomeCode::kInvalidArgument);
  BatchTable& batches = machine->tables.batches;
  const LogTime now = machine->now();
  BatchNode* batch = batches.Find(BatchTable::Name(command.queue, change.name));
  if (batch != nullptr && batch->row.state == BatchState::kFinished &&
      batch->row.ended + batch->row.keep <= now) {
    batches.Remove(std::exchange(batch, nullptr));
  }
  Outcome outcome;
  if (batch != nullptr && batch->row.state != BatchState::kOpen) {
    // A follow-up would never be sent, so it counts as more than a repeated close.
    if (!command.jobs.empty() || !change.close || change.has_follow_up()) {
      return Refused(OutcomeCode::kBatchClosed);
    }
    outcome.number = OutcomeNumber::OfBatchState(batch->row.state);
    return outcome;
  }
  BatchRow row = {
      .queue = std::string(command.queue), .name = std::string(change.name), .created = now};
  const uint64_t growth = batch == nullptr ? BatchTable::BytesOf(row) + GrowthOf(row, change)
                                           : GrowthOf(batch->row, change);
  if (!batches.HasRoom(command.queue, growth)) return Refused(OutcomeCode::kTooManyBatches);
  const WholeVerdict verdict = JudgeWhole(command, batch, machine);
  if (verdict.refusal.has_value()) return *verdict.refusal;
  row.is_strict = row.is_strict_by_default = machine->globals.level() >= kLevelOfStrictBatches;
  QueueState* const queue = FindOrCreateQueue(command.queue, machine, &outcome.code);
  if (queue == nullptr) return outcome;
  if (batch == nullptr)
    batch = batches.Open(BatchId(machine->globals.DrawVersion()), std::move(row));
  batches.Amend(batch, change);
  outcome = EnqueueAll(command, queue, batch, verdict, machine);
  if (change.close && outcome.code == OutcomeCode::kOk) batches.Close(batch, now);
  outcome.number = OutcomeNumber::OfBatchState(batch->row.state);
  return outcome;
}

}  // namespace

bool IsValidSpec(const JobSpec& spec) {
  return spec.delay >= LogDuration() && spec.lease >= LogDuration() && spec.ttl >= LogDuration() &&
         spec.dedup_key.size() <= kDedupKeyBytesMax && spec.dedup_window >= LogDuration() &&
         spec.dedup_window <= kDedupWindowMax && spec.group.size() <= kGroupNameBytesMax &&
         IsValidKeep(spec.keep_seconds) && spec.max_delay >= LogDuration() &&
         (!spec.past.has_value() || spec.past->delay >= LogDuration());
}

GroupRoom RoomOfGroup(const QueueState& queue, std::string_view group, const Job* leaving) {
  if (group.empty()) return {};
  const GroupNode* const node = queue.groups == nullptr ? nullptr : queue.groups->Find(group);
  if (node == nullptr) return {.limit = queue.record.options.group_max_jobs};
  const GroupRecord& record = node->record;
  const uint64_t limit = MaxJobsOf(*record.state.overrides, queue.record.options);
  // An exchange within the group needs no room, even above the limit.
  if (limit == 0 || (leaving != nullptr && leaving->group == record.id)) return {};
  return {.jobs = CurrentStateOf(record, *queue.record.groups).jobs(), .limit = limit};
}

ItemOutcome EnqueueOne(QueueState* queue, const JobSpec& spec, MachineParts* machine,
                       const EnqueueTerms& terms) {
  if (!IsValidSpec(spec)) return {.code = OutcomeCode::kInvalidArgument, .job = {}, .due = {}};
  return EnqueueWithOwner(queue, spec, OwnerOf(queue, spec, terms.batch, machine), machine, terms);
}

ItemOutcome EnqueueBuried(QueueState* queue, JobSpec spec, const FailureText& why,
                          MachineParts* machine, const EnqueueTerms& terms) {
  spec.buried = true;
  spec.dedup_key = {};
  const ItemOutcome item = EnqueueOne(queue, spec, machine, terms);
  if (item.code != OutcomeCode::kOk) return item;
  JobNode* const node = machine->tables.jobs.Find(item.job);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    machine->lifecycle.RecordFailure(queue, &node->job, FailureCause::kBuried, why);
  });
  ++queue->record.total_buried;
  return item;
}

ItemOutcome EnqueueUnguarded(QueueState* queue, const JobSpec& spec, MachineParts* machine,
                             const EnqueueTerms& terms) {
  if (terms.kin.empty() && machine->globals.level() >= kLevelOfGuards) {
    const bool is_retry = terms.arrival != nullptr && terms.arrival->is_retry;
    // A relay sends a row that has expired in its table with the shortest ttl, and with a delay.
    const bool has_expired = machine->in_series && spec.ttl == LogDuration::Millis(1);
    if (ExpiresBeforeDue(spec, queue->record) && !is_retry && !has_expired) {
      return EnqueueBuried(queue, spec, kWhyExpiresBeforeDue, machine, terms);
    }
    if (!terms.is_tick && IsValidSpec(spec)) {
      const KeyOwner owner = OwnerOf(queue, spec, terms.batch, machine);
      return RepeatsCancelledJob(spec, owner)
                 ? EnqueueBuried(queue, spec, kWhyRepeatsCancelledJob, machine, terms)
                 : EnqueueWithOwner(queue, spec, owner, machine, terms);
    }
  }
  return EnqueueOne(queue, spec, machine, terms);
}

Outcome Execute(const EnqueueCommand& command, MachineParts* machine) {
  if (command.jobs.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  if (HasQueueChanged(command.queue, command.revision, machine->tables.queues) &&
      !MutantIs(Mutant::kRevisionIgnored)) {
    return Refused(OutcomeCode::kQueueChanged);
  }
  if (command.existence == Existence::kRequire &&
      machine->tables.queues.Find(command.queue) == nullptr) {
    return Refused(OutcomeCode::kQueueNotFound);
  }
  if (command.edits != JobId()) return ExecuteEdit(command, machine);
  if (!command.pending.none()) return EnqueueAllPending(command, machine);
  if (command.batch.has_value()) return EnqueueInBatch(command, *command.batch, machine);
  // It only uses up its number, so it must not bring a deleted queue back.
  if (machine->in_series && command.jobs.empty()) return {};
  const WholeVerdict verdict = JudgeWhole(command, nullptr, machine);
  if (verdict.refusal.has_value()) return *verdict.refusal;
  OutcomeCode code = OutcomeCode::kOk;
  QueueState* queue = FindOrCreateQueue(command.queue, machine, &code);
  return queue == nullptr ? Refused(code) : EnqueueAll(command, queue, nullptr, verdict, machine);
}

}  // namespace holdfast
