// Commands that add follow-ups: when a lease ends, and when a batch has ended. Also the cancel of a
// batch.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "queue/commands/children.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/key_owners.h"
#include "queue/commands/messages.h"
#include "queue/model/history.h"
#include "queue/model/job_note.h"
#include "queue/tables/batch_table.h"

namespace holdfast {
namespace {

Outcome EndHeldLease(const CompleteCommand& command, MachineParts* machine) {
  const LeaseRefs leases = {command.held};
  if (command.mode == CompleteMode::kDelete) {
    DeleteCommand done = {.leases = leases, .worker = command.worker, .accepts_lapsed = true};
    if (command.result.kind != ResultKind::kNone) done.results.push_back(command.result);
    return Execute(done, machine);
  }
  if (command.mode == CompleteMode::kBury) {
    return Execute(BuryCommand{.leases = leases,
                               .priority = {},
                               .failure = command.failure,
                               .is_exhausted = command.is_exhausted},
                   machine);
  }
  return Execute(ReleaseCommand{.leases = leases,
                                .mode = ReleaseMode::kFail,
                                .priority = {},
                                .delay = command.delay,
                                .failure = command.failure},
                 machine);
}

// For a lease of `node` that FindLease has found invalid. The job may be gone unless this is kOk.
OutcomeCode CheckLateComplete(const CompleteCommand& command, JobNode* node,
                              MachineParts* machine) {
  if (machine->globals.level() < kLevelOfLapsedLeases) return OutcomeCode::kLeaseInvalid;
  if (command.mode == CompleteMode::kDelete && !MayMissMessages(command, node->job)) {
    return CheckLapsedLease(command.held.token, node, machine);
  }
  if (command.mode == CompleteMode::kFail || command.mode == CompleteMode::kBury) {
    return DisownLapsedLease(command.held.token, node, machine);
  }
  return OutcomeCode::kLeaseInvalid;
}

// The answer to a Complete whose lease is not valid.
Outcome RefuseHeldLease(const CompleteCommand& command, OutcomeCode code, MachineParts* machine) {
  Outcome outcome;
  outcome.items.emplace_back().job = command.held.job;
  const bool adds_anyway =
      MutantIs(code == OutcomeCode::kJobNotFound ? Mutant::kCompleteRepeated
                                                 : Mutant::kCompleteWithoutLease);
  if (adds_anyway && machine->tables.queues.table().size() > 0) {
    const std::string source = machine->tables.queues.table().Names("", 1).front();
    for (const AddressedJob& job : command.follow_ups) {
      outcome.items.push_back(AddFollowUp(job, {.source = source}, machine));
    }
    return outcome;
  }
  outcome.code = outcome.items.front().code = code;
  return outcome;
}

// `items`: those of the follow-ups.
std::vector<FollowUpSpan> SpansOf(const std::vector<AddressedJob>& jobs,
                                  std::span<const ItemOutcome> items) {
  std::vector<FollowUpSpan> spans;
  for (size_t i = 0; i < jobs.size(); ++i) {
    if (items[i].deduplicated) continue;
    auto span = std::ranges::find(spans, jobs[i].queue, &FollowUpSpan::queue);
    if (span == spans.end()) {
      if (spans.size() == kFollowUpSpansMax) continue;
      span = spans.insert(span, {.queue = std::string(jobs[i].queue)});
    }
    ++span->jobs;
    if (items[i].is_outbox_entry) continue;
    if (span->first == JobId()) span->first = items[i].job;
    span->last = items[i].job;
  }
  return spans;
}

// Gives the record of a job that is done its whole note. The history may have had no room for it.
void ListFollowUpsInRecord(JobId id, JobNote note, MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(id);
  if (node == nullptr || note.follow_ups.empty()) return;
  QueueState* const history = machine->tables.queues.FindOwner(node->job);
  const uint64_t bytes = CountedBytesOf(node->job);
  machine->lifecycle.ChangeInPlace(
      history, node, [&] { machine->lifecycle.SetNote(history, &node->job, std::move(note)); });
  if (IsOutboxEntry(node->job)) {  // of a workflow, and not in its history yet
    return machine->outbox.Entered(history->record, {.bytes = CountedBytesOf(node->job) - bytes});
  }
  machine->lifecycle.PlanTrim(machine->tables.queues.Find(OwnerNameOf(history->record)));
}

// REQUIRES: the lease is valid or has lapsed, and the follow-ups may be added.
Outcome CompleteHeld(const CompleteCommand& command, QueueState* source, const Job job,
                     BatchNode* batch, MachineParts* machine) {
  const QueueRecord& queue = source->record;
  const JobId id = job.id;
  std::optional<JobNote> note;
  if (command.mode == CompleteMode::kDelete && !command.follow_ups.empty() &&
      KeepsRecord(job, queue.options) && machine->globals.level() >= kLevelOfFollowUpLists) {
    const JobExit exit = {.result = command.result, .worker = command.worker};
    note = NoteOfExit(job, exit, machine->tables).value_or(JobNote());
  }
  const bool own_jobs_pass =
      machine->globals.level() >= kLevelOfDraining && !machine->outbox.HasRoom(queue.name);
  const bool passes_key = command.mode == CompleteMode::kDelete && IsNamedByKey(job) &&
                          machine->globals.level() >= kLevelOfLiveKeys;
  const uint64_t content = passes_key ? source->dedup->At(KeyPlaceOf(id)).second.note.content : 0;
  // The job ends first, so that a follow-up can have its room and its unique key. Its batch must
  // not end in between.
  BatchTable& batches = machine->tables.batches;
  if (batch != nullptr) ++batches.Change(batch).arriving;
  Outcome outcome = EndHeldLease(command, machine);
  for (const AddressedJob& next : command.follow_ups) {
    BatchNode* const joins = next.joins_batch && next.queue == queue.name ? batch : nullptr;
    if (passes_key && joins == nullptr && next.queue == queue.name) {
      PassKeyToFollowUp(source, job, content, next.spec, machine);
    }
    const bool passes = (own_jobs_pass && next.queue == queue.name) ||
                        (MutantIs(Mutant::kAllFollowUpsPassCap) &&
                         machine->tables.queues.Find(next.queue) != nullptr);
    const FollowUpTerms terms = {queue.name, joins, note.has_value() ? id : JobId()};
    outcome.items.push_back(passes ? Arrive(next, {.batch = joins, .caps = Caps::kNone}, machine)
                                   : AddFollowUp(next, terms, machine));
  }
  if (batch != nullptr) {
    --batches.Change(batch).arriving;
    batches.Settle(batch, machine->now());
  }
  if (note.has_value()) {
    note->follow_ups = SpansOf(command.follow_ups, std::span(outcome.items).subspan(1));
    ListFollowUpsInRecord(id, *std::move(note), machine);
  }
  return outcome;
}

// For the modes that end a lease without a suspension. `room`: the result of CheckFollowUps.
Outcome EndRun(const CompleteCommand& command, OutcomeCode room, QueueState* queue, JobNode* node,
               MachineParts* machine) {
  const std::string_view source = queue->record.name;
  const auto awaiting_batch = [&] {
    return IsAwaitedByBatch(node->job) ? machine->tables.FindBatchOf(node->job) : nullptr;
  };
  if (command.successor.has_value() && command.successor->job.queue != source) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  for (const AddressedJob& job : command.follow_ups) {
    if (job.joins_batch && job.queue != source && awaiting_batch() != nullptr) {
      return Refused(OutcomeCode::kInvalidArgument);
    }
  }
  if (room != OutcomeCode::kOk && machine->globals.level() >= kLevelOfDraining &&
      !MutantIs(Mutant::kOwnFollowUpsWait)) {
    room = CheckFollowUps(command.follow_ups, *machine, source);
  }
  if (room != OutcomeCode::kOk) {
    return MutantIs(Mutant::kCompleteIgnoresFullOutbox) ? EndHeldLease(command, machine)
                                                        : Refused(room);
  }
  if (!command.steps.empty()) {
    Outcome added = AddSteps(command, queue, node, machine);
    if (added.code != OutcomeCode::kOk) return added;
  }
  const std::optional<SuccessorJob>& successor = command.successor;
  if (successor.has_value()) UncountMovedMessages(*successor, queue, node, machine);
  const bool drops_messages = command.mode == CompleteMode::kDelete && command.unread.has_value() &&
                              node->job.flow.unread_messages != 0 &&
                              machine->globals.level() >= kLevelOfSuccessors;
  RetieLapsedJob(queue, node, machine);
  Outcome outcome = CompleteHeld(command, queue, node->job, awaiting_batch(), machine);
  if (successor.has_value()) {
    outcome.items.push_back(StartSuccessor(*successor, command.held.job, queue, machine));
  }
  if (drops_messages) {
    outcome.warnings.push_back({WarningCause::kMessagesUnread, std::string(source)});
  }
  return outcome;
}

}  // namespace

OutcomeCode CheckFollowUps(const std::vector<AddressedJob>& jobs, const MachineParts& machine,
                           std::string_view exempt) {
  if (jobs.size() > kFollowUpsMax) return OutcomeCode::kInvalidArgument;
  OutcomeCode code = OutcomeCode::kOk;
  for (const AddressedJob& job : jobs) {
    if (!CanArrive(job) || job.role != JobRole::kPlain) return OutcomeCode::kInvalidArgument;
    if (job.queue != exempt && !machine.outbox.HasRoom(job.queue)) code = OutcomeCode::kOutboxFull;
  }
  return code;
}

Outcome Execute(const CompleteCommand& command, MachineParts* machine) {
  const bool suspends = command.mode == CompleteMode::kSuspend;
  const bool continues = command.mode == CompleteMode::kContinue;
  OutcomeCode room = suspends || continues ? CheckChildren(command, *machine)
                                           : CheckFollowUps(command.follow_ups, *machine);
  if (room == OutcomeCode::kInvalidArgument || !command.failure.fits() || !command.result.fits() ||
      !AreValidSteps(command) || !IsValidSuccessor(command) ||
      command.worker.size() > kWorkerNameBytesMax ||
      command.delay.value_or(LogDuration()) < LogDuration()) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  QueueState* queue = nullptr;
  JobNode* node = nullptr;
  OutcomeCode lease = FindLease(command.held, *machine, &queue, &node);
  if (lease == OutcomeCode::kLeaseInvalid) lease = CheckLateComplete(command, node, machine);
  if (continues && (lease == OutcomeCode::kOk || (lease == OutcomeCode::kLeaseInvalid &&
                                                  MutantIs(Mutant::kExpiredLeaseAddsStep)))) {
    return room == OutcomeCode::kOk ? AddSteps(command, queue, node, machine) : Refused(room);
  }
  if (lease != OutcomeCode::kOk) return RefuseHeldLease(command, lease, machine);
  CountUnreadMessages(command, queue, node, machine);
  if (node->job.is_cancelled) return EndHeldLease(command, machine);
  if (MayMissMessages(command, node->job)) return ReplayForMessages(command, queue, node, machine);
  if (IsRestart(command)) return RestartJob(command, queue, node, machine);
  if (suspends) {
    return room == OutcomeCode::kOk ? Suspend(command, queue, node, machine) : Refused(room);
  }
  return EndRun(command, room, queue, node, machine);
}

Outcome Execute(const FinishBatchCommand& command, MachineParts* machine) {
  BatchTable& batches = machine->tables.batches;
  BatchNode* const batch = batches.Find(command.batch);
  const BatchState state = batch == nullptr ? BatchState::kOpen : batch->row.state;
  if (state != BatchState::kEnded &&
      (state != BatchState::kFinished || !MutantIs(Mutant::kFollowUpTwice))) {
    return Refused(OutcomeCode::kRecordChanged);
  }
  const OutcomeCode room = CheckFollowUps(command.follow_ups, *machine);
  if (room != OutcomeCode::kOk) return Refused(room);
  batches.Finish(batch);
  Outcome outcome;
  for (const AddressedJob& job : command.follow_ups) {
    outcome.items.push_back(AddFollowUp(job, {.source = batch->row.queue}, machine));
  }
  return outcome;
}

Outcome Execute(const CancelBatchCommand& command, MachineParts* machine) {
  BatchTable& batches = machine->tables.batches;
  BatchNode* const batch = batches.Find(BatchTable::Name(command.queue, command.name));
  if (batch == nullptr) return Refused(OutcomeCode::kBatchNotFound);
  if (batch->row.state < BatchState::kEnded) batches.Cancel(batch, machine->now());
  return {};
}

}  // namespace holdfast
