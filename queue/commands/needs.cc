// Which cold rows a command wants before it can be applied.
//
// Each NeedFor mirrors its command: it may ask for more than the command will use, never for less.
// The argument throughout: every step of a command that takes from the front of a set costs one of
// the command's room, and takes at most one member from each set. So a set whose first room + 1
// members are hot still shows its first member afterwards.

#include "queue/commands/needs.h"

#include <algorithm>

#include "base/mutant.h"
#include "queue/commands/buried_keys.h"
#include "queue/commands/collect.h"
#include "queue/commands/commands.h"
#include "queue/commands/key_owners.h"
#include "queue/commands/letter_order.h"
#include "queue/commands/pending_jobs.h"
#include "queue/commands/reserve.h"
#include "queue/commands/restored_keys.h"
#include "queue/commands/retiming_pass.h"
#include "queue/commands/set_aside.h"
#include "queue/commands/turn_plan.h"
#include "queue/model/history.h"
#include "queue/model/retiming.h"

namespace holdfast {
namespace {

void NeedJob(JobId id, const MachineParts& machine, Needs* needs) {
  if (!machine.IsJobKnown(id)) needs->jobs.push_back(id);
}

void NeedLeases(const LeaseRefs& leases, const MachineParts& machine, Needs* needs) {
  for (const LeaseRef& lease : leases) machine.tables.jobs.Prefetch(lease.job);
  for (const LeaseRef& lease : leases) NeedJob(lease.job, machine, needs);
}

// At least as many records as the current command may trim from a history.
uint64_t TrimmedAtMost(const QueueRecord& history, LogTime now, const MachineParts& machine) {
  const QueueRecord& owner = machine.tables.queues.Find(OwnerNameOf(history))->record;
  const HistoryTotals totals = TotalsOfHistory(history);
  // Jobs whose ttl ends earlier in the same command may bring it over its limits.
  const bool may_grow = owner.deadline <= now && owner.options.on_expiry == ExpiryAction::kDelete;
  if (may_grow || totals.bytes > owner.options.keep_finished_max_bytes) return kExpireMax;
  // So may cancelled jobs whose leases end.
  const PagedSet& leases = machine.tables.queues.Find(owner.id)->reserved;
  if (owner.deadline <= now && leases.total() > 0 &&
      (leases.HeadUnknown() || leases.First()->key <= now.micros())) {
    return kExpireMax;
  }
  return totals.jobs - std::min(totals.jobs, owner.options.keep_finished_max_jobs);
}

// For CollectQueue(queue, room); returns at most as many jobs and entries as it will take.
size_t NeedDue(const QueueState& queue, LogTime now, size_t room, const MachineParts& machine,
               Needs* needs) {
  const Windows& windows = machine.windows;
  const size_t scans_before = needs->scans.size();
  uint64_t due = 0;
  size_t leases = 0;
  uint64_t wakes = 0;
  const uint64_t unreviewed = queue.record.groups->unreviewed;
  for (const SetKind kind : kTimedSets) {
    const PagedSet* set = queue.FindSet(kind);
    if (set == nullptr) continue;
    if (!set->WindowReachesBeyond(now.micros())) {
      windows.NeedFirst(queue.ref(kind), *set, room + 1, needs);
    }
    const size_t count = set->CountUpTo(now.micros(), room);
    (kind == SetKind::kGroupWakes ? wakes : due) += count;
    if (kind == SetKind::kReserved) leases = count;
  }
  due = std::min<uint64_t>(due, room);
  if (needs->scans.size() > scans_before) return 0;
  // A job whose lease ends may end by its ttl in the same visit.
  size_t taken = std::min<uint64_t>(room, due + leases + wakes + unreviewed);
  const uint64_t trimmed = IsHistory(queue.record) ? TrimmedAtMost(queue.record, now, machine) : 0;
  if (trimmed > 0 && queue.buried != nullptr) {
    taken = std::min<uint64_t>(room, taken + trimmed);
    windows.NeedFirst(queue.ref(SetKind::kBuried), *queue.buried, taken, needs);
  }
  for (const SetKind kind : kTimedSets) {
    const PagedSet* set = queue.FindSet(kind);
    if (set != nullptr) windows.NeedFirst(queue.ref(kind), *set, taken + 1, needs);
  }
  if (unreviewed > 0) {
    windows.NeedFirst(queue.ref(SetKind::kGroups), queue.groups->all, taken + 1, needs);
  }
  // Under a new retention, the end of a delay may also take the job out of the due ttls.
  if (IsRetiming(queue.record)) return 0;
  // One step may serve a job, its group's wake and its review.
  return std::min<uint64_t>(room, std::max({due, wakes, unreviewed}));
}

void NeedKey(const QueueState& queue, const JobSpec& spec, Joins joins, LogTime now,
             const MachineParts& machine, Needs* needs) {
  if (!spec.dedup_key.empty()) NeedKeyOwner(queue, spec, joins, now, machine, needs);
}

void NeedGroup(const QueueState& queue, std::string_view name, const MachineParts& machine,
               Needs* needs) {
  if (name.empty() || queue.groups == nullptr || queue.groups->all.complete()) return;
  const QueueId id = queue.record.id;
  if (queue.groups->Find(name) != nullptr || machine.tables.groups.IsAbsent(id, name)) return;
  needs->groups.push_back({id, std::string(name)});
}

void NeedFor(const UpdateGroupCommand& command, LogTime, const MachineParts& machine,
             Needs* needs) {
  const QueueState* queue = machine.tables.queues.Find(command.queue);
  if (queue != nullptr) NeedGroup(*queue, command.group, machine, needs);
}

// REQUIRES: the command has a batch.
bool IsOrBecomesStrict(const EnqueueCommand& command, const MachineParts& machine) {
  const BatchChange change = command.batch.value_or(BatchChange());
  const BatchNode* const batch =
      machine.tables.batches.Find(BatchTable::Name(command.queue, change.name));
  return change.strict || (batch != nullptr && batch->row.is_strict);
}

void NeedFor(const EnqueueCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  if (command.edits != JobId()) NeedJob(command.edits, machine, needs);
  for (const JobSpec& spec : command.jobs) {
    if (!spec.dedup_key.empty()) FindEndedKeyHolder(command.queue, spec, machine, needs);
  }
  const QueueState* queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr || (queue->dedup == nullptr && queue->groups == nullptr)) return;
  // For any batch, warnings.cc reads the job that a duplicate stands for.
  const Joins joins{command.batch.has_value() && (machine.globals.level() >= kLevelOfWarnings ||
                                                  IsOrBecomesStrict(command, machine))};
  for (const JobSpec& spec : command.jobs) {
    NeedKey(*queue, spec, joins, now, machine, needs);
    if (!spec.restore_key.empty()) NeedRestoredKeys(*queue, spec, now, machine, needs);
    NeedGroup(*queue, spec.group, machine, needs);
  }
}

void NeedFor(const SettlePendingCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  NeedLeases(command.leases, machine, needs);
  if (command.action != PendingAction::kRelease) return;
  for (const LeaseRef& named : command.leases) NeedRelease(named.job, now, machine, needs);
}

void NeedFor(const ReportCommand& command, LogTime, const MachineParts& machine, Needs* needs) {
  if (machine.tables.holders.IsClosed(command.holder)) return;
  for (const LeaseRef& lease : command.received) NeedJob(lease.job, machine, needs);
}

void NeedFor(const TickCommand& command, LogTime now, const MachineParts& machine, Needs* needs) {
  const QueueState* queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr || !command.job.has_value()) return;
  FindEndedKeyHolder(command.queue, *command.job, machine, needs);
  NeedKey(*queue, *command.job, Joins::kNoBatch, now, machine, needs);
  NeedGroup(*queue, command.job->group, machine, needs);
}

