#include "queue/tables/tables.h"

namespace holdfast {

PagedSet* Tables::FindSet(const SetRef& ref) {
  if (ref.kind == SetKind::kHeld) return holders.FindSet(ref.holder);
  if (ref.kind == SetKind::kBatch) {
    BatchNode* batch = batches.Find(ref.batch);
    return batch == nullptr ? nullptr : &batch->members;
  }
  if (HasJobsOfGroup(ref.kind)) {
    GroupNode* group = FindGroupOf(ref);
    if (group == nullptr) return nullptr;
    if (ref.kind == SetKind::kGroupBuried) return &group->buried;
    return ref.kind == SetKind::kGroupReady ? &group->ready : nullptr;
  }
  if (QueueState* queue = queues.Find(ref.queue)) {
    if (!HasEpoch(ref.kind) || queue->ref(ref.kind).epoch == ref.epoch) {
      return queue->FindSet(ref.kind);
    }
  }
  return purged.Find(ref);
}

GroupNode* Tables::FindGroupOf(const SetRef& ref) const {
  const QueueState* queue = queues.Find(ref.queue);
  const bool is_live = queue != nullptr && queue->ref(ref.kind).epoch == ref.epoch;
  return is_live ? groups.Find(ref.group) : nullptr;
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
