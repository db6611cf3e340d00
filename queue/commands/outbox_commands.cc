// Commands that move jobs, deliver and acknowledge transfers, delete outbox entries, and set the
// outbox's limits.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/mutant.h"
#include "base/string_hash.h"
#include "queue/commands/children.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/letter_order.h"
#include "queue/model/job_views.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// True if these are the records that a job keeps.
bool AreKeptFailures(const std::vector<FailureRecord>& records) {
  const FailureTally tally = {.count = records.empty() ? 0 : records.back().number};
  if (tally.kept() != records.size()) return false;
  for (uint32_t place = 0; place < tally.kept(); ++place) {
    const FailureRecord& record = records[place];
    if (record.number != tally.NumberAt(place) || !record.text().fits()) return false;
  }
  return true;
}

ItemOutcome DeliverOne(const Arrival& arrival, ShardId from, MachineParts* machine) {
  const Outbox& outbox = machine->outbox;
  if (arrival.parent != JobId()) return DeliverToWorkflow(arrival, machine);
  if (!CanArrive(arrival.job) || !AreKeptFailures(arrival.failures) ||
      ShardOfQueue(arrival.job.queue, outbox.shards()) != outbox.shard()) {
    ItemOutcome item;
    item.code = OutcomeCode::kInvalidArgument;
    return item;
  }
  if (arrival.job.role != JobRole::kPlain) return DeliverToWorkflow(arrival, machine);
  if (arrival.existence == Existence::kRequire && !MutantIs(Mutant::kOutboxEntryCreatesTarget) &&
      machine->tables.queues.Find(arrival.job.queue) == nullptr) {
    ItemOutcome item;
    item.code = OutcomeCode::kQueueNotFound;
    return item;
  }
  BatchNode* batch = from == outbox.shard() ? machine->tables.batches.Find(arrival.batch) : nullptr;
  if (batch != nullptr && (batch->row.arriving == 0 || batch->row.queue != arrival.job.queue)) {
    batch = nullptr;
  }
  return Arrive(arrival.job, {.batch = batch, .arrival = &arrival}, machine);
}

OutcomeCode SendWaitingLetter(QueueState* queue, JobNode* node, std::string_view statuses,
                              MachineParts* machine) {
  Journey journey = JourneyOfLetters(queue->record.options);
  journey.statuses = statuses;
  if (journey.target.empty()) {
    machine->lifecycle.Unlink(queue, node);  // which ends the wait
    machine->lifecycle.Link(queue, node);
    return OutcomeCode::kOk;
  }
  if (!machine->outbox.HasRoom(journey.target)) return OutcomeCode::kOutboxFull;
  if (!IsLettersTurn(*queue, node->job, *machine)) return OutcomeCode::kReserved;
  Depart(queue, node, journey, machine);
  return OutcomeCode::kOk;
}

// A move without statuses is stale too if the job has got its first ones since it was read.
bool IsMoveStale(const MoveCommand::Move& move, const Job& job, const QueueState& queue,
                 const MachineParts& machine) {
  const bool may_have_statuses = queue.record.push != nullptr && job.note_bytes != 0 &&
                                 machine.globals.level() >= kLevelOfPushReceipts;
  return (may_have_statuses || !move.statuses.empty()) && move.revision != job.releases;
}

