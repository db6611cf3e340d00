#include "queue/commands/buried_keys.h"

#include <string>

#include "base/mutant.h"
#include "queue/commands/key_owners.h"
#include "queue/model/naming_keys.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/tables/dedup_table.h"

namespace holdfast {

void ParkKey(QueueState* queue, JobNode* node, MachineParts* machine) {
  const JobId id = node->job.id;
  const std::string key = queue->dedup->At(KeyPlaceOf(id)).first;
  // The job counts as changed, so that no row of it is loaded with its former entry.
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    machine->dedups.Remove(queue, KeyPlaceOf(id));
    machine->dedups.Add(queue, ParkedKey(id, SpecOfDisplacedKey(key)), id, LogTime::Never());
  });
}

std::string DisplacedKeyOf(const Job& job, const MachineParts& machine) {
  if (job.key_scope != DedupScope::kDone || IsPending(job) || IsHidden(job)) return {};
  const QueueState* const queue = machine.tables.queues.FindOwner(job);
  if (queue == nullptr) return {};
  const std::string& held = queue->dedup->At(KeyPlaceOf(job.id)).first;
  return held.starts_with(kParkedKeyMark) ? std::string(SpecOfParkedKey(held).dedup_key) : "";
}

std::string KeyOfBuried(const QueueState& queue, const Job& job) {
  if (!HoldsKey(job) || IsChild(job)) return {};
  const std::string& held = queue.dedup->At(KeyPlaceOf(job.id)).first;
  if (held.starts_with(kParkedKeyMark)) return std::string(SpecOfParkedKey(held).dedup_key);
  return held.starts_with(kAliasMark) ? held.substr(kAliasPrefixBytes) : held;
}

const JobNode* FindRival(const QueueState& queue, const Job& job, LogTime now,
                         const MachineParts& machine, Needs* needs) {
  const std::string key = KeyOfBuried(queue, job);
  return key.empty() ? nullptr : FindActiveJobOfKey(queue, key, job.id, now, machine, needs);
}

void RegainKey(JobId id, MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(id);
  const std::string key = node == nullptr ? "" : DisplacedKeyOf(node->job, *machine);
  if (key.empty() || MutantIs(Mutant::kKickLeavesKeyParked)) return;
  QueueState* const queue = machine->tables.queues.FindOwner(node->job);
  const JobSpec spec = SpecOfDisplacedKey(key);
  // This frees a key that has ended.
  JobNode* const holder = FindKeyOwner(queue, spec, Joins::kNoBatch, machine).yields;
  if (holder != nullptr && IsBuriedWithKey(holder->job) && !KeepsKeyForCleanup(holder->job) &&
      machine->globals.level() >= kLevelOfLiveKeys) {
    ParkKey(queue, holder, machine);
  }
  if (queue->dedup->Find(key) != nullptr) return;
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    machine->dedups.Remove(queue, KeyPlaceOf(id));
    TakeDedupKey(queue, spec, node->job, machine);
  });
}

}  // namespace holdfast
