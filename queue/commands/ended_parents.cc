#include "queue/commands/ended_parents.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/waits.h"
#include "queue/model/job_views.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

LaneEnds EndsOfEndingLane(const QueueState& lane) {
  return ParseLaneName(lane.record.name).value_or(LaneEnds());
}
bool IsStoppingLane(const QueueState& lane) {
  return EndsOfEndingLane(lane).target == kStoppingTarget;
}

OutcomeCode CheckEndedParents(const CancelChildrenCommand& command, const MachineParts& machine) {
  const bool has_cleanups = machine.globals.level() >= kLevelOfWaits;
  const auto is_valid = [has_cleanups](const AddressedJob& job) {
    return (job.role == JobRole::kCancel || (job.role == JobRole::kPlain && has_cleanups)) &&
           CanArrive(job);
  };
  std::vector<JobId> parents = command.parents;
  for (const CancelChildrenCommand::Wait& wait : command.waits) parents.push_back(wait.parent);
  std::ranges::sort(parents);
  if (parents.empty() || parents.size() > kItemsPerCommandMax ||
      std::ranges::adjacent_find(parents) != parents.end() ||
      command.follow_ups.size() > kFollowUpsMax ||
      !std::ranges::all_of(command.follow_ups, is_valid)) {
    return OutcomeCode::kInvalidArgument;
  }
  for (const JobId id : parents) {
    const JobNode* const node = machine.tables.jobs.Find(id);
    if (node == nullptr || node->job.travel != Travel::kEnding) return OutcomeCode::kRecordChanged;
  }
  for (const CancelChildrenCommand::Wait& wait : command.waits) {
    const Job& job = machine.tables.jobs.Find(wait.parent)->job;
    if (job.flow.awaits_descendants == 0 || wait.seen_steps > job.kin.steps ||
        IsStoppingLane(*machine.tables.queues.FindOwner(job))) {
      return OutcomeCode::kRecordChanged;
    }
  }
  return OutcomeCode::kOk;
}

void ReleaseEndedParent(JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  QueueState* const lane = machine->tables.queues.FindOwner(job);
  machine->lifecycle.ChangeInPlace(lane, node, [&] {
    job.kin.open_children = job.kin.has_strays = 0;
    job.flow.has_on_abort = job.flow.awaits_descendants = 0;
  });
  if (!IsChild(job)) return RemoveOutboxEntry(lane, node, machine);
  RedirectEndedParent(lane, node, machine->lanes.ShardOfParent(ParentOf(job)), machine);
}

// A count that is too low does no harm, because the leader then reads the steps again.
void AwaitCancelledChildren(const CancelChildrenCommand::Wait& wait, MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(wait.parent);
  Job& job = node->job;
  QueueState* lane = machine->tables.queues.FindOwner(job);
  const uint32_t open = std::min<uint32_t>(wait.open_children, kChildrenMax);
  machine->lifecycle.ChangeInPlace(lane, node, [&] {
    job.kin.open_children = open - std::min<uint32_t>(open, job.kin.steps - wait.seen_steps);
    job.kin.has_strays = 0;
  });
  lane = RedirectEndedParent(lane, node, kStoppingTarget, machine);
  if (job.kin.open_children == 0) RedirectEndedParent(lane, node, kEndingTarget, machine);
}

}  // namespace

void DeliverToEndedParent(std::string_view step, JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  if (job.kin.steps == kArrivedStepRowsMax || job.kin.step_bytes >= kArrivedStepBytesMax) return;
  QueueState* const lane = machine->tables.queues.FindOwner(job);
  machine->lifecycle.ChangeInPlace(lane, node, [&] {
    if (job.kin.open_children != 0) --job.kin.open_children;
    AppendStep(step, lane, &job, machine);
  });
  machine->outbox.Entered(lane->record, {.bytes = CountedBytesOfStep(step)});
  if (job.kin.open_children == 0 && IsStoppingLane(*lane)) {
    RedirectEndedParent(lane, node, kEndingTarget, machine);
  }
}

bool KickEndedParent(JobId id, MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(id);
  if (node == nullptr || node->job.travel != Travel::kEnding) return false;
  QueueState* const lane = machine->tables.queues.FindOwner(node->job);
  if (!IsStoppingLane(*lane) || !IsInScope(EndsOfEndingLane(*lane).source, machine->scope) ||
      machine->now() < AsOutboxEntry(node->job).departure() + kStoppingKickableAfter) {
    return false;
  }
  machine->lifecycle.ChangeInPlace(lane, node, [&] { node->job.flow.awaits_descendants = 0; });
  RedirectEndedParent(lane, node, kEndingTarget, machine);
  return true;
}

Outcome Execute(const CancelChildrenCommand& command, MachineParts* machine) {
  const OutcomeCode code = CheckEndedParents(command, *machine);
  if (code != OutcomeCode::kOk) return Refused(code);
  Outcome outcome;
  const std::string shard = machine->lanes.ThisShard();
  const JobId first =
      command.parents.empty() ? command.waits.front().parent : command.parents.front();
  // The parents of one command are from one lane, so the cleanups have its source.
  const QueueState& lane = *machine->tables.queues.FindOwner(machine->tables.jobs.Find(first)->job);
  const std::string source(EndsOfEndingLane(lane).source);
  for (const AddressedJob& job : command.follow_ups) {
    outcome.items.push_back(
        AddFollowUp(job, {.source = job.role == JobRole::kPlain ? source : shard}, machine));
  }
  for (const JobId id : command.parents) ReleaseEndedParent(machine->tables.jobs.Find(id), machine);
  for (const CancelChildrenCommand::Wait& wait : command.waits)
    AwaitCancelledChildren(wait, machine);
  return outcome;
}

}  // namespace holdfast
