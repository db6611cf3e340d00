#include "queue/commands/pending_jobs.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/mutant.h"
#include "queue/commands/admission.h"
#include "queue/commands/commands.h"
#include "queue/commands/key_owners.h"
#include "queue/model/pending.h"
#include "queue/paging/middle_members.h"

namespace holdfast {
namespace {

constexpr SetKey kFirstPending = {kPendingBase, 0};

enum class ReleasedBy : uint8_t { kProducer, kTimeout };

// Empty if the job has no key.
std::string ParkedKeyOf(const QueueState& queue, const Job& job) {
  return HoldsKey(job) ? queue.dedup->At(KeyPlaceOf(job.id)).first : std::string();
}

JobSpec SpecAtRelease(const Job& job, const std::string& parked) {
  JobSpec spec =
      parked.empty() || MutantIs(Mutant::kReleaseIgnoresKey) ? JobSpec() : SpecOfParkedKey(parked);
  spec.keep_seconds = job.keep_seconds;
  return spec;
}

// REQUIRES: the job is unlinked.
void InheritFromReplaced(const Job& replaced, LogDuration max_delay, Job* job) {
  job->keep_seconds = std::max<uint32_t>(job->keep_seconds, replaced.keep_seconds);
  if (max_delay == LogDuration() || replaced.created >= job->created) return;
  job->delay = std::min(job->created + job->delay, replaced.created + max_delay) - replaced.created;
  job->created = replaced.created;
}

// Its producer may have committed, so the job must not vanish as a duplicate.
ItemOutcome BuryPending(QueueState* queue, JobNode* node, MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  lifecycle.Unlink(queue, node);
  lifecycle.FreeKey(queue, &node->job);
  lifecycle.RecordFailure(queue, &node->job, FailureCause::kBuried, kWhyRepeatsCancelledJob);
  lifecycle.Bury(queue, node, BuriedReason::kByWorker);
  return {.state = JobState::kBuried, .job = node->job.id, .due = {}};
}

ItemOutcome ReleasePending(QueueState* queue, JobNode* node, ReleasedBy by, MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  Job& job = node->job;
  const std::string parked = ParkedKeyOf(*queue, job);
  JobSpec spec = SpecAtRelease(job, parked);
  spec.payload_digest = job.payload_digest;
  spec.delay = std::max(job.created + job.delay, machine->now()) - machine->now();
  KeyOwner owner =
      spec.dedup_key.empty() ? KeyOwner() : FindKeyOwner(queue, spec, Joins::kNoBatch, machine);
  if (RepeatsCancelledJob(spec, owner)) return BuryPending(queue, node, machine);
  const bool has_timed_out = by == ReleasedBy::kTimeout;
  const bool is_outdated = owner.id > job.id;
  if (owner.id != JobId() && (!owner.is_replaced || (has_timed_out && is_outdated))) {
    lifecycle.Finish(queue, node, {.ending = Ending::kReplaced, .successor = owner.id});
    return RepeatOf(queue, spec, owner, machine);
  }
  // A timeout may follow a rollback, and a release may be late. Neither may cost a committed job,
  // so this one runs without its key.
  if (has_timed_out || is_outdated) {
    owner = {};
    spec = {};
  }
  // The other jobs change while this one is linked, so that its group and queue never look empty.
  const Job replaced = owner.is_replaced ? owner.node->job : Job();
  if (owner.is_replaced) {
    lifecycle.Finish(queue, owner.node, {.ending = Ending::kReplaced, .successor = job.id});
  }
  if (owner.yields != nullptr) YieldKey(queue, spec, owner.yields, machine);
  lifecycle.Unlink(queue, node);
  lifecycle.FreeKey(queue, &job);
  job.key_scope = spec.dedup_scope;
  if (owner.is_replaced) InheritFromReplaced(replaced, spec.max_delay, &job);
  const LogTime due = job.created + job.delay;
  if (HasGroup(job) && due <= machine->now() && !MutantIs(Mutant::kReleasedJobPassesGroup)) {
    job.state = JobState::kReady;
    job.charged = LogTime();
    job.current_lease = LogDuration();
    SendToBack(machine->globals.DrawJobId().value(), &job);
    lifecycle.Link(queue, node);
  } else {
    lifecycle.MakeReadyAt(queue, node, due);
  }
  if (!spec.dedup_key.empty()) TakeDedupKey(queue, spec, job, machine);
  return {.state = job.state,
          .job = job.id,
          .due = job.state == JobState::kDelayed ? due : LogTime(),
          .replaced = owner.is_replaced};
}

ItemOutcome SettleOnePending(const LeaseRef& named, PendingAction action, MachineParts* machine) {
  ItemOutcome item;
  item.job = named.job;
  JobNode* const node = machine->FindNamedJob(named.job);
  QueueState* const queue = node == nullptr ? nullptr : machine->tables.queues.FindOwner(node->job);
  if (queue == nullptr || !IsPending(node->job) ||
      (PendingTokenOf(node->job) != named.token && !MutantIs(Mutant::kPendingTokenIgnored))) {
    item.code = OutcomeCode::kJobNotFound;
  } else if (action == PendingAction::kRenew) {
    machine->lifecycle.Unlink(queue, node);
    if (!MutantIs(Mutant::kPendingRenewalIgnored)) {
      SetPending(PendingTermsOf(node->job), machine->now(), &node->job);
    }
    machine->lifecycle.Link(queue, node);
    item.state = JobState::kDelayed;
    item.due = PendingUntil(node->job);
  } else if (action == PendingAction::kRelease || MutantIs(Mutant::kCancelReleasesPending)) {
    item = ReleasePending(queue, node, ReleasedBy::kProducer, machine);
  } else {
    machine->lifecycle.Finish(queue, node, {.ending = Ending::kCancelled});
  }
  return item;
}

size_t TimeoutRoom(uint32_t max) { return std::min<size_t>(max, kItemsPerCommandMax); }

struct PendingTimeouts {
  std::vector<JobId> jobs;
  LogTime next = LogTime::Never();  // of the first job that stays
};

PendingTimeouts FirstTimeouts(const QueueState& queue, uint32_t max, LogTime now) {
  PendingTimeouts found;
  const PagedSet::Tree& hot = queue.delayed->tree();
  for (auto it = hot.lower_bound(kFirstPending); it != hot.end(); ++it) {
    const LogTime until = LogTime::FromMicros(it->key - kPendingBase);
    if (until > now || found.jobs.size() == TimeoutRoom(max)) {
      found.next = until;
      break;
    }
    found.jobs.emplace_back(it->id);
  }
  return found;
}

}  // namespace

Outcome Execute(const SettlePendingCommand& command, MachineParts* machine) {
  if (command.leases.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  for (const LeaseRef& named : command.leases) {
    outcome.items.push_back(SettleOnePending(named, command.action, machine));
  }
  Summarise(&outcome);
  return outcome;
}

void NeedRelease(JobId id, LogTime now, const MachineParts& machine, Needs* needs) {
  const JobNode* const node = machine.tables.jobs.Find(id);
  if (node == nullptr || !IsPending(node->job) || !HoldsKey(node->job)) return;
  const QueueState* const queue = machine.tables.queues.FindOwner(node->job);
  if (queue == nullptr) return;
  const std::string parked = ParkedKeyOf(*queue, node->job);
  JobSpec spec = SpecAtRelease(node->job, parked);
  if (spec.dedup_key.empty()) return;
  // A purge has ended this job's window in advance. So it may yield to the command's next job,
  // which reads the aliases as a replace does.
  if (id < queue->record.keys_from) spec.on_repeat = OnRepeat::kReplace;
  FindEndedKeyHolder(queue->record.name, spec, machine, needs);
  NeedKeyOwner(*queue, spec, Joins::kNoBatch, now, machine, needs);
}

QueueState* FindQueueWithTimeouts(const ExpireCommand& command, LogTime now,
                                  const MachineParts& machine) {
  const Deadlines& checks = machine.tables.pending.checks();
  if (checks.size() == 0 || checks.Earliest() > now) return nullptr;
  if (command.order == DueOrder::kNewestFirst &&
      (machine.NextCollection() <= now || machine.HasGarbage())) {
    return nullptr;
  }
  return machine.tables.queues.Find(checks.Due(now, 1, DueOrder::kOldestFirst).front());
}

void NeedTimeouts(const QueueState& queue, uint32_t max, LogTime now, const MachineParts& machine,
                  Needs* needs) {
  NeedMembersFrom(queue.ref(SetKind::kDelayed), *queue.delayed, kFirstPending, TimeoutRoom(max) + 1,
                  machine.windows, needs);
  if (!needs->empty()) return;
  const PendingTimeouts due = FirstTimeouts(queue, max, now);
  for (const JobId id : due.jobs) NeedRelease(id, now, machine, needs);
}

uint64_t ReleaseTimedOut(QueueState* queue, uint32_t max, MachineParts* machine) {
  const PendingTimeouts due = FirstTimeouts(*queue, max, machine->now());
  machine->tables.queues.MarkChanged(queue);
  for (const JobId id : due.jobs) {
    JobNode* const node = machine->tables.jobs.Find(id);
    // Only a delay that no frontend accepts puts another job among them.
    if (node == nullptr || !IsPending(node->job) || MutantIs(Mutant::kPendingNeverTimesOut))
      continue;
    ReleasePending(queue, node, ReleasedBy::kTimeout, machine);
  }
  machine->tables.pending.Set(queue->record.flow->pending, due.next, &queue->record);
  return due.jobs.size();
}

}  // namespace holdfast
