#include "queue/commands/key_owners.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/buried_keys.h"
#include "queue/commands/commands.h"
#include "queue/model/naming_keys.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

using KeyEntry = DedupTable::Entry;
using AliasedJobs = absl::InlinedVector<JobId, kAliasesMax>;
// Returns the job if it is still in its queue, and nullptr otherwise.
using VisitKeyJob = std::function<JobNode*(JobId)>;

bool IsNamingEntry(const KeyEntry& entry) { return entry.window_end != LogTime(); }
bool IsUniqueEntry(const KeyEntry& entry) {
  return entry.expires == LogTime::Never() && !IsNamingEntry(entry);
}

bool StopsDuplicates(const KeyEntry& entry, const QueueRecord& queue, LogTime now) {
  const bool has_window = IsNamingEntry(entry) && !MutantIs(Mutant::kNameStopsDuplicates);
  const LogTime end = has_window ? entry.window_end : entry.expires;
  return end > now && !IsForgottenKey(queue, entry.job, end);
}

bool RepeatReadsJob(const JobSpec& spec, const KeyEntry& entry, Joins joins) {
  return IsUniqueEntry(entry) || spec.on_repeat == OnRepeat::kReplace || spec.keep_seconds != 0 ||
         joins == Joins::kBatch;
}

// Such a job may have been purged or have expired, which can free its key.
bool MustCheckNamedJob(const KeyEntry& entry, const MachineParts& machine) {
  return IsNamingEntry(entry) && machine.globals.level() >= kLevelOfLiveKeys;
}

// True if the job sets no time for its key, and its queue does not ask for a short one.
bool MayOutlastWindow(const JobSpec& spec, const QueueRecord& queue) {
  return spec.dedup_scope == DedupScope::kNaming && spec.on_repeat == OnRepeat::kKeep &&
         !spec.buried && spec.dedup_window == LogDuration() &&
         queue.options.dedup_window >= kDefaultDedupWindow;
}

// True if the job of an entry whose window has ended will do the work of the new one.
bool WaitsWithSameWork(const KeyEntry& entry, const Job& job, const JobSpec& spec,
                       const QueueRecord& queue, LogTime now) {
  const bool is_in_time =
      job.state == JobState::kReady ||
      (job.state == JobState::kDelayed && job.due <= now + spec.delay + kSameDueSlack);
  // A job with a ttl might expire unrun, long before the new one would.
  return entry.note.outlasts_window != 0 && job.reserves == 0 && is_in_time &&
         ExpiryOf(job, queue) == LogTime::Never() && job.id >= queue.keys_from &&
         MayOutlastWindow(spec, queue) &&
         entry.note.content == KeyNote::ContentBitsOf(ContentOf(spec));
}

bool ReplacesByName(const JobSpec& spec) {
  return spec.dedup_scope == DedupScope::kNaming && spec.on_repeat == OnRepeat::kReplace;
}

bool CanBeReplaced(const JobNode* node) {
  if (node == nullptr || IsInWorkflow(node->job)) return false;
  if (node->job.state == JobState::kReserved) return MutantIs(Mutant::kReplaceTakesReserved);
  return node->job.state != JobState::kBuried;
}

// Oldest first.
AliasedJobs JobsWithAlias(const QueueState& queue, std::string_view key,
                          const MachineParts& machine) {
  AliasedJobs jobs;
  for (size_t number = 0; number < kAliasesMax; ++number) {
    const DedupTable::Item* const item = queue.dedup->Find(AliasOfKey(key, number));
    if (item == nullptr) continue;
    const JobNode* const node = machine.tables.jobs.Find(item->second.job);
    if (node != nullptr && IsNamedByKey(node->job)) jobs.push_back(node->job.id);
  }
  std::ranges::sort(jobs);
  return jobs;
}

// Returns the newest that is left, if any.
JobNode* VisitAliases(const QueueState& queue, std::string_view key, const MachineParts& machine,
                      const VisitKeyJob& visit) {
  JobNode* newest = nullptr;
  for (const JobId id : JobsWithAlias(queue, key, machine)) {
    if (JobNode* const node = visit(id)) newest = node;
  }
  return newest;
}

