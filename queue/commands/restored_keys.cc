#include "queue/commands/restored_keys.h"

#include <algorithm>

#include "queue/commands/key_owners.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {
namespace {

// A restore gives this window to a job whose own has ended.
constexpr LogDuration kEndedWindow = LogDuration::Micros(1);

}  // namespace

JobSpec SpecOfRestoreKey(JobSpec spec) {
  spec.dedup_key = spec.restore_key;
  spec.dedup_scope = DedupScope::kWindow;
  spec.on_repeat = OnRepeat::kKeep;
  return spec;
}

void NeedRestoredKeys(const QueueState& queue, const JobSpec& spec, LogTime now,
                      const MachineParts& machine, Needs* needs) {
  NeedKeyOwner(queue, SpecOfRestoreKey(spec), Joins::kBatch, now, machine, needs);
  if (spec.dedup_key.empty()) return;
  // A replace by name reads the key's job and all its aliases.
  JobSpec widest = spec;
  widest.dedup_scope = DedupScope::kNaming;
  widest.on_repeat = OnRepeat::kReplace;
  NeedKeyOwner(queue, widest, Joins::kBatch, now, machine, needs);
}

JobSpec ClaimRestoredKey(QueueState* queue, JobSpec spec, MachineParts* machine) {
  spec.on_repeat = OnRepeat::kKeep;
  if (spec.dedup_key.empty()) return spec;
  const KeyOwner owner = FindKeyOwner(queue, spec, Joins::kBatch, machine);
  if (owner.id == JobId()) return spec;
  const DedupTable::Item* const item =
      queue->dedup == nullptr ? nullptr : queue->dedup->Find(spec.dedup_key);
  const DedupTable::Entry entry = item == nullptr ? DedupTable::Entry() : item->second;
  const bool is_held = entry.expires == LogTime::Never();
  const LogTime now = machine->now();
  const LogTime window_end = std::max(now, is_held ? entry.window_end : entry.expires);
  if (is_held && owner.node != nullptr && IsNamedByKey(owner.node->job)) {
    YieldKey(queue, spec, owner.node, machine);
  } else if (item != nullptr && !is_held &&
             (owner.node == nullptr || window_end <= now + kEndedWindow)) {
    machine->dedups.Remove(queue, DedupTable::PlaceOf(entry));
  } else {
    spec.dedup_key = {};
  }
  spec.dedup_window = std::clamp(window_end - now, spec.dedup_window, kDedupWindowMax);
  return spec;
}

void TakeRestoreKey(QueueState* queue, const JobSpec& spec, JobId job, MachineParts* machine) {
  if (queue->dedup != nullptr && queue->dedup->Find(spec.restore_key) != nullptr) return;
  // Entries are ordered by their end and their job, so the job's two must not end together.
  const LogTime end = machine->now() + kDedupWindowMax + LogDuration::Micros(1);
  machine->dedups.Add(queue, spec.restore_key, job, end);
}

}  // namespace holdfast
