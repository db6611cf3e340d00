#include "queue/commands/commands.h"

namespace holdfast {

Outcome Refused(OutcomeCode code) {
  Outcome outcome;
  outcome.code = code;
  return outcome;
}

void Summarise(Outcome* outcome) {
  if (outcome->items.empty()) return;
  outcome->code = outcome->items.front().code;
  for (const ItemOutcome& item : outcome->items) {
    if (item.code != outcome->code) outcome->code = OutcomeCode::kPartial;
  }
}

QueueState* FindOrCreateQueue(std::string_view name, MachineParts* machine, OutcomeCode* code) {
  Queues& queues = machine->tables.queues;
  if (QueueState* queue = queues.Find(name)) return queue;
  *code = OutcomeCode::kOk;
  if (!IsValidQueueName(name)) *code = OutcomeCode::kInvalidArgument;
  if (queues.table().size() >= machine->globals.settings().queues_max) {
    *code = OutcomeCode::kTooManyQueues;
  }
  if (*code != OutcomeCode::kOk) return nullptr;
  return queues.Create(machine->globals.DrawQueueId(), name, machine->now());
}

}  // namespace holdfast