// The owner by the key's own entry.
KeyOwner OwnerOfEntry(const QueueState& queue, const JobSpec& spec, Joins joins,
                      const MachineParts& machine, const VisitKeyJob& visit) {
  const LogTime now = machine.now();
  const DedupTable::Item* item = queue.dedup->Find(spec.dedup_key);
  if (item != nullptr && MustCheckNamedJob(item->second, machine)) {
    visit(item->second.job);
    item = queue.dedup->Find(spec.dedup_key);
  }
  if (item == nullptr) return {};
  const KeyEntry entry = item->second;  // a visit may remove it
  if (!StopsDuplicates(entry, queue.record, now)) {
    JobNode* const earlier = IsNamingEntry(entry) ? visit(entry.job) : nullptr;
    if (earlier != nullptr && WaitsWithSameWork(entry, earlier->job, spec, queue.record, now)) {
      return {.id = entry.job, .node = earlier};
    }
    return {.yields = earlier};
  }
  if (!RepeatReadsJob(spec, entry, joins)) return {.id = entry.job, .note = entry.note};
  JobNode* const node = visit(entry.job);
  // Only a defect lets a unique key outlast its job.
  const bool may_outlast =
      MutantIs(Mutant::kKeyKeptAfterDelete) || MutantIs(Mutant::kKeyKeptAfterPurge);
  if (IsUniqueEntry(entry) && (node == nullptr ? !may_outlast : !HoldsKey(node->job))) return {};
  if (node != nullptr && (HoldsKeyInReserve(node->job) || AwaitsCleanupWithKey(node->job) ||
                          IsBuriedWithKey(node->job))) {
    return {.yields = node};
  }
  return {.id = entry.job,
          .node = node,
          .is_replaced = spec.on_repeat == OnRepeat::kReplace && CanBeReplaced(node),
          .note = entry.note};
}

KeyOwner ChooseKeyOwner(const QueueState& queue, const JobSpec& spec, Joins joins,
                        const MachineParts& machine, const VisitKeyJob& visit) {
  const KeyOwner owner = OwnerOfEntry(queue, spec, joins, machine, visit);
  if (owner.is_replaced || !ReplacesByName(spec)) return owner;
  JobNode* const last = owner.node != nullptr ? owner.node : owner.yields;
  JobNode* const newest =
      last != nullptr ? last : VisitAliases(queue, spec.dedup_key, machine, visit);
  if (CanBeReplaced(newest) && !MutantIs(Mutant::kNameEndsWithWindow)) {
    return {.id = newest->job.id, .node = newest, .is_replaced = true};
  }
  // A window of its own asks for at most one job in that time. A child needs its key.
  if (spec.dedup_window != LogDuration() || (last != nullptr && IsChild(last->job)) ||
      MutantIs(Mutant::kReplaceDropsNewest)) {
    return owner;
  }
  return {.yields = last != nullptr && HoldsKey(last->job) ? last : nullptr};
}

// The entry if it is in memory. Otherwise asks for it, unless it is known not to exist.
const KeyEntry* NeedKeyEntry(const QueueState& queue, std::string_view key,
                             const MachineParts& machine, Needs* needs) {
  if (const DedupTable::Item* const item = queue.dedup->Find(key)) return &item->second;
  if (!queue.dedup->order().complete() && !machine.dedups.IsAbsent(queue.record.id, key)) {
    needs->dedups.push_back({queue.record.id, std::string(key)});
  }
  return nullptr;
}

// The job of the entry under this key or alias, if it is in its queue.
JobNode* FindJobOfEntry(const QueueState& queue, std::string_view name, LogTime now,
                        const MachineParts& machine, Needs* needs) {
  const KeyEntry* const entry = NeedKeyEntry(queue, name, machine, needs);
  if (entry == nullptr || entry->expires <= now ||
      IsForgottenKey(queue.record, entry->job, entry->expires)) {
    return nullptr;
  }
  if (!machine.IsJobKnown(entry->job)) needs->jobs.push_back(entry->job);
  JobNode* const node = machine.tables.jobs.Find(entry->job);
  const bool is_there = node != nullptr && !IsHidden(node->job) && !HoldsKeyInReserve(node->job) &&
                        machine.tables.queues.FindOwner(node->job) != nullptr;
  return is_there ? node : nullptr;
}

