// What a worker says about its holder: a notice for the holder's node, a report of its leases, or
// their adoption by its next holder.

#include <algorithm>

#include "base/mutant.h"
#include "queue/commands/commands.h"

namespace holdfast {
namespace {

// The job, if it is reserved with this token. Ignores the caller's scope and the lease's end.
JobNode* FindJobWithToken(const LeaseRef& lease, const MachineParts& machine) {
  JobNode* const node = machine.tables.jobs.Find(lease.job);
  const bool has_token = node != nullptr && node->job.state == JobState::kReserved &&
                         node->job.token == lease.token &&
                         machine.tables.queues.FindOwner(node->job) != nullptr;
  return has_token ? node : nullptr;
}

// True if a report of `holder` decides about the job.
bool IsCoveredByReport(const Job& job, const Holder& holder) {
  return job.holder == holder || (holder.has_slots() && job.holder == holder.Abandoned() &&
                                  !MutantIs(Mutant::kReportDropsAbandoned));
}

OutcomeCode MoveValidLease(const AdoptCommand& command, QueueState* queue, JobNode* node,
                           MachineParts* machine) {
  Job& job = node->job;
  const bool is_own = job.holder == command.holder;
  if (!job.holder.has_slots() || (command.only_own && !is_own)) return OutcomeCode::kLeaseInvalid;
  const LogTime end = std::max(EndOfRun(command, job, machine->now()), machine->now());
  if (is_own && job.due == end) return OutcomeCode::kOk;
  if (job.holder.Original() != command.holder) machine->notices.NoteAdopted(job);
  const bool stays_abandoned =
      MutantIs(Mutant::kAdoptionKeepsAbandonment) && job.holder.is_abandoned();
  machine->lifecycle.Unlink(queue, node);
  job.started = StartOfLease(job);
  job.holder = stays_abandoned ? command.holder.Abandoned() : command.holder;
  if (!stays_abandoned) job.due = end;
  machine->lifecycle.Link(queue, node);
  return OutcomeCode::kOk;
}

// The mutant.
void ReviveOldToken(const LeaseRef& lease, MachineParts* machine) {
  JobNode* const node = machine->FindNamedJob(lease.job);
  if (node == nullptr || node->job.state != JobState::kReserved) return;
  QueueState* const queue = machine->tables.queues.FindOwner(node->job);
  if (queue == nullptr || lease.token == LeaseToken() || lease.token >= node->job.token) return;
  machine->lifecycle.ChangeInPlace(queue, node, [&] { node->job.token = lease.token; });
}

ItemOutcome AdoptOne(const AdoptCommand& command, const LeaseRef& lease, MachineParts* machine) {
  if (machine->tables.holders.IsClosed(command.holder)) {
    return {.code = OutcomeCode::kLeaseInvalid, .job = lease.job};
  }
  if (MutantIs(Mutant::kAdoptionRevivesOldToken)) ReviveOldToken(lease, machine);
  QueueState* queue = nullptr;
  JobNode* node = nullptr;
  OutcomeCode code = FindLease(lease, *machine, &queue, &node);
  if (code == OutcomeCode::kOk) {
    code = MoveValidLease(command, queue, node, machine);
  } else if (code == OutcomeCode::kLeaseInvalid) {
    code = CheckLapsedLease(lease.token, node, machine);
    if (code == OutcomeCode::kOk) code = ResumeLapsedLease(command, queue, node, machine);
  }
  if (code != OutcomeCode::kOk) return {.code = code, .job = lease.job};
  const Job& job = node->job;
  return {.state = job.state, .job = job.id, .due = job.due, .is_cancelled = job.is_cancelled};
}

}  // namespace

Outcome Execute(const AdoptCommand& command, MachineParts* machine) {
  const Holder& holder = command.holder;
  if (holder.none() || !holder.has_slots() || holder != holder.Original() ||
      command.run <= LogDuration() || command.leases.size() > kItemsPerCommandMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  outcome.items.reserve(command.leases.size());
  for (const LeaseRef& lease : command.leases) {
    outcome.items.push_back(AdoptOne(command, lease, machine));
  }
  Summarise(&outcome);
  return outcome;
}

Outcome Execute(const NotifyHolderCommand& command, MachineParts* machine) {
  if (command.leases.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    outcome.items.push_back({.job = lease.job, .due = {}});
    QueueState* queue = nullptr;
    JobNode* node = nullptr;
    if (command.holder.none()) {
      if (FindLease(lease, *machine, &queue, &node) != OutcomeCode::kOk) continue;
      machine->notices.NoteEnded(node->job, EndedLease::Why::kLast);
      continue;
    }
    // Ignores the scope, so that no caller can end the care for another tenant's running job.
    node = FindJobWithToken(lease, *machine);
    if (node == nullptr || node->job.due <= machine->now()) {
      machine->notices.NoteSettledLate(lease.job, lease.token, command.holder);
    }
  }
  return outcome;
}

Outcome Execute(const ReportCommand& command, MachineParts* machine) {
  const Holder& holder = command.holder;
  const bool is_takeover = holder.can_be_taken_over() && !holder.is_abandoned() &&
                           machine->globals.level() >= kLevelOfTakeovers;
  if (holder.none() || (!holder.is_reportable() && !is_takeover) ||
      command.received.size() > kReportedLeasesMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  HolderTable& holders = machine->tables.holders;
  if (holders.IsClosed(holder)) return {};
  for (const LeaseRef& lease : command.received) {
    JobNode* const node = FindJobWithToken(lease, *machine);
    if (node == nullptr || !IsCoveredByReport(node->job, holder)) continue;
    if (MutantIs(Mutant::kReportTakesBackReceived)) continue;
    QueueState* const queue = machine->tables.queues.FindOwner(node->job);
    machine->lifecycle.Unlink(queue, node);
    node->job.holder = node->job.holder.Kept();
    if (is_takeover) node->job.has_arrived = true;
    machine->lifecycle.Link(queue, node);
  }
  // The worker has left the stream with these jobs (lost_jobs.h).
  holders.Close(holder.Kept(), HolderEnd::kLeft);
  if (is_takeover) {
    const Holder abandoned = holder.Abandoned();
    holders.Close(abandoned.Kept(), HolderEnd::kLeft);
    // Only `holder` can give it more jobs, so it needs no row to bar them.
    if (holders.FindSet(abandoned) != nullptr) holders.Close(abandoned, HolderEnd::kOrderly);
  }
  if (!MutantIs(Mutant::kReportLeavesHolderOpen)) holders.Close(holder, HolderEnd::kOrderly);
  return {};
}

}  // namespace holdfast
