#include "queue/commands/retiming_pass.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/retiming.h"
#include "queue/paging/middle_members.h"
#include "queue/tables/paged_set.h"

namespace holdfast {
namespace {

// REQUIRES: stage < RetimingStage::kOverdue.
SetKind SetOfStage(RetimingStage stage) {
  constexpr SetKind kSets[] = {SetKind::kReserved, SetKind::kBuried, SetKind::kDelayed,
                               SetKind::kReady};
  return kSets[static_cast<size_t>(stage)];
}

RetimingStage StageAfter(RetimingStage stage) {
  return static_cast<RetimingStage>(static_cast<int>(stage) + 1);
}

void RetimeJob(QueueState* queue, JobNode* node, MachineParts* machine) {
  ApplyRetention(queue, node, machine);
  const std::optional<LogTime> due = NewDueOf(node->job, *queue->record.retiming, machine->now());
  if (!due.has_value()) return;
  machine->lifecycle.Unlink(queue, node);
  node->job.delay = *due - node->job.created;
  machine->lifecycle.MakeReadyAt(queue, node, *due);
}

// Visits jobs of the current stage, and begins the next stage if none is left. Returns how many.
size_t WalkStage(QueueState* queue, size_t room, MachineParts* machine) {
  Retiming& pass = queue->record.retiming.Mutable();
  const SetKind kind = SetOfStage(pass.stage);
  PagedSet* const set = queue->FindSet(kind);
  size_t done = 0;
  for (; set != nullptr && done < room; ++done) {
    const SetKey end = EndOfHotMembers(queue->ref(kind), *set, pass.next, machine->windows);
    const auto member = set->tree().lower_bound(pass.next);
    if (member == set->tree().end() || *member >= end) {
      CHECK(end == SetKey::Max());
      break;
    }
    const SetKey place = *member;
    pass.next = {place.key, place.id + 1};
    RetimeJob(queue, machine->tables.jobs.FindAt(place), machine);
  }
  if (done < room) {
    pass.stage = StageAfter(pass.stage);
    pass.next = SetKey::Min();
  } else if (pass.next.id > std::max(pass.ttl_end, pass.delay_end).value()) {
    // The other members with this key are newer than the change. Skipping them lets the pass end
    // even if producers are faster than it is.
    pass.next = {pass.next.key + 1, 0};
  }
  // The rows that the pass has loaded must not make the window grow to the whole set.
  const size_t window_max = machine->windows.ReadAhead(SIZE_MAX);
  if (set != nullptr && done == room && !set->complete() && set->prefix() > 2 * window_max) {
    set->ShrinkWindow(window_max);
  }
  return done;
}

// A delayed job that is overdue may be older than the ready jobs of its group.
bool HasOverdueJobs(const QueueState& queue, LogTime now) {
  if (queue.delayed == nullptr) return false;
  CHECK(!queue.delayed->HeadUnknown());
  const SetKey* const first = queue.delayed->First();
  return first != nullptr && first->key <= now.micros();
}

}  // namespace

void BeginRetiming(const ConfigureQueueCommand& command, const KnownTtl& before, QueueState* queue,
                   MachineParts* machine) {
  const bool retimes_ttl = command.retimes_ttl || (MutantIs(Mutant::kQueueTtlReachesWaiting) &&
                                                   queue->record.options.ttl != before.ttl);
  const LogDuration ttl = queue->record.options.ttl;
  const bool extends_ttl = command.extends_ttl && IsLongerTtl(ttl, before.ttl);
  if (!retimes_ttl && !extends_ttl && !command.delay_change.has_value()) return;
  if (queue->live_jobs() == 0 && !IsRetiming(queue->record)) return;
  Retiming pass = *queue->record.retiming;
  if (retimes_ttl || extends_ttl) {
    // An unfinished pass still owes its jobs a shorter life, or a longer one.
    const bool is_under_way = pass.ttl_end != JobId();
    const bool only_extends = !retimes_ttl && (!is_under_way || pass.only_extends);
    const bool owes_more = only_extends && is_under_way && IsLongerTtl(pass.ttl, ttl);
    pass.only_extends = only_extends;
    // After an unfinished pass, a job's expiry no longer shows whether it asked for its own ttl.
    pass.known_since = pass.ttl_end == JobId() ? before.since : LogTime::Never();
    pass.known_ttl = before.ttl;
    pass.ttl_end = machine->globals.next_job_id();
    if (!owes_more) pass.ttl = ttl;
  }
  if (command.delay_change.has_value()) {
    const LogDuration earlier = command.delay_change->before;
    const uint64_t now = machine->now().micros();
    const uint64_t last_due = now - std::min(now, static_cast<uint64_t>(earlier.micros()));
    pass.last_due = std::max(pass.last_due, LogTime::FromMicros(last_due));
    if (pass.delay_end == JobId()) pass.delay_changed = machine->now();
    pass.earlier_delay = std::max({pass.earlier_delay, pass.delay, earlier});
    pass.delay_end = machine->globals.next_job_id();
    pass.delay = command.delay_change->after;
  }
  pass.stage = pass.ttl_end == JobId() ? RetimingStage::kDelayed : RetimingStage::kReserved;
  pass.next = SetKey::Min();
  pass.served = machine->now();
  machine->tables.queues.MarkChanged(queue);
  machine->retimings.Set(pass, &queue->record);
}

void ApplyRetention(QueueState* queue, JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  const Job retimed = WithNewRetention(job, *queue->record.retiming);
  if (retimed.expires == job.expires && retimed.has_own_ttl == job.has_own_ttl) return;
  // Unlinking the job would disturb its group's turn.
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    if (PlacesOf(job).expires != LogTime::Never()) {
      queue->Set(SetKind::kTtl).Remove(TtlPlaceOf(job));
      --queue->record.ttl_count;
    }
    job = retimed;
    if (PlacesOf(job).expires == LogTime::Never()) return;
    queue->Set(SetKind::kTtl).Add(TtlPlaceOf(job));
    ++queue->record.ttl_count;
    machine->tables.queues.LowerDeadline(queue, job.expires);
  });
}