void FreeKeyInPlace(QueueState* queue, JobNode* node, MachineParts* machine) {
  machine->lifecycle.ChangeInPlace(queue, node,
                                   [&] { machine->lifecycle.FreeKey(queue, &node->job); });
}

JobNode* LoadedEndedKeyHolder(std::string_view queue, const JobSpec& spec,
                              const MachineParts& machine) {
  Needs missing;
  JobNode* const node = FindEndedKeyHolder(queue, spec, machine, &missing);
  CHECK(missing.empty());
  return node;
}

KeyOwner FindOwnerInQueue(QueueState* queue, const JobSpec& spec, Joins joins,
                          MachineParts* machine) {
  if (queue->dedup == nullptr) return {};
  if (!ReplacesByName(spec) && queue->dedup->Find(spec.dedup_key) == nullptr) return {};
  const auto visit = [machine](JobId id) -> JobNode* {
    JobNode* const node = machine->tables.jobs.Find(id);
    if (node == nullptr || IsHidden(node->job)) return nullptr;
    if (machine->tables.queues.FindOwner(node->job) != nullptr)
      return machine->lifecycle.BringUpToDate(node);
    machine->lifecycle.DeletePurged(node);
    return nullptr;
  };
  const KeyOwner owner = ChooseKeyOwner(*queue, spec, joins, *machine, visit);
  // Jobs that have ended must not use up the aliases.
  if (owner.yields != nullptr && IsNamedByKey(owner.yields->job)) {
    VisitAliases(*queue, spec.dedup_key, *machine, visit);
  }
  const DedupTable::Item* const item = queue->dedup->Find(spec.dedup_key);
  if (item != nullptr && !IsNamingEntry(item->second) &&
      !StopsDuplicates(item->second, queue->record, machine->now())) {
    machine->dedups.Remove(queue, DedupTable::PlaceOf(item->second));
  }
  return owner;
}

}  // namespace

JobNode* FindEndedKeyHolder(std::string_view queue, const JobSpec& spec,
                            const MachineParts& machine, Needs* needs) {
  if (spec.dedup_scope != DedupScope::kDone || spec.dedup_key.empty()) return nullptr;
  if (machine.outbox.ending_lanes().empty() && machine.outbox.stopping_lanes().empty()) {
    return nullptr;
  }
  JobNode* holder = nullptr;
  for (const std::string_view target : {kEndingTarget, kStoppingTarget}) {
    const QueueState* const lane =
        machine.tables.queues.table().FindLane(LaneName({.target = target, .source = queue}));
    if (lane == nullptr || lane->record.dedup_count == 0) continue;
    const KeyEntry* const entry = NeedKeyEntry(*lane, spec.dedup_key, machine, needs);
    if (entry == nullptr) continue;
    if (!machine.IsJobKnown(entry->job)) needs->jobs.push_back(entry->job);
    holder = machine.tables.jobs.Find(entry->job);
  }
  return holder;
}

bool OvertakesCleanup(std::string_view queue, const JobSpec& spec, const MachineParts& machine) {
  if (spec.dedup_scope != DedupScope::kDone) return false;
  const JobNode* node = LoadedEndedKeyHolder(queue, spec, machine);
  if (node != nullptr) return AwaitsCleanupWithKey(node->job);
  const QueueState* const state = machine.tables.queues.Find(queue);
  if (state == nullptr || state->dedup == nullptr) return false;
  const DedupTable::Item* const item = state->dedup->Find(spec.dedup_key);
  if (item == nullptr || !IsUniqueEntry(item->second)) return false;
  node = machine.tables.jobs.Find(item->second.job);
  return node != nullptr && AwaitsCleanupWithKey(node->job);
}

