// What a worker says about its holder: a notice for the holder's node, or a report of its leases.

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

}  // namespace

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
  if (holder.none() || !holder.is_reportable() || command.received.size() > kReportedLeasesMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  HolderTable& holders = machine->tables.holders;
  if (holders.IsClosed(holder)) return {};
  for (const LeaseRef& lease : command.received) {
    JobNode* const node = FindJobWithToken(lease, *machine);
    if (node == nullptr || node->job.holder != holder) continue;
    if (MutantIs(Mutant::kReportTakesBackReceived)) continue;
    QueueState* const queue = machine->tables.queues.FindOwner(node->job);
    machine->lifecycle.Unlink(queue, node);
    node->job.holder = holder.Kept();
    machine->lifecycle.Link(queue, node);
  }
  // The worker has left the stream with these jobs (lost_jobs.h).
  holders.Close(holder.Kept(), HolderEnd::kLeft);
  if (!MutantIs(Mutant::kReportLeavesHolderOpen)) holders.Close(holder, HolderEnd::kOrderly);
  return {};
}

}  // namespace holdfast
