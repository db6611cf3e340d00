#include "queue/tables.h"

namespace holdfast {

PagedSet* Tables::FindSet(const SetRef& ref) {
  if (ref.kind == SetKind::kHeld) return holders.FindSet(ref.holder);
  if (QueueState* queue = queues.Find(ref.queue)) {
    if (ref.kind == SetKind::kTtl || ref.kind == SetKind::kDedup) return queue->FindSet(ref.kind);
    if (queue->record.epochs[static_cast<int>(ref.kind)] == ref.epoch) {
      return queue->FindSet(ref.kind);
    }
  }
  return purged.Find(ref);
}

DedupTable* Tables::FindDedups(QueueId id) {
  if (QueueState* queue = queues.Find(id)) return queue->dedup.get();
  return purged.FindDedups(id);
}

void Tables::PrefetchFirst(const PagedSet& set, size_t count) const {
  for (auto it = set.tree().begin(); it != set.tree().end() && count > 0; ++it, --count) {
    jobs.Prefetch(JobId(it->id));
  }
}

}  // namespace holdfast
