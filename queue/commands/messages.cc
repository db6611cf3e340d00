#include "queue/commands/messages.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/children.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/key_owners.h"
#include "queue/commands/waits.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {
namespace {

bool IsValidSend(const SendCommand& command) {
  if (KindOfStep(command.step) != StepKind::kMessage) return false;
  if (command.job != JobId()) return command.follow_ups.empty();
  const auto takes_key = [&](const AddressedJob& job) {
    return job.role == JobRole::kPlain && CanArrive(job) && job.queue == command.queue &&
           job.spec.dedup_key == command.key && job.spec.on_repeat == OnRepeat::kKeep;
  };
  return !command.key.empty() && command.follow_ups.size() <= 1 &&
         std::ranges::all_of(command.follow_ups, takes_key);
}

// nullptr if there is no such job, or if it will not run again.
JobNode* FindRecipient(const SendCommand& command, MachineParts* machine) {
  JobNode* node = nullptr;
  if (command.job != JobId()) {
    node = machine->FindNamedJob(command.job);
  } else if (const QueueState* const queue = machine->tables.queues.Find(command.queue)) {
    Needs missing;
    node = FindJobOfKey(*queue, command.key, machine->now(), *machine, &missing);
    CHECK(missing.empty());
  }
  if (node == nullptr) return nullptr;
  const QueueState* const owner = machine->tables.queues.FindOwner(node->job);
  if (owner == nullptr) return nullptr;
  // A message never ends a lease.
  const bool waits = node->job.state == JobState::kReady || node->job.state == JobState::kDelayed;
  if (waits && ExpiryOf(node->job, owner->record) <= machine->now()) {
    node = machine->lifecycle.BringUpToDate(node);
    if (node == nullptr) return nullptr;
  }
  // A dead letter takes no steps along.
  return node->job.is_cancelled || node->job.awaits_outbox ? nullptr : node;
}

ItemOutcome EnqueueRecipient(const SendCommand& command, MachineParts* machine) {
  ItemOutcome item;
  item.code = OutcomeCode::kJobNotFound;
  if (command.follow_ups.empty()) return item;
  QueueState* const queue = FindOrCreateQueue(command.queue, machine, &item.code);
  if (queue == nullptr) return item;
  const ItemOutcome added = EnqueueOne(queue, command.follow_ups.front().spec, machine);
  machine->lifecycle.NoteIdle(queue);
  if (added.code == OutcomeCode::kGroupFull) return added;
  // The window of a key can outlast its job.
  item.code = added.deduplicated ? OutcomeCode::kJobNotFound : added.code;
  if (item.code == OutcomeCode::kOk) item.job = added.job;
  return item;
}

void AppendArrivedMessage(std::string_view step, JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  QueueState* const queue = machine->tables.queues.FindOwner(job);
  if (KindOfStep(step) == StepKind::kMessage && job.flow.unread_messages < kUnreadMessagesMax) {
    machine->lifecycle.ChangeInPlace(queue, node, [&] { ++job.flow.unread_messages; });
  }
  AppendArrivedStep(step, ArrivedRow::kMessage, queue, node, machine);
}

OutcomeCode AppendMessage(const SendCommand& command, const ItemOutcome& recipient,
                          MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(recipient.job);
  const bool is_new = !recipient.deduplicated;
  std::string step(command.step);
  if (!command.follow_ups.empty() && machine->globals.level() >= kLevelOfSuccessors) {
    step += static_cast<char>(is_new ? OrEnqueueMark::kHasStartedJob : OrEnqueueMark::kUnused);
    const std::string_view job = command.follow_ups.front().bytes;
    if (job.size() <= kSmallOrEnqueueBytesMax ||
        (job.size() <= kOrEnqueueBytesMax &&
         node->job.kin.step_bytes + job.size() <= kStepBytesWithOrEnqueueMax)) {
      step += job;
    }
  }
  if (!is_new && (node->job.flow.unread_messages >= kUnreadMessagesMax ||
                  !HasRoomForMessage(node->job, CountedBytesOfStep(step)))) {
    return OutcomeCode::kTooManyMessages;
  }
  AppendArrivedMessage(step, node, machine);
  if (MutantIs(Mutant::kMessageStoredTwice)) {
    AppendArrivedStep(step, ArrivedRow::kMessage, machine->tables.queues.FindOwner(node->job), node,
                      machine);
  }
  return OutcomeCode::kOk;
}

bool CanTakeOver(const Job& job, const std::vector<std::string_view>& steps) {
  uint64_t bytes = job.kin.step_bytes;
  for (const std::string_view step : steps) bytes += CountedBytesOfStep(step);
  return !job.is_cancelled && !job.awaits_outbox && bytes <= kStepBytesWithMessageMax &&
         job.kin.steps + job.kin.open_children + steps.size() <= kStepRowsWithMessageMax;
}

ItemOutcome EnqueueSuccessor(const SuccessorJob& successor, JobId predecessor, QueueState* queue,
                             MachineParts* machine) {
  JobSpec spec = successor.job.spec;
  // The messages came before the job's end, so the rest of its window must not stop them.
  const auto* const entry = queue->dedup == nullptr ? nullptr : queue->dedup->Find(spec.dedup_key);
  if (entry != nullptr && entry->second.job == predecessor &&
      entry->second.expires != LogTime::Never()) {
    machine->dedups.Remove(queue, DedupTable::PlaceOf(entry->second));
  }
  const EnqueueTerms terms = {.caps =
                                  MutantIs(Mutant::kSuccessorNeedsRoom) ? Caps::kAll : Caps::kNone};
  const KeyOwner key =
      spec.dedup_key.empty() ? KeyOwner() : FindKeyOwner(queue, spec, Joins::kNoBatch, machine);
  const bool is_buried = key.yields != nullptr && IsBuriedWithKey(key.yields->job) &&
                         !KeepsKeyForCleanup(key.yields->job);
  const JobNode* const owner = is_buried ? key.yields : key.node;
  if (owner != nullptr && CanTakeOver(owner->job, successor.steps)) {
    return {.deduplicated = true, .job = owner->job.id, .due = {}};
  }
  if (is_buried || key.id != JobId()) spec.dedup_key = {};
  return EnqueueOne(queue, spec, machine, terms);
}

}  // namespace