OutcomeCode MoveOne(const MoveCommand& command, const MoveCommand::Move& move, QueueState* queue,
                    MachineParts* machine) {
  JobNode* node = machine->FindNamedJob(move.job);
  if (node == nullptr || node->job.queue != queue->record.id) return OutcomeCode::kJobNotFound;
  if (command.as_letters) {
    // The letter keeps waiting, so the next pass sends it.
    if (IsMoveStale(move, node->job, *queue, *machine)) return OutcomeCode::kJobNotFound;
    const bool waits = node->job.awaits_outbox && node->job.state == command.state &&
                       machine->tables.queues.FindOwner(node->job) != nullptr;
    return waits ? SendWaitingLetter(queue, node, move.statuses, machine)
                 : OutcomeCode::kJobNotFound;
  }
  node = machine->lifecycle.BringUpToDate(node);
  if (node == nullptr || node->job.state != command.state || IsInWorkflow(node->job) ||
      IsPending(node->job)) {
    return OutcomeCode::kJobNotFound;
  }
  if (IsMoveStale(move, node->job, *queue, *machine)) return OutcomeCode::kRecordChanged;
  if (!machine->outbox.HasRoom(move.target)) return OutcomeCode::kOutboxFull;
  const Journey journey = {.target = move.target,
                           .needs_target = command.existence == Existence::kRequire,
                           .renews = command.renews,
                           .statuses = move.statuses};
  // The job may come back, so only a deletion may end its queue.
  machine->tables.queues.MarkChanged(queue);
  queue->record.has_options |= journey.needs_target;
  Depart(queue, node, journey, machine);
  return OutcomeCode::kOk;
}

}  // namespace

Outcome Execute(const MoveCommand& command, MachineParts* machine) {
  const auto has_target = [&command](const auto& move) {
    return command.as_letters || IsValidQueueName(move.target);
  };
  if (command.moves.size() > kItemsPerCommandMax || command.state == JobState::kReserved ||
      !std::all_of(command.moves.begin(), command.moves.end(), has_target)) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  QueueState* const queue = machine->tables.queues.Find(command.queue);
  if (queue == nullptr) return Refused(OutcomeCode::kQueueNotFound);
  Outcome outcome;
  outcome.items.reserve(command.moves.size());
  ItemOutcome item;
  for (const MoveCommand::Move& move : command.moves) {
    item.job = move.job;
    // No job may overtake one that the caller will send again.
    if (item.code != OutcomeCode::kOutboxFull && item.code != OutcomeCode::kRecordChanged) {
      item.code = MoveOne(command, move, queue, machine);
    }
    outcome.items.push_back(item);
  }
  Summarise(&outcome);
  return outcome;
}

Outcome Execute(const DeliverCommand& command, MachineParts* machine) {
  Outbox& outbox = machine->outbox;
  machine->last_arrivals.clear();
  if (command.arrivals.size() > kItemsPerCommandMax || command.transfer == 0 ||
      command.to != outbox.shard() || command.from.value() >= outbox.shards()) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  if (outbox.paused(machine->now())) return Refused(OutcomeCode::kOutboxPaused);
  const ChannelRow& channel = outbox.channel(command.from);
  if (command.transfer <= channel.received.number.transfer()) return channel.received;
  Outcome outcome;
  outcome.number = OutcomeNumber::OfTransfer(command.transfer);
  absl::flat_hash_set<std::string_view, StringHash, StringEqual> refusing_jobs, refusing_children;
  for (const Arrival& arrival : command.arrivals) {
    auto& refusing = arrival.job.role == JobRole::kPlain ? refusing_jobs : refusing_children;
    JobId& made = machine->last_arrivals.emplace_back();
    if (refusing.contains(arrival.job.queue) && !MutantIs(Mutant::kOutboxEntryPassesRefused))
      continue;
    const ItemOutcome tried = DeliverOne(arrival, command.from, machine);
    if (tried.code != OutcomeCode::kOk) {
      if (tried.code != OutcomeCode::kQueueNotFound) refusing.insert(arrival.job.queue);
    } else if (!tried.deduplicated) {
      made = tried.job;
    }
    ItemOutcome& item = outcome.items.emplace_back();
    item.code = tried.code;
    item.job = arrival.entry.job;
    item.due = arrival.entry.departure;
  }
  outbox.PutChannel(command.from, {.acknowledged = channel.acknowledged, .received = outcome});
  return outcome;
}

