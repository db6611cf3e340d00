#include "queue/commands/set_aside.h"

#include <cstdint>
#include <vector>

#include "base/mutant.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/paging/middle_members.h"

namespace holdfast {
namespace {

constexpr SetKey kFirstSetAside = {LogTime::Never().micros(), 0};

// Leaves the job out, because a delayed job may itself hold its group.
bool MayLeaveGroupNow(const Job& job, const QueueRecord& queue, const MachineParts& machine) {
  GroupState group = CurrentStateOf(machine.tables.groups.Find(job.group)->record, *queue.groups);
  RemoveFromGroup(job, &group);
  // Runs keep a strict order, and only the group's ready set knows it.
  const bool joins_run = queue.options.group_runs && group.jobs_in(JobState::kReserved) > 0;
  return !joins_run && WaitOf(group, queue.options, machine.now()) == GroupWait::kNone;
}

}  // namespace

void SetAside(QueueState* queue, JobNode* node, MachineParts* machine) {
  machine->lifecycle.Unlink(queue, node);
  machine->lifecycle.MakeReadyAt(queue, node, LogTime::Never());
  machine->tables.queues.Wake(queue);
}

QueueState* FindQueueWithSetAside(const ReserveCommand& command, const NamedQueues& queues,
                                  LogTime now) {
  if (!command.knows_waits) return nullptr;
  if (MutantIs(Mutant::kSetAsideForever)) return nullptr;
  for (QueueState* const queue : queues) {
    if (queue->record.flow->set_aside > 0 && HandOutRoom(queue->record, now) > 0) return queue;
  }
  return nullptr;
}

void NeedSetAside(const QueueState& queue, uint32_t max, const MachineParts& machine,
                  Needs* needs) {
  NeedMembersFrom(queue.ref(SetKind::kDelayed), *queue.delayed, kFirstSetAside, max,
                  machine.windows, needs);
}

std::vector<JobId> FirstSetAside(const QueueState& queue, uint32_t max) {
  const PagedSet::Tree& hot = queue.delayed->tree();
  std::vector<JobId> jobs;
  for (auto it = hot.lower_bound(kFirstSetAside); it != hot.end() && jobs.size() < max; ++it) {
    jobs.emplace_back(it->id);
  }
  return jobs;
}

bool RecallSetAside(QueueState* queue, JobNode* node, MachineParts* machine) {
  if (!IsSetAside(node->job)) return false;
  if (ExpiryOf(node->job, queue->record) <= machine->now()) {
    machine->lifecycle.ExpireJob(queue, node);
    return false;
  }
  if (!HasGroup(node->job) || MayLeaveGroupNow(node->job, queue->record, *machine)) return true;
  machine->lifecycle.Unlink(queue, node);
  machine->lifecycle.MakeReady(queue, node);
  return false;
}

}  // namespace holdfast