void NeedKeyOwner(const QueueState& queue, const JobSpec& spec, Joins joins, LogTime now,
                  const MachineParts& machine, Needs* needs) {
  if (queue.dedup == nullptr) return;
  if (MutantIs(Mutant::kColdKeyUnseen) && spec.dedup_scope != DedupScope::kWindow &&
      queue.dedup->Find(spec.dedup_key) == nullptr) {
    return;
  }
  const auto need_job = [&](const KeyEntry* of) {
    if (of != nullptr && !machine.IsJobKnown(of->job)) needs->jobs.push_back(of->job);
  };
  const KeyEntry* const entry = NeedKeyEntry(queue, spec.dedup_key, machine, needs);
  const bool yields =
      entry != nullptr && IsNamingEntry(*entry) && !StopsDuplicates(*entry, queue.record, now);
  if (yields || (entry != nullptr &&
                 (RepeatReadsJob(spec, *entry, joins) || MustCheckNamedJob(*entry, machine)))) {
    need_job(entry);
  }
  if (!yields && !ReplacesByName(spec)) return;
  for (size_t number = 0; number < kAliasesMax; ++number) {
    need_job(NeedKeyEntry(queue, AliasOfKey(spec.dedup_key, number), machine, needs));
  }
}

KeyOwner FindKeyOwner(QueueState* queue, const JobSpec& spec, Joins joins, MachineParts* machine) {
  // This comes first, because it may end the holder.
  const KeyOwner owner = FindOwnerInQueue(queue, spec, joins, machine);
  if (owner.id != JobId()) return owner;
  const JobNode* const ended = LoadedEndedKeyHolder(queue->record.name, spec, *machine);
  return ended != nullptr && IsChild(ended->job) ? KeyOwner{.id = ended->job.id} : owner;
}

JobNode* FindJobOfKey(const QueueState& queue, std::string_view key, LogTime now,
                      const MachineParts& machine, Needs* needs) {
  if (queue.dedup == nullptr) return nullptr;
  const auto job_of = [&](std::string_view name) {
    return FindJobOfEntry(queue, name, now, machine, needs);
  };
  JobNode* newest = job_of(key);
  if (newest != nullptr || !needs->empty()) return newest;
  for (size_t number = 0; number < kAliasesMax; ++number) {
    JobNode* const node = job_of(AliasOfKey(key, number));
    if (node != nullptr && (newest == nullptr || node->job.id > newest->job.id)) newest = node;
  }
  return needs->empty() ? newest : nullptr;
}

JobNode* FindActiveJobOfKey(const QueueState& queue, std::string_view key, JobId except,
                            LogTime now, const MachineParts& machine, Needs* needs) {
  JobNode* newest = nullptr;
  for (size_t number = 0; number <= kAliasesMax; ++number) {
    const std::string name = number == 0 ? std::string(key) : AliasOfKey(key, number - 1);
    JobNode* const node = FindJobOfEntry(queue, name, now, machine, needs);
    const bool is_active = node != nullptr && node->job.id != except &&
                           node->job.state != JobState::kBuried && !node->job.is_cancelled;
    if (is_active && (newest == nullptr || node->job.id > newest->job.id)) newest = node;
  }
  return newest;
}

KeyForecast ForecastKey(const QueueState& queue, const JobSpec& spec, const MachineParts& machine) {
  if (spec.dedup_key.empty() || queue.dedup == nullptr) return {};
  const auto visit = [&](JobId id) -> JobNode* {
    JobNode* const node = machine.tables.jobs.Find(id);
    if (node == nullptr || IsHidden(node->job) ||
        machine.tables.queues.FindOwner(node->job) == nullptr) {
      return nullptr;
    }
    const bool waits = node->job.state == JobState::kReady || node->job.state == JobState::kDelayed;
    return waits && ExpiryOf(node->job, queue.record) <= machine.now() ? nullptr : node;
  };
  const KeyOwner owner = ChooseKeyOwner(queue, spec, Joins::kNoBatch, machine, visit);
  return {.owner = owner.id,
          .job = owner.node == nullptr ? nullptr : &owner.node->job,
          .replaces = owner.is_replaced,
          .yields = owner.yields == nullptr ? nullptr : &owner.yields->job};
}

