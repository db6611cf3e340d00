#include "queue/commands/departures.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/mutant.h"
#include "queue/commands/children.h"
#include "queue/commands/commands.h"
#include "queue/commands/letter_order.h"
#include "queue/model/caps.h"
#include "queue/model/job_views.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// Up to this many lanes, an empty one lingers as a queue does. Most are used again soon.
constexpr size_t kLingeringLanesMax = 1024;

void EnterLane(QueueState* lane, JobNode* node, MachineParts* machine) {
  machine->lanes.Enter(lane, &node->job, [&] { machine->lifecycle.Link(lane, node); });
}

// May remove the lane. `entry`: as it was there. `arrived`: for LaneState::arrived.
void NoteOutboxEntryGone(QueueState* lane, const Job& entry, LogTime arrived,
                         MachineParts* machine) {
  machine->outbox.Left(lane->record, {.jobs = 1, .bytes = CountedBytesOf(entry)});
  LaneState& state = lane->record.lane.Mutable();
  state = {.waiting_since = machine->now(), .arrived = std::max(state.arrived, arrived)};
  BatchTable& batches = machine->tables.batches;
  BatchNode* const batch = batches.Find(BatchOf(entry));
  if (batch != nullptr && batch->row.arriving > 0) {
    --batches.Change(batch).arriving;
    batches.Settle(batch, machine->now());
  }
  Queues& queues = machine->tables.queues;
  if (lane->live_jobs() == 0 && queues.table().lanes() > kLingeringLanesMax) queues.Remove(lane);
}

// Counts a job in its batch that never enters the queue.
ItemOutcome DropMember(BatchNode* batch, MemberEnd end, MachineParts* machine) {
  BatchCounts& counts = machine->tables.batches.Change(batch).counts;
  ++counts.total;
  ++(end == MemberEnd::kFailed ? counts.failed : counts.cancelled);
  ItemOutcome item;
  item.deduplicated = true;
  return item;
}

ItemOutcome ArriveOversized(QueueState* queue, const JobSpec& spec, EnqueueTerms terms,
                            MachineParts* machine) {
  terms.caps = Caps::kJobsOnly;
  const std::string message = "the job has " + std::to_string(spec.payload_size_bytes) +
                              " bytes, but its queue's max_bytes is " +
                              std::to_string(queue->record.options.max_bytes);
  return EnqueueBuried(queue, spec, {.type = "JobTooLarge", .message = message}, machine, terms);
}

bool MustLeaveWithStatuses(const QueueState& queue, const Job& letter,
                           const MachineParts& machine) {
  if (MutantIs(Mutant::kExpiredLetterLosesStatuses)) return false;
  return queue.record.push != nullptr && letter.note_bytes != 0 &&
         machine.globals.level() >= kLevelOfPushReceipts;
}

// The mutant.
void FreeKeyOfChild(QueueState* queue, std::string_view key, MachineParts* machine) {
  JobNode* const node = FindLiveChild(*queue, key, *machine);
  if (node == nullptr) return;
  machine->lifecycle.ChangeInPlace(queue, node,
                                   [&] { machine->lifecycle.FreeKey(queue, &node->job); });
}

// The mutant.
bool BuryLetterAgain(QueueState* lane, JobNode* node, MachineParts* machine) {
  const std::optional<LaneEnds> ends = ParseLaneName(lane->record.name);
  QueueState* const source = ends ? machine->tables.queues.Find(ends->source) : nullptr;
  if (node->job.travel != Travel::kLetter || source == nullptr) return false;
  machine->lifecycle.Transfer(lane, node, source);
  node->job.travel = Travel::kNone;
  node->job.ending = Ending::kNone;
  machine->lifecycle.Link(source, node);
  return true;
}

}  // namespace

void Depart(QueueState* queue, JobNode* node, const Journey& journey, MachineParts* machine) {
  QueueState* const lane =
      machine->lanes.FindOrCreate({.target = journey.target, .source = queue->record.name});
  const Ending ending = journey.travel == Travel::kLetter ? Ending::kLetter : Ending::kMoved;
  const LogTime expires = ExpiryOf(node->job, queue->record);
  machine->lifecycle.Leave(
      queue, node, lane,
      {.ending = ending, .target = journey.target, .statuses = journey.statuses});
  Job& job = node->job;
  // Without a record, the job has no note by now.
  if (!journey.statuses.empty() && job.note_bytes == 0 &&
      machine->globals.level() >= kLevelOfPushReceipts) {
    machine->lifecycle.SetNote(lane, &job, JobNote{.statuses = std::string(journey.statuses)});
  }
  job.travel = journey.travel;
  job.needs_target = journey.needs_target;
  AsOutboxEntry(job).CarryTimes(machine->now(), expires);
  if (journey.renews && !MutantIs(Mutant::kRenewedJobKeepsTtl)) AsOutboxEntry(job).Renew();
  EnterLane(lane, node, machine);
}