size_t ContinueRetiming(size_t room, MachineParts* machine) {
  if (machine->retimings.empty() || room == 0) return 0;
  Queues& queues = machine->tables.queues;
  QueueState* const queue = queues.Find(machine->retimings.Next());
  queues.MarkChanged(queue);
  size_t done = 0;
  while (done < room && queue->record.retiming->stage != RetimingStage::kOverdue) {
    done += WalkStage(queue, room - done, machine);
  }
  std::optional<Retiming> pass = *queue->record.retiming;
  pass->served = machine->now();
  if (pass->stage == RetimingStage::kOverdue &&
      !(AwaitsNewDelay(queue->record) && HasOverdueJobs(*queue, machine->now()))) {
    pass.reset();
    queues.Wake(queue);
  }
  machine->retimings.Set(pass, &queue->record);
  return done;
}

void NeedRetiming(size_t room, const MachineParts& machine, Needs* needs) {
  if (machine.retimings.empty()) return;
  const QueueState* const queue = machine.tables.queues.Find(machine.retimings.Next());
  const Retiming& pass = *queue->record.retiming;
  for (RetimingStage stage = pass.stage; stage != RetimingStage::kOverdue;
       stage = StageAfter(stage)) {
    const SetKind kind = SetOfStage(stage);
    const PagedSet* const set = queue->FindSet(kind);
    if (set == nullptr) continue;
    if (stage == pass.stage) {
      NeedMembersFrom(queue->ref(kind), *set, pass.next, room + 1, machine.windows, needs);
    } else {
      machine.windows.NeedFirst(queue->ref(kind), *set, room + 1, needs);
    }
  }
  if (AwaitsNewDelay(queue->record) && queue->delayed != nullptr) {
    machine.windows.NeedFirst(queue->ref(SetKind::kDelayed), *queue->delayed, room + 1, needs);
  }
}

}  // namespace holdfast