// For a job that may be enqueued in this shard.
void NeedKeyAndGroup(const AddressedJob& job, LogTime now, const MachineParts& machine,
                     Needs* needs, BatchId batch = {}) {
  if (job.spec.dedup_key.empty() && job.spec.group.empty()) return;
  FindEndedKeyHolder(job.queue, job.spec, machine, needs);
  const QueueState* queue = machine.tables.queues.Find(job.queue);
  if (queue == nullptr) return;
  NeedKey(*queue, job.spec, Joins{job.joins_batch || batch != BatchId()}, now, machine, needs);
  NeedGroup(*queue, job.spec.group, machine, needs);
}

void NeedFor(const CompleteCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  NeedJob(command.held.job, machine, needs);
  for (const AddressedJob& job : command.follow_ups) NeedKeyAndGroup(job, now, machine, needs);
  if (command.successor.has_value()) NeedKeyAndGroup(command.successor->job, now, machine, needs);
}

void NeedFor(const SettlePushCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  NeedJob(command.held.job, machine, needs);
  if (command.next.job != JobId()) NeedJob(command.next.job, machine, needs);
  for (const AddressedJob& job : command.follow_ups) NeedKeyAndGroup(job, now, machine, needs);
}

void NeedFor(const FinishBatchCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  for (const AddressedJob& job : command.follow_ups) NeedKeyAndGroup(job, now, machine, needs);
}