Outcome Execute(const SendCommand& command, MachineParts* machine) {
  if (!IsValidSend(command)) return Refused(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  ItemOutcome& item = outcome.items.emplace_back();
  if (const JobNode* const found = FindRecipient(command, machine)) {
    item.job = found->job.id;
    item.deduplicated = true;
  } else if (command.rejects_missing) {
    return Refused(OutcomeCode::kWarningRejected);
  } else {
    item = EnqueueRecipient(command, machine);
  }
  if (item.code == OutcomeCode::kOk) {
    item.code = AppendMessage(command, item, machine);
  }
  outcome.code = item.code;
  return outcome;
}

bool IsValidSuccessor(const CompleteCommand& command) {
  if (!command.successor.has_value()) return true;
  const auto& [job, steps] = *command.successor;
  return command.mode == CompleteMode::kDelete && job.role == JobRole::kPlain && CanArrive(job) &&
         job.spec.on_repeat == OnRepeat::kKeep && steps.size() <= kStepRowsMax;
}

void UncountMovedMessages(const SuccessorJob& successor, QueueState* queue, JobNode* node,
                          MachineParts* machine) {
  const auto moved = std::ranges::count(successor.steps, StepKind::kMessage, KindOfStep);
  FlowMarks& flow = node->job.flow;
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    flow.unread_messages =
        static_cast<uint16_t>(std::max<int64_t>(flow.unread_messages - moved, 0));
  });
}

ItemOutcome StartSuccessor(const SuccessorJob& successor, JobId predecessor, QueueState* queue,
                           MachineParts* machine) {
  if (MutantIs(Mutant::kSuccessorNotStarted)) return {.deduplicated = true, .job = {}, .due = {}};
  const ItemOutcome item = EnqueueSuccessor(successor, predecessor, queue, machine);
  if (item.code != OutcomeCode::kOk) return item;
  JobNode* const node = machine->tables.jobs.Find(item.job);
  for (const std::string_view step : successor.steps) AppendArrivedMessage(step, node, machine);
  return item;
}

void CountUnreadMessages(const CompleteCommand& command, QueueState* queue, JobNode* node,
                         MachineParts* machine) {
  if (!command.unread.has_value()) return;
  Job& job = node->job;
  // Any of the unseen rows may be a message.
  const uint32_t unseen = job.kin.steps - std::min<uint32_t>(job.kin.steps, command.seen_steps);
  const uint64_t unread =
      uint64_t{*command.unread} + std::min<uint32_t>(unseen, job.flow.unread_messages);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    job.flow.unread_messages =
        static_cast<uint16_t>(std::min<uint64_t>(unread, kUnreadMessagesMax));
  });
}

bool MayMissMessages(const CompleteCommand& command, const Job& job) {
  if (MutantIs(Mutant::kCompletionMissesMessage)) return false;
  return command.mode == CompleteMode::kDelete && command.unread.has_value() &&
         command.seen_steps < job.kin.steps;
}

Outcome ReplayForMessages(const CompleteCommand& command, QueueState* queue, JobNode* node,
                          MachineParts* machine) {
  const CompleteCommand stale = {
      .held = command.held, .mode = CompleteMode::kSuspend, .seen_steps = command.seen_steps};
  Outcome outcome = Suspend(stale, queue, node, machine);
  outcome.items.resize(1 + command.follow_ups.size());
  for (ItemOutcome& item : outcome.items) item.deduplicated = true;
  return outcome;
}

Outcome RestartJob(const CompleteCommand& command, QueueState* queue, JobNode* node,
                   MachineParts* machine) {
  Job& job = node->job;
  bool is_stale = command.seen_steps != job.kin.steps;
  if (MutantIs(Mutant::kStaleRestartAccepted)) is_stale = false;
  // Only the steps name the open children, so those could never be cancelled.
  if (command.wait.has_value() || !command.follow_ups.empty() ||
      (!is_stale && job.kin.open_children != 0)) {
    Outcome outcome = Refused(OutcomeCode::kInvalidArgument);
    outcome.items.push_back({.code = outcome.code, .job = job.id, .due = {}});
    return outcome;
  }
  if (is_stale) return Suspend(command, queue, node, machine);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    if (job.kin.steps != 0) machine->lifecycle.changes().DroppedSteps(job.id, job.kin.steps);
    AddBytes(queue, job, -int64_t{job.kin.step_bytes});
    job.kin.steps = job.kin.step_bytes = 0;
    job.flow.has_on_abort = job.flow.has_kept_steps = 0;
  });
  CompleteCommand first = command;
  first.seen_steps = 0;
  return Suspend(first, queue, node, machine);
}

}  // namespace holdfast
