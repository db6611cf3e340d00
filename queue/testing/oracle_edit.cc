// How the oracle replaces a failed job (queue/commands/edit.h).

#include <utility>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

Outcome Oracle::Edit(const EnqueueCommand& command) {
  if (command.jobs.empty()) return Just(OutcomeCode::kJobNotFound);
  const JobSpec& spec = command.jobs.front();
  if (command.jobs.size() > 1 || !IsWellFormed(spec) || !spec.dedup_key.empty() || spec.buried ||
      spec.past.has_value() || command.batch.has_value() || !command.pending.none()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Job* const old = Refreshed(Scoped(command.edits));
  QueueRecord* const queue = Queue(command.queue);
  if (old == nullptr || queue == nullptr || old->queue != queue->id) {
    return Just(OutcomeCode::kJobNotFound);
  }
  const bool is_buried = old->state == JobState::kBuried;
  const bool has_failed = is_buried || old->is_letter || old->failures + old->losses > 0;
  const BatchRow* const batch = IsBatchMember(*old) ? FindBatch(old->part_of.batch()) : nullptr;
  if (!has_failed || old->state == JobState::kReserved || IsInWorkflow(*old) ||
      (batch != nullptr && batch->cancel_requested && !is_buried)) {
    return Just(OutcomeCode::kNotKickable);
  }
  if (JudgeCaps(spec, *queue, old, Entry::Caps::kAll) == OutcomeCode::kQueueFullBytes) {
    return Just(OutcomeCode::kQueueFullBytes);
  }
  Use("edit");
  if (is_buried) Unbury(old);
  Entry entry;
  entry.caps = Entry::Caps::kNone;
  entry.is_from_producer = false;
  ItemOutcome item = EnqueueOne(spec, queue, entry);
  item.replaced = true;
  Job& copy = *Find(item.job);
  copy.is_letter = old->is_letter;
  copy.part_of = std::exchange(old->part_of, BatchOrParent());
  copy.tie = old->tie;
  copy.key_scope = old->key_scope;
  for (auto& [key, dedup] : dedups_) {
    if (IsHeldBy(dedup, old->id)) dedup.job = copy.id;
  }
  old->tie = BatchTie::kPending;
  old->key_scope = DedupScope::kWindow;
  Finish(old->id, Ending::kReplaced, {.successor = copy.id});
  Outcome outcome;
  outcome.items.push_back(item);
  return outcome;
}

}  // namespace holdfast