void NeedFor(const DeliverCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  for (const Arrival& arrival : command.arrivals) {
    NeedKeyAndGroup(arrival.job, now, machine, needs, arrival.batch);
    if (arrival.parent != JobId()) NeedJob(arrival.parent, machine, needs);
  }
}

void NeedFor(const CancelChildrenCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  for (const JobId parent : command.parents) NeedJob(parent, machine, needs);
  for (const auto& wait : command.waits) NeedJob(wait.parent, machine, needs);
  for (const AddressedJob& job : command.follow_ups) {
    if (job.role == JobRole::kPlain) NeedKeyAndGroup(job, now, machine, needs);
  }
}

void NeedFor(const SendCommand& command, LogTime now, const MachineParts& machine, Needs* needs) {
  if (command.job != JobId()) return NeedJob(command.job, machine, needs);
  const QueueState* const queue = machine.tables.queues.Find(command.queue);
  if (queue != nullptr) FindJobOfKey(*queue, command.key, now, machine, needs);
  if (!needs->empty()) return;
  for (const AddressedJob& job : command.follow_ups) NeedKeyAndGroup(job, now, machine, needs);
}

void NeedFor(const MoveCommand& command, LogTime, const MachineParts& machine, Needs* needs) {
  for (const MoveCommand::Move& move : command.moves) NeedJob(move.job, machine, needs);
  if (command.as_letters) NeedLetterOrder(command, machine, needs);
}

void NeedFor(const AcknowledgeCommand& command, LogTime, const MachineParts& machine,
             Needs* needs) {
  for (const auto& receipt : command.receipts) NeedJob(receipt.entry.job, machine, needs);
}

// True if the reserve may read further into a cold set, because it sets jobs aside or buries
// deferred letters.
bool MayPassJobs(const ReserveCommand& command, const QueueState& queue,
                 const MachineParts& machine) {
  const PagedSet& ready = queue.ready;
  if (command.knows_waits && queue.record.options.dead_letter_queue.empty()) return false;
  if (ready.Has(command.max + ReserveRoom(command.max))) return false;
  uint32_t left = command.max;
  for (auto it = ready.tree().begin(); it != ready.tree().end() && left > 0; ++it, --left) {
    const Job& job = machine.tables.jobs.FindAt(*it)->job;
    if (job.flow.needs_waits != 0 && !command.knows_waits) return true;
    if (IsDeferredLetter(job, queue, machine.globals)) return true;
  }
  return false;
}

void NeedFor(const ReserveCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  if (command.max == 0 || command.max > kItemsPerCommandMax) return;
  if (CheckHolder(command.holder, machine) != OutcomeCode::kOk) return;
  size_t room = ReserveRoom(command.max);
  const NamedQueues named = QueuesOf(command, machine);
  if (const QueueState* const queue = FindQueueWithSetAside(command, named, now)) {
    return NeedSetAside(*queue, command.max, machine, needs);
  }
  for (const QueueState* queue : named) {
    if (queue->groups != nullptr) {
      PlanTurns(*queue, TurnRoomOf(command, *queue, now), now, machine, needs);
      continue;
    }
    const bool due = queue->record.deadline <= now;
    if (due && room > 0 && queue->live_jobs() > 0) {
      room -= std::min(room, NeedDue(*queue, now, room, machine, needs));
    }
    if (queue->paused(now) || (!due && !IsUnderReservedCap(*queue))) continue;
    const bool may_pass = queue->record.ttl_count > 0 || IsRetiming(queue->record) ||
                          MayPassJobs(command, *queue, machine);
    const uint64_t passed = may_pass ? ReserveRoom(command.max) : 0;
    machine.windows.NeedFirst(queue->ref(SetKind::kReady), queue->ready, command.max + passed,
                              needs);
  }
}

void NeedDisplacedKey(JobId id, LogTime now, const MachineParts& machine, Needs* needs) {
  const JobNode* const node = machine.tables.jobs.Find(id);
  const std::string key = node == nullptr ? "" : DisplacedKeyOf(node->job, machine);
  if (key.empty()) return;
  const std::string& queue = machine.tables.queues.FindOwner(node->job)->record.name;
  NeedKeyAndGroup({.queue = queue, .spec = SpecOfDisplacedKey(key)}, now, machine, needs);
}