ItemOutcome RepeatOf(QueueState* queue, const JobSpec& spec, const KeyOwner& owner,
                     MachineParts* machine) {
  ItemOutcome item;
  item.job = owner.id;
  item.deduplicated = true;
  if (owner.node == nullptr) return item;
  item.state_known = true;
  item.state = owner.node->job.state;
  if (spec.keep_seconds > owner.node->job.keep_seconds && !MutantIs(Mutant::kRepeatKeepsNoRecord)) {
    machine->lifecycle.ChangeInPlace(queue, owner.node,
                                     [&] { owner.node->job.keep_seconds = spec.keep_seconds; });
  }
  return item;
}

void YieldKey(QueueState* queue, const JobSpec& spec, JobNode* node, MachineParts* machine) {
  if (IsBuriedWithKey(node->job) &&
      (!KeepsKeyForCleanup(node->job) || StaysBuried(node->job, queue->record.options))) {
    return ParkKey(queue, node, machine);
  }
  if (IsNamedByKey(node->job) && !MutantIs(Mutant::kEarlierJobLosesName)) {
    const AliasedJobs earlier = JobsWithAlias(*queue, spec.dedup_key, *machine);
    if (earlier.size() == kAliasesMax)
      FreeKeyInPlace(queue, machine->tables.jobs.Find(earlier.front()), machine);
    for (size_t number = 0; number < kAliasesMax; ++number) {
      const std::string alias = AliasOfKey(spec.dedup_key, number);
      if (queue->dedup->Find(alias) != nullptr) continue;
      // The job counts as changed, so that no row of it is loaded with its former entry.
      return machine->lifecycle.ChangeInPlace(queue, node, [&] {
        machine->dedups.Remove(queue, KeyPlaceOf(node->job.id));
        machine->dedups.Add(queue, alias, node->job.id, LogTime::Never());
      });
    }
  }
  FreeKeyInPlace(queue, node, machine);
}

void TakeDedupKey(QueueState* queue, const JobSpec& spec, const Job& job, MachineParts* machine) {
  if (JobNode* const ended = LoadedEndedKeyHolder(queue->record.name, spec, *machine)) {
    FreeKeyInPlace(machine->tables.queues.FindOwner(ended->job), ended, machine);
  }
  // The window of an earlier job ends here.
  if (const auto* old = queue->dedup == nullptr ? nullptr : queue->dedup->Find(spec.dedup_key)) {
    machine->dedups.Remove(queue, DedupTable::PlaceOf(old->second));
  }
  const bool own = spec.dedup_window != LogDuration() && !spec.or_queue_window;
  const LogDuration least = own ? LogDuration() : queue->record.options.dedup_window;
  const LogTime end = machine->now() + std::max(spec.dedup_window, least);
  if (spec.dedup_scope == DedupScope::kWindow) {
    machine->dedups.Add(queue, spec.dedup_key, job.id, end);
  } else if (IsNamedByKey(job)) {
    KeyNote note;
    if (machine->globals.level() >= kLevelOfLiveKeys) {
      note = {.content = KeyNote::ContentBitsOf(ContentOf(spec)),
              .outlasts_window = MayOutlastWindow(spec, queue->record)};
    }
    machine->dedups.Add(queue, spec.dedup_key, job.id, LogTime::Never(), end, note);
  } else if (HoldsKey(job)) {
    machine->dedups.Add(queue, spec.dedup_key, job.id, LogTime::Never());
  }
}

void PassKeyToFollowUp(QueueState* queue, const Job& done, uint64_t content, const JobSpec& next,
                       MachineParts* machine) {
  if (next.dedup_scope == DedupScope::kWindow || MutantIs(Mutant::kFollowUpLosesOwnKey)) return;
  const DedupTable::Item* const item = queue->dedup->Find(next.dedup_key);
  if (item == nullptr || item->second.job != done.id) return;
  const bool is_copy = next.payload_digest == done.payload_digest ||
                       KeyNote::ContentBitsOf(ContentOf(next)) == content;
  if (is_copy && next.delay == LogDuration()) return;
  machine->dedups.Remove(queue, DedupTable::PlaceOf(item->second));
}

}  // namespace holdfast