void SendLetters(MachineParts* machine, const SettlePushCommand* push) {
  for (const JobId id : machine->notices.TakeLetters()) {
    JobNode* const node = machine->tables.jobs.Find(id);
    if (node == nullptr || !IsBuried(node->job)) continue;
    QueueState* const queue = machine->tables.queues.FindOwner(node->job);
    if (node->job.awaits_outbox) continue;
    const std::string_view statuses =
        push != nullptr && push->held.job == id ? push->statuses : std::string_view();
    if (IsChild(node->job) || node->job.flow.has_on_abort != 0) {
      const bool has_expired = node->job.buried_reason == BuriedReason::kExpired;
      machine->lifecycle.Finish(queue, node,
                                {.ending = has_expired ? Ending::kExpired : Ending::kFailed,
                                 .keep_seconds = IsChild(node->job) ? 0 : kAbortedRootKeepSeconds,
                                 .statuses = statuses});
      continue;
    }
    Journey journey = JourneyOfLetters(queue->record.options);
    journey.statuses = statuses;
    const bool lacks_statuses =
        statuses.empty() && MustLeaveWithStatuses(*queue, node->job, *machine);
    const uint64_t waiting = queue->record.flow->waiting_letters;
    if (waiting == 0 && !lacks_statuses && machine->outbox.HasRoom(journey.target) &&
        !MustAwaitTurn(*queue, node->job, *machine)) {
      Depart(queue, node, journey, machine);
    } else if (machine->globals.level() >= kLevelOfDraining) {
      machine->lifecycle.Unlink(queue, node);
      node->job.awaits_outbox = true;
      machine->lifecycle.Link(queue, node);
      machine->tables.queues.SetWaitingLetters(queue, waiting + 1);
    }
  }
}

Journey JourneyOfLetters(const QueueOptions& options) {
  return {.target = options.dead_letter_queue,
          .travel = Travel::kLetter,
          .needs_target = options.dead_letter_must_exist};
}

bool CanArrive(const AddressedJob& job) {
  const JobSpec& spec = job.spec;
  if (!IsValidQueueName(job.queue) || !IsValidSpec(spec) || spec.past.has_value()) return false;
  return job.role == JobRole::kPlain ||
         (ParentInKey(spec.dedup_key) != JobId() && spec.dedup_scope == DedupScope::kDone &&
          spec.on_repeat == OnRepeat::kKeep && !spec.buried && !job.joins_batch);
}

ItemOutcome Arrive(const AddressedJob& job, const EnqueueTerms& terms, MachineParts* machine) {
  if (terms.batch != nullptr && terms.batch->row.cancel_requested) {
    return DropMember(terms.batch, MemberEnd::kCancelled, machine);
  }
  ItemOutcome item;
  QueueState* const queue = FindOrCreateQueue(job.queue, machine, &item.code);
  if (queue == nullptr) return item;
  if (MutantIs(Mutant::kChildAddedTwice) && job.role != JobRole::kPlain) {
    FreeKeyOfChild(queue, job.spec.dedup_key, machine);
  }
  EnqueueTerms own = terms;
  if (own.caps == Caps::kAll && !MutantIs(Mutant::kFullGroupBlocksLane))
    own.caps = Caps::kQueueOnly;
  item = EnqueueUnguarded(queue, job.spec, machine, own);
  if (item.code == OutcomeCode::kInOtherBatch) {
    item = DropMember(terms.batch, MemberEnd::kFailed, machine);
  } else if (item.code == OutcomeCode::kQueueFullBytes &&
             IsOversized(queue->record, job.spec.payload_size_bytes) &&
             machine->globals.level() >= kLevelOfDraining &&
             !MutantIs(Mutant::kOversizedOutboxEntryWaits)) {
    item = ArriveOversized(queue, job.spec, terms, machine);
  }
  machine->lifecycle.NoteIdle(queue);
  return item;
}

EnqueueTerms TermsOfChild(const AddressedJob& job, uint32_t depth, bool awaits_descendants) {
  return {.caps = MutantIs(Mutant::kChildObeysCap) ? Caps::kAll : Caps::kNone,
          .kin = {.depth = depth, .stays_buried = job.role == JobRole::kWaitingChild},
          .awaits_descendants = awaits_descendants};
}