void NeedFor(const KickCommand& command, LogTime now, const MachineParts& machine, Needs* needs) {
  const QueueState* queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr) return;
  const std::vector<JobNode*> kicked = NeedKicked(command, *queue, now, machine, needs);
  if (queue->dedup == nullptr || !needs->empty()) return;
  for (const JobNode* const node : kicked) NeedDisplacedKey(node->job.id, now, machine, needs);
}

void NeedFor(const KickJobsCommand& command, LogTime now, const MachineParts& machine,
             Needs* needs) {
  for (const JobId id : command.jobs) {
    NeedJob(id, machine, needs);
    NeedDisplacedKey(id, now, machine, needs);
    // Time may bury the job before the kick looks at it, so its state does not matter here.
    const JobNode* const node = command.skips_doubles ? machine.tables.jobs.Find(id) : nullptr;
    if (node == nullptr || IsHidden(node->job)) continue;
    if (const QueueState* const queue = machine.tables.queues.FindOwner(node->job)) {
      FindRival(*queue, node->job, now, machine, needs);
    }
  }
}

void NeedFor(const PurgeQueueCommand& command, LogTime, const MachineParts& machine, Needs* needs) {
  const QueueState* const queue = machine.tables.queues.Find(command.queue);
  if (queue == nullptr || !CancelsReservedJobs(command, *queue)) return;
  const uint64_t leases = queue->reserved.total();
  if (leases <= kPurgedLeasesMax) {
    machine.windows.NeedFirst(queue->ref(SetKind::kReserved), queue->reserved, leases, needs);
  }
}

// What time ends may be taken from the sets of holders and purges too, and a job that a closed
// holder holds may be in a purged set. So each kind is asked for with the whole room.
void NeedFor(const ExpireCommand& command, LogTime now, const MachineParts& machine, Needs* needs) {
  if (const QueueState* const queue = FindQueueWithTimeouts(command, now, machine)) {
    return NeedTimeouts(*queue, command.max, now, machine, needs);
  }
  const Tables& tables = machine.tables;
  const size_t room = ExpireRoom(command.max);
  size_t left = room;
  for (const QueueId id : tables.queues.deadlines().Due(now, room, command.order)) {
    if (left == 0) break;
    const size_t taken = NeedDue(*tables.queues.Find(id), now, left, machine, needs);
    left -= std::min(left, std::max<size_t>(taken, 1));
  }
  left = room;
  for (const Holder& holder : tables.holders.ToCollect(room)) {
    if (left == 0) break;
    const PagedSet* held = tables.holders.FindSet(holder);
    const SetRef ref{SetKind::kHeld, QueueId(), 0, holder};
    machine.windows.NeedFirst(ref, *held, std::min<uint64_t>(held->total(), room), needs);
    left -= std::min<uint64_t>(left, std::max<uint64_t>(held->total(), 1));
  }
  left = room;
  for (const BatchId id : tables.batches.cancelling()) {
    if (left == 0) break;
    const PagedSet& members = tables.batches.Find(id)->members;
    const SetRef ref = {.kind = SetKind::kBatch, .batch = id};
    machine.windows.NeedFirst(ref, members, std::min<uint64_t>(members.total(), room), needs);
    left -= std::min<uint64_t>(left, members.total());
  }
  left = room;
  size_t visited = 0;
  tables.purged.Visit([&](const SetRef& ref, const PagedSet& set) {
    if (left == 0 || visited++ == room) return false;
    machine.windows.NeedFirst(ref, set, std::min<uint64_t>(set.total(), room), needs);
    if (ref.kind != SetKind::kReserved) left -= std::min<uint64_t>(left, set.total());
    return true;
  });
  NeedRetiming(room, machine, needs);
}

}  // namespace

Needs NeedsOf(const Command& command, LogTime now, const MachineParts& machine) {
  Needs needs;
  if (machine.answered.HasAnswer(command.request, now, machine.globals.settings())) return needs;
  const auto need = [&](const auto& body) {
    if constexpr (requires { NeedFor(body, now, machine, &needs); }) {
      NeedFor(body, now, machine, &needs);
    } else if constexpr (requires { body.leases; }) {
      NeedLeases(body.leases, machine, &needs);
    } else if constexpr (requires { body.jobs; }) {
      for (const JobId id : body.jobs) NeedJob(id, machine, &needs);
    } else if constexpr (requires { body.job; }) {
      NeedJob(body.job, machine, &needs);
    }
  };
  std::visit(need, command.body);
  return needs;
}

}  // namespace holdfast
