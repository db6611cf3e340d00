// Commands that change schedules or run their ticks.

#include <cstdint>
#include <string>
#include <utility>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/tables/schedule_table.h"

namespace holdfast {
namespace {

template <class Body>
ScheduleKey ScheduleNamedBy(const Body& command) {
  return {std::string(command.queue), std::string(command.name)};
}

OutcomeCode JudgeTick(const TickCommand& tick, const ScheduleRow* row, LogTime now) {
  if (tick.next <= tick.expected) return OutcomeCode::kInvalidArgument;
  if (row == nullptr) return OutcomeCode::kScheduleNotFound;
  const bool is_next = row->next == tick.expected || MutantIs(Mutant::kTickTwice);
  if (row->version != tick.version || !is_next) return OutcomeCode::kRecordChanged;
  if (now < tick.expected && !MutantIs(Mutant::kTickBeforeTime)) return OutcomeCode::kTickNotDue;
  return OutcomeCode::kOk;
}

}  // namespace

Outcome Execute(const PutScheduleCommand& command, MachineParts* machine) {
  if (command.name.empty() || command.name.size() > kScheduleNameBytesMax ||
      command.spec.size() > kScheduleSpecBytesMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  ScheduleTable& schedules = machine->schedules;
  const ScheduleKey key = ScheduleNamedBy(command);
  const ScheduleRow* const before = schedules.Find(key);
  ScheduleRow row = before == nullptr ? ScheduleRow() : *before;
  // A pause cannot repeat a tick, and it must get through while the schedule is catching up.
  const bool pauses = command.next == LogTime::Never();
  if (row.version != command.expected_version ||
      (before != nullptr && !pauses && row.next != command.expected_next)) {
    return Refused(OutcomeCode::kRecordChanged);
  }
  const uint64_t freed = before == nullptr ? 0 : ScheduleTable::BytesOf(key, row.spec);
  const uint64_t taken = ScheduleTable::BytesOf(key, command.spec);
  if (schedules.bytes() - freed + taken > ScheduleTable::kShardBytesMax) {
    return Refused(OutcomeCode::kTooManySchedules);
  }
  Outcome outcome;
  QueueState* const queue = FindOrCreateQueue(command.queue, machine, &outcome.code);
  if (queue == nullptr) return outcome;
  // One schedule always fits, so a refusal leaves no new queue behind.
  const uint64_t queue_bytes = queue->record.schedule_bytes - freed + taken;
  if (queue_bytes > ScheduleTable::kQueueBytesMax) return Refused(OutcomeCode::kTooManySchedules);
  machine->tables.queues.MarkChanged(queue);
  queue->record.schedule_bytes = queue_bytes;
  machine->lifecycle.NoteIdle(queue);
  outcome.number = OutcomeNumber::OfVersion(machine->globals.DrawVersion());
  row.version = outcome.number.version();
  row.spec = command.spec;
  row.next = command.next;
  row.shift = command.shift;
  schedules.Put(key, std::move(row));
  return outcome;
}

Outcome Execute(const DeleteScheduleCommand& command, MachineParts* machine) {
  const ScheduleKey key = ScheduleNamedBy(command);
  const ScheduleRow* const row = machine->schedules.Find(key);
  if (row == nullptr) return Refused(OutcomeCode::kScheduleNotFound);
  QueueState* const queue = machine->tables.queues.Find(command.queue);
  machine->tables.queues.MarkChanged(queue);
  queue->record.schedule_bytes -= ScheduleTable::BytesOf(key, row->spec);
  machine->schedules.Remove(key);
  machine->lifecycle.NoteIdle(queue);
  return {};
}

Outcome Execute(const TickCommand& command, MachineParts* machine) {
  const ScheduleKey key = ScheduleNamedBy(command);
  const ScheduleRow* const before = machine->schedules.Find(key);
  Outcome outcome;
  outcome.code = JudgeTick(command, before, machine->now());
  if (outcome.code != OutcomeCode::kOk) return outcome;
  ScheduleRow row = *before;
  if (MutantIs(Mutant::kTickWithoutJob) && row.runs % 3 == 1) {
    ++row.runs;
  } else if (command.job.has_value()) {
    QueueState* const queue = machine->tables.queues.Find(command.queue);
    JobSpec spec = *command.job;
    // Each tick is new work, so its key ends with the window (naming_keys.h).
    if (spec.on_repeat == OnRepeat::kKeep && spec.dedup_window == LogDuration()) {
      spec.dedup_window = queue->record.options.dedup_window;
    }
    const ItemOutcome item = EnqueueUnguarded(queue, spec, machine, {.is_tick = true});
    outcome.items.push_back(item);
    outcome.code = item.code;
    if (item.code != OutcomeCode::kOk) return outcome;
    if (item.deduplicated) {
      ++row.skipped;
    } else {
      ++row.runs;
      row.last_tick = command.tick;
      row.last_job = item.job;
    }
  }
  row.next = command.next;
  row.shift = command.shift;
  row.missed += command.missed;
  machine->schedules.Put(key, std::move(row));
  return outcome;
}

}  // namespace holdfast