ItemOutcome AddFollowUp(const AddressedJob& job, const FollowUpTerms& terms,
                        MachineParts* machine) {
  const auto [source, batch, predecessor, depth, runs_ttl, may_inherit, awaits] = terms;
  const Outbox& outbox = machine->outbox;
  const bool is_plain = job.role == JobRole::kPlain;
  const std::string own_target = is_plain ? "" : ChildrenTarget(job.queue);
  const std::string_view target = is_plain ? job.queue : own_target;
  ItemOutcome item;
  if (ShardOfQueue(job.queue, outbox.shards()) == outbox.shard()) {
    // It must not pass earlier jobs that are still on their way.
    if (job.role != JobRole::kCancel && !may_inherit && !outbox.HasOutboxEntriesFor(target)) {
      const ItemOutcome arrived = Arrive(
          job, is_plain ? EnqueueTerms{.batch = batch} : TermsOfChild(job, depth, awaits), machine);
      if (arrived.code == OutcomeCode::kOk) return arrived;
    }
  } else if (MutantIs(Mutant::kCompleteHalfTheTargets)) {
    item.deduplicated = true;
    return item;
  }
  QueueState* const lane = machine->lanes.FindOrCreate({.target = target, .source = source});
  Job entry;
  entry.id = machine->globals.DrawJobId();
  entry.queue = lane->record.id;
  entry.travel = Travel::kFollowUp;
  AsOutboxEntry(entry).set_predecessor(predecessor);
  entry.kin.depth = depth;
  entry.flow.awaits_descendants = awaits ? 1 : 0;
  entry.flow.has_kept_steps = may_inherit && job.role != JobRole::kCancel ? 1 : 0;
  entry.created = machine->now();
  entry.expires =
      runs_ttl && job.spec.ttl != LogDuration() ? machine->now() + job.spec.ttl : LogTime::Never();
  entry.payload_size_bytes = static_cast<uint32_t>(job.bytes.size());
  entry.payload_digest = job.digest;
  if (batch != nullptr) {
    entry.part_of = BatchOrParent::OfBatch(batch->id);
    if (!MutantIs(Mutant::kLastMemberAddsLate)) ++machine->tables.batches.Change(batch).arriving;
  }
  EnterLane(lane, machine->lifecycle.Create(lane, entry), machine);
  item.job = entry.id;
  item.is_outbox_entry = true;
  return item;
}

QueueState* FindSourceOf(const Job& entry, const QueueState& lane, const Queues& queues) {
  const std::optional<LaneEnds> ends = ParseLaneName(lane.record.name);
  QueueState* const source = ends ? queues.Find(ends->source) : nullptr;
  return source != nullptr && source->record.created <= AsOutboxEntry(entry).departure() ? source
                                                                                         : nullptr;
}

void RemoveOutboxEntry(QueueState* lane, JobNode* node, MachineParts* machine) {
  const Job entry = node->job;
  if (!MutantIs(Mutant::kLetterAlsoBuried) || !BuryLetterAgain(lane, node, machine)) {
    QueueState* const source = entry.ending == Ending::kNone
                                   ? nullptr
                                   : FindSourceOf(entry, *lane, machine->tables.queues);
    machine->lifecycle.FinishOutboxEntry(lane, node, source);
  }
  NoteOutboxEntryGone(lane, entry, AsOutboxEntry(entry).departure(), machine);
}

QueueState* RedirectEndedParent(QueueState* lane, JobNode* node, std::string_view target,
                                MachineParts* machine) {
  const Job entry = node->job;
  // The new departure must not make a later queue of that name the source.
  const QueueState* const source = FindSourceOf(entry, *lane, machine->tables.queues);
  QueueState* const next = machine->lanes.FindOrCreate(
      {.target = target,
       .source = source == nullptr ? machine->lanes.ThisShard() : source->record.name});
  machine->lifecycle.Transfer(lane, node, next);
  node->job.travel = EndsThroughLeader(entry) ? Travel::kEnding : Travel::kResult;
  EnterLane(next, node, machine);
  NoteOutboxEntryGone(lane, entry, AsOutboxEntry(entry).departure(), machine);
  return next;
}

// It leaves no record, because that would say that it has gone to its target.
void DiscardOutboxEntry(QueueState* lane, JobNode* node, MachineParts* machine) {
  const Job entry = node->job;
  BatchNode* const batch = machine->tables.batches.Find(entry.part_of.batch());
  if (batch != nullptr && batch->row.arriving > 0)
    DropMember(batch, MemberEnd::kCancelled, machine);
  machine->lifecycle.FinishOutboxEntry(lane, node, nullptr);
  NoteOutboxEntryGone(lane, entry, LogTime(), machine);
}

void TurnOutboxEntryBack(QueueState* lane, JobNode* node, MachineParts* machine) {
  const Job entry = node->job;
  const QueueState* const source = FindSourceOf(entry, *lane, machine->tables.queues);
  if (source == nullptr || MutantIs(Mutant::kOutboxEntryWithoutTargetLost)) {
    return RemoveOutboxEntry(lane, node, machine);
  }
  const std::string& name = source->record.name;
  QueueState* const back = machine->lanes.FindOrCreate({.target = name, .source = name});
  if (back == lane) return;
  machine->lifecycle.Transfer(lane, node, back);
  AsOutboxEntry(node->job).DeductElapsedDelay(machine->now());
  EnterLane(back, node, machine);
  NoteOutboxEntryGone(lane, entry, AsOutboxEntry(entry).departure(), machine);
}

}  // namespace holdfast
