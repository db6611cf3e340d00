#include "queue/commands/edit.h"

#include <cstdint>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/model/caps.h"
#include "queue/model/workflow.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {
namespace {

bool IsValidEdit(const EnqueueCommand& command) {
  if (command.jobs.size() != 1 || command.batch.has_value() || !command.pending.none()) {
    return false;
  }
  const JobSpec& spec = command.jobs.front();
  return IsValidSpec(spec) && spec.dedup_key.empty() && !spec.buried && !spec.past.has_value();
}

// A cancelled batch is deleting its members, and must not gain one.
bool IsAboutToBeCancelled(const Job& job, const Tables& tables) {
  const BatchNode* const batch = tables.FindBatchOf(job);
  return batch != nullptr && batch->row.cancel_requested && IsBatchMember(job) &&
         job.state != JobState::kBuried;
}

void HandOverKey(QueueState* queue, Job* from, Job* to, MachineParts* machine) {
  if (!HoldsKey(*from)) return;
  const DedupTable::Item entry = queue->dedup->At(KeyPlaceOf(from->id));
  machine->dedups.Remove(queue, KeyPlaceOf(from->id));
  machine->dedups.Add(queue, entry.first, to->id, LogTime::Never(), entry.second.window_end);
  to->key_scope = from->key_scope;
  from->key_scope = DedupScope::kWindow;
}

// REQUIRES: the queue counts neither job meanwhile.
void HandOverTies(QueueState* queue, Job* from, Job* to, MachineParts* machine) {
  if (from->state == JobState::kBuried) RetieUnburied(from, &machine->tables, machine->now());
  machine->tables.batches.HandOver(from, to);
  HandOverKey(queue, from, to, machine);
  to->is_letter = from->is_letter;
}

}  // namespace

Outcome ExecuteEdit(const EnqueueCommand& command, MachineParts* machine) {
  if (command.jobs.empty()) return Refused(OutcomeCode::kJobNotFound);
  if (!IsValidEdit(command)) return Refused(OutcomeCode::kInvalidArgument);
  Lifecycle& lifecycle = machine->lifecycle;
  JobNode* const old = lifecycle.BringUpToDate(machine->FindNamedJob(command.edits));
  QueueState* const queue = old == nullptr ? nullptr : machine->tables.queues.FindOwner(old->job);
  if (queue == nullptr || queue->record.name != command.queue) {
    return Refused(OutcomeCode::kJobNotFound);
  }
  if (!IsEditable(old->job) || IsAboutToBeCancelled(old->job, machine->tables)) {
    return Refused(OutcomeCode::kNotKickable);
  }
  const JobSpec& spec = command.jobs.front();
  const uint64_t freed = old->job.is_oversized ? 0 : CountedBytesOf(old->job);
  if (!HasRoomForBytes(queue->record, spec.payload_size_bytes, freed)) {
    return Refused(OutcomeCode::kQueueFullBytes);
  }
  Outcome outcome;
  outcome.items.push_back(EnqueueOne(queue, spec, machine, {.caps = Caps::kNone}));
  ItemOutcome& item = outcome.items.back();
  CHECK(item.code == OutcomeCode::kOk);
  item.replaced = true;
  JobNode* const copy = machine->tables.jobs.Find(item.job);
  lifecycle.ChangeInPlace(queue, old, [&] {
    lifecycle.ChangeInPlace(queue, copy,
                            [&] { HandOverTies(queue, &old->job, &copy->job, machine); });
  });
  if (!MutantIs(Mutant::kEditKeepsOldJob)) {
    lifecycle.Finish(queue, old, {.ending = Ending::kReplaced, .successor = item.job});
  }
  return outcome;
}

}  // namespace holdfast