Outcome Execute(const AcknowledgeCommand& command, MachineParts* machine) {
  Outbox& outbox = machine->outbox;
  if (command.receipts.size() > kItemsPerCommandMax || command.answered < command.transfer ||
      command.to.value() >= outbox.shards()) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  if (outbox.paused(machine->now())) return Refused(OutcomeCode::kOutboxPaused);
  const ChannelRow& channel = outbox.channel(command.to);
  if (command.transfer != channel.acknowledged + 1) return Refused(OutcomeCode::kRecordChanged);
  outbox.PutChannel(command.to, {.acknowledged = command.answered, .received = channel.received});
  for (const AcknowledgeCommand::Receipt& receipt : command.receipts) {
    JobNode* const node = machine->tables.jobs.Find(receipt.entry.job);
    if (node == nullptr || !IsOutboxEntry(node->job) || node->job.travel == Travel::kEnding ||
        AsOutboxEntry(node->job).departure() != receipt.entry.departure) {
      continue;
    }
    QueueState* const lane = machine->tables.queues.FindOwner(node->job);
    if (receipt.code == OutcomeCode::kOk || MutantIs(Mutant::kRefusalCountsAsArrival)) {
      RemoveOutboxEntry(lane, node, machine);
    } else if (receipt.code == OutcomeCode::kQueueNotFound && node->job.needs_target) {
      TurnOutboxEntryBack(lane, node, machine);
    } else {
      machine->tables.queues.MarkChanged(lane);
      lane->record.lane.Mutable().refusal = receipt.code;
    }
  }
  return {};
}

Outcome Execute(const DiscardCommand& command, MachineParts* machine) {
  if (command.jobs.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  Queues& queues = machine->tables.queues;
  QueueState* const lane =
      queues.table().FindLane(LaneName({.target = command.target, .source = command.queue}));
  // A parent would wait forever for what is deleted from a workflow's lane.
  if (lane == nullptr || !IsValidQueueName(command.target)) {
    return Refused(OutcomeCode::kQueueNotFound);
  }
  // The dispatcher sends no transfer for an empty lane, so its fence would never be passed.
  if (lane->live_jobs() == 0 && !command.jobs.empty()) return Refused(OutcomeCode::kQueueNotFound);
  queues.MarkChanged(lane);
  QueueRecord& record = lane->record;
  Outbox& outbox = machine->outbox;
  LogTime& last_departure = outbox.Change().last_departure;
  last_departure = last_departure + LogDuration::Micros(1);  // which wakes the dispatcher
  if (command.jobs.empty()) {
    record.held_until = LogTime();
    machine->lifecycle.NoteIdle(lane);
    return {};
  }
  const uint64_t acknowledged =
      outbox.channel(ShardOfQueue(command.target, outbox.shards())).acknowledged;
  if (record.held_until <= machine->now()) record.flow.Mutable().fence = acknowledged + 1;
  record.held_until = machine->now() + kLaneHold;
  queues.LowerDeadline(lane, record.held_until);
  if (acknowledged < record.flow->fence && !MutantIs(Mutant::kDiscardSkipsFence)) {
    return Refused(OutcomeCode::kOutboxPaused);
  }
  const QueueId lane_id = record.id;  // the lane may go with its last outbox entry
  Outcome outcome;
  for (const JobId id : command.jobs) {
    ItemOutcome& item = outcome.items.emplace_back();
    item.job = id;
    JobNode* const node = machine->tables.jobs.Find(id);
    if (node != nullptr && node->job.queue == lane_id) {
      DiscardOutboxEntry(lane, node, machine);
    } else {
      item.code = OutcomeCode::kJobNotFound;
    }
  }
  Summarise(&outcome);
  return outcome;
}

Outcome Execute(const PutOutboxCommand& command, MachineParts* machine) {
  const LogDuration pause = command.pause.value_or(LogDuration());
  if (pause < LogDuration() || pause > kOutboxPauseMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  OutboxRow& row = machine->outbox.Change();
  if (command.pause.has_value()) {
    row.paused_until = pause == LogDuration() ? LogTime() : machine->now() + pause;
  }
  if (command.jobs_max != 0) row.jobs_max = command.jobs_max;
  if (command.bytes_max != 0) row.bytes_max = command.bytes_max;
  return {};
}

}  // namespace holdfast
