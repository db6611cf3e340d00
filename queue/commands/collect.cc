// The order in which things are collected follows from the state alone: queues by (deadline, id),
// sets by kind and then place, closed holders, cancelled batches and purged sets by their names.

#include "queue/commands/collect.h"

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/pending_jobs.h"
#include "queue/commands/retiming_pass.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/history.h"
#include "queue/model/retiming.h"

namespace holdfast {
namespace {

// A job of a timed set is due.
void EndDueJob(QueueState* queue, SetKind kind, JobNode* node, MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  if (kind == SetKind::kReserved) {
    lifecycle.EndLease(queue, node);
  } else if (kind == SetKind::kDelayed) {
    lifecycle.Unlink(queue, node);
    lifecycle.MakeReady(queue, node);
  } else if (machine->tables.queues.FindOwner(node->job) == nullptr) {
    lifecycle.DeletePurged(node);
  } else if (IsRetiming(queue->record) && ExpiryOf(node->job, queue->record) > machine->now()) {
    ApplyRetention(queue, node, machine);
  } else {
    lifecycle.ExpireJob(queue, node);
  }
}

size_t CollectJobsDue(QueueState* queue, SetKind kind, size_t room, MachineParts* machine) {
  PagedSet* set = queue->FindSet(kind);
  if (set == nullptr) return 0;
  machine->tables.PrefetchFirst(*set, set->CountUpTo(machine->now().micros(), room));
  size_t done = 0;
  for (; done < room; ++done) {
    const SetKey* first = set->First();
    if (first == nullptr) CHECK(!set->HeadUnknown());
    const uint64_t early = MutantIs(Mutant::kExpiryBeforeTime) ? 200'000 : 0;
    if (first == nullptr || first->key > machine->now().micros() + early) break;
    EndDueJob(queue, kind, machine->tables.jobs.Find(JobId(first->id)), machine);
  }
  return done;
}

size_t CollectDedups(QueueState* queue, size_t room, MachineParts* machine) {
  if (queue->dedup == nullptr) return 0;
  const PagedSet& order = queue->dedup->order();
  size_t done = 0;
  for (; done < room; ++done) {
    const SetKey* first = order.First();
    if (first == nullptr) CHECK(!order.HeadUnknown());
    if (first == nullptr || first->key > machine->now().micros()) break;
    machine->dedups.Remove(queue, *first);
  }
  return done;
}

// The next group that needs a visit; 0 if there is none.
GroupId FirstDueGroup(const QueueState& queue, LogTime now) {
  if (queue.groups == nullptr) return GroupId();
  CHECK(!queue.groups->wakes.HeadUnknown());
  const SetKey* first = queue.groups->wakes.First();
  if (first != nullptr && first->key <= now.micros()) return GroupId(first->id);
  if (queue.record.groups->unreviewed == 0) return GroupId();
  CHECK(!queue.groups->all.HeadUnknown());
  return GroupId(queue.groups->all.First()->id);
}

size_t CollectGroups(QueueState* queue, size_t room, MachineParts* machine) {
  size_t done = 0;
  for (; done < room; ++done) {
    const GroupId group = FirstDueGroup(*queue, machine->now());
    if (group == GroupId()) break;
    machine->groups.Place(queue, group);
  }
  return done;
}

// False for any queue but a history.
bool NeedsTrim(const QueueState& queue, const Queues& queues) {
  return IsHistory(queue.record) && !MutantIs(Mutant::kRecordsUnbounded) &&
         IsOverLimit(queue.record, queues.Find(OwnerNameOf(queue.record))->record.options);
}

size_t TrimHistory(QueueState* queue, size_t room, MachineParts* machine) {
  size_t done = 0;
  for (; done < room && NeedsTrim(*queue, machine->tables.queues); ++done) {
    const SetKey* first = queue->buried->First();
    CHECK(first != nullptr);
    machine->lifecycle.ExpireJob(queue, machine->tables.jobs.Find(JobId(first->id)));
  }
  return done;
}

void RemoveUnused(QueueState* queue, MachineParts* machine) {
  Queues& queues = machine->tables.queues;
  QueueState* const owner =
      IsHistory(queue->record) ? queues.Find(OwnerNameOf(queue->record)) : nullptr;
  queues.Remove(queue);
  // A later command visits it, because this one has not loaded its rows.
  if (owner != nullptr && owner->unused()) queues.LowerDeadline(owner, machine->now() + kTrimDelay);
}

// When an unused queue goes.
LogTime EndOfLinger(const QueueState& queue, const MachineParts& machine) {
  return queue.record.idle_since + machine.globals.settings().idle_queue_linger;
}

LogTime ExactDeadline(const QueueState& queue, const MachineParts& machine) {
  LogTime deadline = NextLimitChange(queue.record);
  for (const SetKind kind : kTimedSets) {
    const PagedSet* set = queue.FindSet(kind);
    if (set == nullptr) continue;
    CHECK(!set->HeadUnknown());
    if (const SetKey* first = set->First()) {
      deadline = std::min(deadline, LogTime::FromMicros(first->key));
    }
  }
  if (queue.record.groups->unreviewed > 0 || NeedsTrim(queue, machine.tables.queues)) {
    deadline = std::min(deadline, machine.now());
  }
  if (queue.unused()) {
    // Dedup keys keep a queue beyond its linger time: then the deadline is theirs.
    const LogTime end = EndOfLinger(queue, machine);
    if (queue.record.dedup_count == 0 || end > machine.now()) deadline = std::min(deadline, end);
  }
  return deadline;
}

size_t CollectTime(size_t room, DueOrder order, MachineParts* machine) {
  Queues& queues = machine->tables.queues;
  const LogTime now = machine->now();
  size_t done = 0;
  size_t visits = 0;  // to queues of which nothing was due: their deadline was early
  while (done + visits < room) {
    const std::vector<QueueId> due = queues.deadlines().Due(now, 1, order);
    if (due.empty()) break;
    QueueState* queue = queues.Find(due.front());
    const size_t collected = CollectQueue(queue, room - done - visits, machine);
    done += collected;
    const bool ends =
        queue->unused() && queue->record.dedup_count == 0 && EndOfLinger(*queue, *machine) <= now;
    if (ends) {
      RemoveUnused(queue, machine);
      if (collected == 0) ++done;
    } else if (collected == 0) {
      ++visits;
    }
  }
  if (done + visits < room) done += machine->answered.Collect(now, room - done - visits);
  if (done + visits < room) done += machine->tables.batches.Collect(now, room - done - visits);
  return done;
}

size_t CollectHolder(const Holder& holder, size_t room, MachineParts* machine) {
  HolderTable& holders = machine->tables.holders;
  size_t done = 0;
  while (done < room) {
    const PagedSet* held = holders.FindSet(holder);
    if (held == nullptr || held->total() == 0) break;
    CHECK(held->First() != nullptr);
    JobNode* node = machine->tables.jobs.Find(JobId(held->First()->id));
    if (QueueState* queue = machine->tables.queues.FindOwner(node->job)) {
      machine->lifecycle.EndLease(queue, node);
    } else {
      machine->lifecycle.DeletePurged(node);
    }
    ++done;
  }
  const PagedSet* held = holders.FindSet(holder);
  if (done < room && held != nullptr && held->total() == 0 && holders.IsLost(holder)) {
    holders.Drop(holder);
    ++done;
  }
  return done;
}

// Cancels one member of the first cancelled batch.
void CollectCancelled(MachineParts* machine) {
  const BatchTable& batches = machine->tables.batches;
  const SetKey* first = batches.Find(*batches.cancelling().begin())->members.First();
  CHECK(first != nullptr);
  JobNode* node = machine->tables.jobs.Find(JobId(first->id));
  QueueState* queue = machine->tables.queues.FindOwner(node->job);
  if (queue == nullptr) return machine->lifecycle.DeletePurged(node);
  machine->lifecycle.Cancel(queue, node, 0);
}

// Collects one member of the first purged set.
void CollectPurged(MachineParts* machine) {
  const SetRef ref = machine->tables.purged.First();
  const SetKey* first = machine->tables.purged.Find(ref)->First();
  CHECK(first != nullptr);
  if (ref.kind == SetKind::kDedup) {
    machine->dedups.RemovePurged(ref, *first);
  } else if (ref.kind == SetKind::kGroups) {
    machine->groups.RemovePurged(ref, *first);
  } else {
    machine->lifecycle.DeletePurged(machine->tables.jobs.FindAt(*first));
  }
}

size_t CollectGarbage(size_t room, MachineParts* machine) {
  size_t done = 0;
  Holder holder;
  while (done < room && machine->tables.holders.FirstToCollect(&holder)) {
    done += CollectHolder(holder, room - done, machine);
  }
  for (; done < room && !machine->tables.batches.cancelling().empty(); ++done) {
    CollectCancelled(machine);
  }
  PurgedSets& purged = machine->tables.purged;
  if (purged.empty()) return done;
  machine->tables.PrefetchFirst(*purged.Find(purged.First()), room - done);
  for (; done < room && !purged.empty(); ++done) CollectPurged(machine);
  if (!purged.empty()) machine->windows.RefillIfShort(purged.First(), purged.Find(purged.First()));
  return done;
}

size_t CollectAllKinds(const ExpireCommand& command, MachineParts* machine) {
  const size_t room = ExpireRoom(command.max);
  const size_t kept_for_garbage = machine->HasGarbage() ? room / 2 : 0;
  const size_t ended = CollectTime(room - kept_for_garbage, command.order, machine);
  const size_t left = room - std::min(room, ended);
  const size_t kept_for_retiming = machine->retimings.empty() ? 0 : (left + 1) / 2;
  const size_t collected = CollectGarbage(left - kept_for_retiming, machine);
  // This comes last, because it makes jobs due whose rows the command has not loaded.
  return ended + collected + ContinueRetiming(left - collected, machine);
}

}  // namespace

size_t CollectQueue(QueueState* queue, size_t room, MachineParts* machine) {
  size_t done = CollectJobsDue(queue, SetKind::kReserved, room, machine);
  done += CollectJobsDue(queue, SetKind::kDelayed, room - done, machine);
  done += CollectJobsDue(queue, SetKind::kTtl, room - done, machine);
  done += TrimHistory(queue, room - done, machine);
  done += CollectDedups(queue, room - done, machine);
  Queues& queues = machine->tables.queues;
  queues.MarkChanged(queue);
  done += CollectGroups(queue, room - done, machine);
  if (NextLimitChange(queue->record) <= machine->now()) {
    EndDueLimits(machine->now(), &queue->record);
    queues.Wake(queue);
  }
  if (queue->jobs_in(JobState::kReady) > 0 && done > 0) queues.Wake(queue);
  queues.SetDeadline(queue, ExactDeadline(*queue, *machine));
  return done;
}

Outcome Execute(const ExpireCommand& command, MachineParts* machine) {
  if (command.max == 0) return Refused(OutcomeCode::kInvalidArgument);
  QueueState* const queue = FindQueueWithTimeouts(command, machine->now(), *machine);
  Outcome outcome;
  outcome.number =
      OutcomeNumber::OfJobs(queue == nullptr ? CollectAllKinds(command, machine)
                                             : ReleaseTimedOut(queue, command.max, machine));
  outcome.more = machine->HasGarbage() || machine->NextDeadline() <= machine->now();
  return outcome;
}

}  // namespace holdfast
