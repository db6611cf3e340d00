#include "queue/commands/children.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/model/caps.h"
#include "queue/model/workflow.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// Why a job is buried instead of getting its steps and children. kOk: it is not.
struct StepObstacle {
  OutcomeCode code = OutcomeCode::kOk;
  std::string message = {};
};

bool IsChildRole(JobRole role) { return role == JobRole::kChild || role == JobRole::kWaitingChild; }

// REQUIRES: the job is unlinked, or being changed in place.
void AppendStep(std::string_view step, QueueState* queue, Job* job, MachineParts* machine) {
  machine->lifecycle.changes().Stepped(job->id, job->kin.steps,
                                       {.time = machine->now(), .step = std::string(step)});
  ++job->kin.steps;
  job->kin.step_bytes += CountedBytesOfStep(step);
  AddBytes(queue, *job, CountedBytesOfStep(step));
}

StepObstacle CheckStepLimits(const CompleteCommand& command, const Job& job) {
  if (command.steps.empty()) return {};
  const bool suspends = command.mode == CompleteMode::kSuspend;
  const uint64_t ends = suspends ? command.follow_ups.size() : job.kin.open_children;
  uint64_t bytes = job.kin.step_bytes;
  for (const std::string_view step : command.steps) bytes += CountedBytesOfStep(step);
  if (job.kin.steps + command.steps.size() + ends > kStepRowsMax) {
    return {OutcomeCode::kTooManySteps,
            "the job would have more than 20000 rows of steps, where a call takes two; "
            "nest the work in children, or continue in a follow-up"};
  }
  if (bytes <= kStepBytesMax) return {};
  return {OutcomeCode::kTooManySteps,
          "the job's steps would have more than 64 MiB; pass references instead of data"};
}

StepObstacle CheckSuspension(const CompleteCommand& command, const QueueState& queue,
                             const Job& job, const MachineParts& machine) {
  if (!command.follow_ups.empty() && job.kin.depth == kDepthMax) {
    return {OutcomeCode::kTooManySteps, "the job is 15 levels deep, so it cannot have children"};
  }
  if (HasGroup(job) && queue.record.options.group_failure != GroupFailure::kNext) {
    const std::string& group = machine.tables.groups.Find(job.group)->record.name;
    for (const AddressedJob& child : command.follow_ups) {
      if (child.queue != queue.record.name || child.spec.group != group) continue;
      return {OutcomeCode::kChildWouldDeadlock,
              "a child would wait behind this job, because its queue keeps the order of their "
              "group; give the child another queue or group"};
    }
  }
  return CheckStepLimits(command, job);
}

Outcome BuryAtObstacle(const LeaseRef& held, const StepObstacle& obstacle, MachineParts* machine) {
  const FailureText failure = {
      .type = obstacle.code == OutcomeCode::kTooManySteps ? "TooManySteps" : "ChildWouldDeadlock",
      .message = obstacle.message};
  Outcome outcome =
      Execute(BuryCommand{.leases = {held}, .priority = {}, .failure = failure}, machine);
  // A cancelled job has finished instead.
  if (outcome.code == OutcomeCode::kOk) outcome.code = outcome.items.front().code = obstacle.code;
  return outcome;
}

Outcome OutcomeOfHeld(const Job& job) {
  Outcome outcome;
  outcome.items.push_back({.state = job.state,
                           .job = job.id,
                           .due = job.state == JobState::kReady ? LogTime() : job.due,
                           .is_cancelled = job.is_cancelled});
  return outcome;
}

OutcomeCode DeliverResult(const Arrival& arrival, MachineParts* machine) {
  JobNode* const node = machine->tables.jobs.Find(arrival.parent);
  if (node == nullptr || IsHidden(node->job)) return OutcomeCode::kOk;
  Job& job = node->job;
  QueueState* const queue = machine->tables.queues.FindOwner(job);
  // After a forced recovery that has reused ids, this may be an unrelated job.
  if (queue == nullptr || (job.kin.steps == 0 && job.kin.open_children == 0))
    return OutcomeCode::kOk;
  if (MutantIs(Mutant::kResultNeedsRoom) && !HasRoomForJob(queue->record)) {
    return OutcomeCode::kQueueFullJobs;
  }
  const std::function<void()> append = [&] {
    if (job.kin.open_children != 0) --job.kin.open_children;
    if (job.kin.steps == kArrivedStepRowsMax || job.kin.step_bytes >= kArrivedStepBytesMax) return;
    AppendStep(arrival.step, queue, &job, machine);
    if (MutantIs(Mutant::kResultDeliveredTwice)) AppendStep(arrival.step, queue, &job, machine);
  };
  if (!IsSuspended(job) || job.kin.open_children > (MutantIs(Mutant::kWakesOneEarly) ? 2 : 1)) {
    machine->lifecycle.ChangeInPlace(queue, node, append);
    return OutcomeCode::kOk;
  }
  machine->lifecycle.Unlink(queue, node);
  append();
  machine->lifecycle.MakeReady(queue, node);
  return OutcomeCode::kOk;
}

void DeliverCancel(const AddressedJob& cancel, MachineParts* machine) {
  QueueState* const queue = machine->tables.queues.Find(cancel.queue);
  if (queue == nullptr) return;
  JobNode* const node =
      machine->lifecycle.BringUpToDate(FindLiveChild(*queue, cancel.spec.dedup_key, *machine));
  if (node != nullptr) machine->lifecycle.Cancel(queue, node, 0);
}

}  // namespace

bool AreValidSteps(const CompleteCommand& command) {
  if (command.mode == CompleteMode::kContinue && !command.follow_ups.empty()) return false;
  return command.steps.size() <= (command.mode == CompleteMode::kDelete ? 0 : kStepRowsMax);
}

