#include "queue/commands/departures.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/letter_order.h"
#include "queue/model/caps.h"
#include "queue/model/job_views.h"
#include "queue/model/retiming.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// Up to this many lanes, an empty one lingers as a queue does. Most are used again soon.
constexpr size_t kLingeringLanesMax = 1024;

QueueState* FindOrCreateLane(const LaneEnds& ends, MachineParts* machine) {
  Queues& queues = machine->tables.queues;
  const std::string name = LaneName(ends);
  QueueState* lane = queues.table().FindLane(name);
  if (lane == nullptr) lane = queues.Create(machine->globals.DrawQueueId(), name, machine->now());
  queues.MarkChanged(lane);
  if (lane->live_jobs() == 0) lane->record.lane.Mutable().waiting_since = machine->now();
  return lane;
}

// REQUIRES: the lane counts the job's bytes, and the job is in no set.
void EnterLane(QueueState* lane, JobNode* node, MachineParts* machine) {
  LogTime& last = machine->outbox.Change().last_departure;
  last = std::max(machine->now(), last + LogDuration::Micros(1));
  Job& job = node->job;
  job.state = kHiddenState;
  if (job.travel != Travel::kLetter) job.buried_reason = BuriedReason::kByWorker;
  AsOutboxEntry(job).set_departure(last);
  machine->lifecycle.Link(lane, node);
  machine->outbox.Entered(lane->record, {.jobs = 1, .bytes = CountedBytesOf(job)});
}

// May remove the lane. `entry`: as it was there. `arrived`: for LaneState::arrived.
void NoteOutboxEntryGone(QueueState* lane, const Job& entry, LogTime arrived,
                         MachineParts* machine) {
  machine->outbox.Left(lane->record, {.jobs = 1, .bytes = CountedBytesOf(entry)});
  LaneState& state = lane->record.lane.Mutable();
  state = {.waiting_since = machine->now(), .arrived = std::max(state.arrived, arrived)};
  BatchTable& batches = machine->tables.batches;
  if (BatchNode* batch = batches.Find(entry.batch); batch != nullptr && batch->row.arriving > 0) {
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

// The job has no dedup key there, so it cannot replace one that could run.
ItemOutcome ArriveOversized(QueueState* queue, JobSpec spec, EnqueueTerms terms,
                            MachineParts* machine) {
  spec.buried = true;
  spec.dedup_key = {};
  terms.caps = Caps::kJobsOnly;
  const ItemOutcome item = EnqueueOne(queue, spec, machine, terms);
  if (item.code != OutcomeCode::kOk) return item;
  const std::string message = "the job has " + std::to_string(spec.payload_size_bytes) +
                              " bytes, but its queue's max_bytes is " +
                              std::to_string(queue->record.options.max_bytes);
  JobNode* const node = machine->tables.jobs.Find(item.job);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    machine->lifecycle.RecordFailure(queue, &node->job, FailureCause::kBuried,
                                     {.type = "JobTooLarge", .message = message});
  });
  ++queue->record.total_buried;
  return item;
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
      FindOrCreateLane({.target = journey.target, .source = queue->record.name}, machine);
  const Ending ending = journey.travel == Travel::kLetter ? Ending::kLetter : Ending::kMoved;
  const LogTime expires = ExpiryOf(node->job, queue->record);
  machine->lifecycle.Leave(queue, node, lane, {.ending = ending, .target = journey.target});
  Job& job = node->job;
  job.travel = journey.travel;
  job.needs_target = journey.needs_target;
  AsOutboxEntry(job).CarryTimes(machine->now(), expires);
  if (journey.renews && !MutantIs(Mutant::kRenewedJobKeepsTtl)) AsOutboxEntry(job).Renew();
  EnterLane(lane, node, machine);
}

void SendLetters(MachineParts* machine) {
  for (const JobId id : machine->notices.TakeLetters()) {
    JobNode* const node = machine->tables.jobs.Find(id);
    if (node == nullptr || !IsBuried(node->job)) continue;
    QueueState* const queue = machine->tables.queues.FindOwner(node->job);
    if (node->job.awaits_outbox) continue;
    const Journey journey = JourneyOfLetters(queue->record.options);
    const uint64_t waiting = queue->record.flow->waiting_letters;
    if (waiting == 0 && machine->outbox.HasRoom(journey.target) &&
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
  return IsValidQueueName(job.queue) && IsValidSpec(job.spec) && !job.spec.past.has_value();
}

ItemOutcome Arrive(const AddressedJob& job, const EnqueueTerms& terms, MachineParts* machine) {
  if (terms.batch != nullptr && terms.batch->row.cancel_requested) {
    return DropMember(terms.batch, MemberEnd::kCancelled, machine);
  }
  ItemOutcome item;
  QueueState* const queue = FindOrCreateQueue(job.queue, machine, &item.code);
  if (queue == nullptr) return item;
  item = EnqueueOne(queue, job.spec, machine, terms);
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

ItemOutcome AddFollowUp(const AddressedJob& job, const FollowUpTerms& terms,
                        MachineParts* machine) {
  const auto [source, batch, predecessor] = terms;
  const Outbox& outbox = machine->outbox;
  ItemOutcome item;
  if (ShardOfQueue(job.queue, outbox.shards()) == outbox.shard()) {
    // It must not pass earlier jobs that are still on their way.
    if (!outbox.HasOutboxEntriesFor(job.queue)) {
      const ItemOutcome arrived = Arrive(job, {.batch = batch}, machine);
      if (arrived.code == OutcomeCode::kOk) return arrived;
    }
  } else if (MutantIs(Mutant::kCompleteHalfTheTargets)) {
    item.deduplicated = true;
    return item;
  }
  QueueState* const lane = FindOrCreateLane({.target = job.queue, .source = source}, machine);
  Job entry;
  entry.id = machine->globals.DrawJobId();
  entry.queue = lane->record.id;
  entry.travel = Travel::kFollowUp;
  AsOutboxEntry(entry).set_predecessor(predecessor);
  entry.created = machine->now();
  entry.expires = LogTime::Never();
  entry.payload_size_bytes = static_cast<uint32_t>(job.bytes.size());
  entry.payload_digest = job.digest;
  if (batch != nullptr) {
    entry.batch = batch->id;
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

// It leaves no record, because that would say that it has gone to its target.
void DiscardOutboxEntry(QueueState* lane, JobNode* node, MachineParts* machine) {
  const Job entry = node->job;
  BatchNode* const batch = machine->tables.batches.Find(entry.batch);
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
  QueueState* const back = FindOrCreateLane({.target = name, .source = name}, machine);
  if (back == lane) return;
  machine->lifecycle.Transfer(lane, node, back);
  AsOutboxEntry(node->job).DeductElapsedDelay(machine->now());
  EnterLane(back, node, machine);
  NoteOutboxEntryGone(lane, entry, AsOutboxEntry(entry).departure(), machine);
}

}  // namespace holdfast