OutcomeCode CheckChildren(const CompleteCommand& command, const MachineParts& machine) {
  const std::vector<AddressedJob>& children = command.follow_ups;
  if (children.size() > (command.delay.has_value() ? 0 : kChildrenMax)) {
    return OutcomeCode::kInvalidArgument;
  }
  OutcomeCode code = OutcomeCode::kOk;
  for (const AddressedJob& child : children) {
    if (!IsChildRole(child.role) || !CanArrive(child) ||
        ParentInKey(child.spec.dedup_key) != command.held.job) {
      return OutcomeCode::kInvalidArgument;
    }
    if (!machine.outbox.HasRoomForChild(child.queue)) code = OutcomeCode::kOutboxFull;
  }
  return code;
}

Outcome AddSteps(const CompleteCommand& command, QueueState* queue, JobNode* node,
                 MachineParts* machine) {
  const StepObstacle obstacle = CheckStepLimits(command, node->job);
  if (obstacle.code != OutcomeCode::kOk) return BuryAtObstacle(command.held, obstacle, machine);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    for (const std::string_view step : command.steps) AppendStep(step, queue, &node->job, machine);
  });
  return OutcomeOfHeld(node->job);
}

Outcome Suspend(const CompleteCommand& command, QueueState* queue, JobNode* node,
                MachineParts* machine) {
  Job& job = node->job;
  const bool is_current =
      command.seen_steps == job.kin.steps || MutantIs(Mutant::kStaleSuspendAccepted);
  const StepObstacle obstacle =
      is_current ? CheckSuspension(command, *queue, job, *machine) : StepObstacle();
  if (obstacle.code != OutcomeCode::kOk) return BuryAtObstacle(command.held, obstacle, machine);
  const bool was_kicked = job.kin.open_children != 0;
  Lifecycle& lifecycle = machine->lifecycle;
  machine->notices.NoteSettled(job);
  lifecycle.Unlink(queue, node);
  lifecycle.FreeKeyInReserve(queue, &job);
  job.attempts = job.failures = job.losses = 0;
  LogDuration delay;
  if (is_current) {
    for (const std::string_view step : command.steps) AppendStep(step, queue, &job, machine);
    // The worker has seen every end, so it knows better than the count which children it needs.
    if (was_kicked) job.kin.has_strays = 1;
    job.kin.open_children = static_cast<uint32_t>(command.follow_ups.size());
    job.delay = command.delay.value_or(LogDuration());
    delay = command.follow_ups.empty() ? job.delay : kSuspensionSpan;
  }
  lifecycle.MakeReadyAt(queue, node, machine->now() + delay);
  Outcome outcome = OutcomeOfHeld(job);
  const bool adds = is_current && !(was_kicked && MutantIs(Mutant::kResentChildDropped));
  const std::string source = machine->lanes.ThisShard();
  const FollowUpTerms terms = {.source = source, .depth = job.kin.depth + 1U};
  for (const AddressedJob& child : command.follow_ups) {
    outcome.items.push_back(adds ? AddFollowUp(child, terms, machine)
                                 : ItemOutcome{.deduplicated = true, .job = {}, .due = {}});
  }
  return outcome;
}

ItemOutcome DeliverToWorkflow(const Arrival& arrival, MachineParts* machine) {
  ItemOutcome item;
  item.deduplicated = true;  // no job is made
  if (arrival.parent != JobId()) {
    item.code = DeliverResult(arrival, machine);
  } else if (arrival.job.role == JobRole::kCancel) {
    DeliverCancel(arrival.job, machine);
  } else if (arrival.depth == 0 || arrival.depth > kDepthMax) {
    item.code = OutcomeCode::kInvalidArgument;
  } else {
    item = Arrive(arrival.job, TermsOfChild(arrival.job, arrival.depth), machine);
  }
  return item;
}

JobNode* FindLiveChild(const QueueState& queue, std::string_view key, const MachineParts& machine) {
  const DedupTable::Item* const item = queue.dedup == nullptr ? nullptr : queue.dedup->Find(key);
  JobNode* const node = item == nullptr ? nullptr : machine.tables.jobs.Find(item->second.job);
  const bool is_live = node != nullptr && !IsHidden(node->job) && IsChild(node->job) &&
                       machine.tables.queues.FindOwner(node->job) != nullptr;
  return is_live ? node : nullptr;
}

Outcome Execute(const CancelChildrenCommand& command, MachineParts* machine) {
  const auto is_cancel = [](const AddressedJob& job) {
    return job.role == JobRole::kCancel && CanArrive(job);
  };
  std::vector<JobId> parents = command.parents;
  std::ranges::sort(parents);
  if (parents.empty() || parents.size() > kItemsPerCommandMax ||
      std::ranges::adjacent_find(parents) != parents.end() ||
      command.follow_ups.size() > kFollowUpsMax ||
      !std::ranges::all_of(command.follow_ups, is_cancel)) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  const JobTable& jobs = machine->tables.jobs;
  for (const JobId id : parents) {
    const JobNode* const node = jobs.Find(id);
    if (node == nullptr || node->job.travel != Travel::kEnding) {
      return Refused(OutcomeCode::kRecordChanged);
    }
  }
  Outcome outcome;
  const std::string source = machine->lanes.ThisShard();
  for (const AddressedJob& cancel : command.follow_ups) {
    outcome.items.push_back(AddFollowUp(cancel, {.source = source}, machine));
  }
  for (const JobId id : command.parents) {
    JobNode* const node = jobs.Find(id);
    ReleaseEndedParent(machine->tables.queues.FindOwner(node->job), node, machine);
  }
  return outcome;
}

}  // namespace holdfast
