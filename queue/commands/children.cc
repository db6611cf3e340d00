#include "queue/commands/children.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/ended_parents.h"
#include "queue/commands/waits.h"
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

// The command's first follow-ups. Any others are cancels, or plain jobs.
uint32_t ChildrenIn(const CompleteCommand& command) {
  return static_cast<uint32_t>(
      std::ranges::count_if(command.follow_ups, IsChildRole, &AddressedJob::role));
}

// A worker that has seen every end knows better than the count which children are open.
uint32_t OpenChildrenAfter(const CompleteCommand& command, const Job& job) {
  const uint32_t children = ChildrenIn(command);
  if (command.mode != CompleteMode::kSuspend) return job.kin.open_children + children;
  if (!command.wait.has_value()) return children;
  const uint32_t open =
      command.seen_steps == job.kin.steps ? command.wait->open_children : job.kin.open_children;
  return open + children - command.wait->resent;
}

StepObstacle CheckStepLimits(const CompleteCommand& command, const Job& job) {
  const uint64_t ends = OpenChildrenAfter(command, job);
  if (ends > kChildrenMax) {
    return {OutcomeCode::kTooManySteps, "the job would have more than 1000 open children"};
  }
  if (command.steps.empty()) return {};
  uint64_t bytes = job.kin.step_bytes;
  for (const std::string_view step : command.steps) bytes += CountedBytesOfStep(step);
  if (job.kin.steps + command.steps.size() + ends > kStepRowsMax) {
    return {OutcomeCode::kTooManySteps,
            "the job would have more than 20000 rows of steps, where a call takes two; "
            "nest the work in children, or continue in a follow-up"};
  }
  // Kept steps must not take the handler's room. Only their upper bound is known.
  if (bytes <= kStepBytesMax + (job.flow.has_kept_steps != 0 ? kStepBytesWithKeptMax : 0))
    return {};
  return {OutcomeCode::kTooManySteps,
          "the job's steps would have more than 64 MiB; pass references instead of data"};
}

StepObstacle FindStepObstacle(const CompleteCommand& command, const QueueState& queue,
                              const Job& job, const MachineParts& machine) {
  if (job.kin.depth == kDepthMax && ChildrenIn(command) > 0) {
    return {OutcomeCode::kTooManySteps, "the job is 15 levels deep, so it cannot have children"};
  }
  if (HasGroup(job) && queue.record.options.group_failure != GroupFailure::kNext) {
    const std::string& group = machine.tables.groups.Find(job.group)->record.name;
    for (const AddressedJob& child : command.follow_ups) {
      if (!IsChildRole(child.role)) continue;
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

// Appends the command's steps, and counts its children.
// REQUIRES: the job is unlinked, or being changed in place.
void StoreStepsOf(const CompleteCommand& command, QueueState* queue, Job* job,
                  MachineParts* machine) {
  job->kin.open_children = OpenChildrenAfter(command, *job);
  for (const std::string_view step : command.steps) AppendStep(step, queue, job, machine);
  // An older worker would send these children again, or wait for the cancelled ones.
  const bool is_new_use =
      command.mode == CompleteMode::kContinue
          ? !command.follow_ups.empty()
          : command.wait.has_value() && ChildrenIn(command) < command.follow_ups.size();
  if (is_new_use) job->flow.needs_waits = 1;
}

// Returns the command's outcome. Its first `dropped` follow-ups count as deduplicated.
Outcome SendChildren(const CompleteCommand& command, size_t dropped, const Job& job,
                     MachineParts* machine) {
  Outcome outcome = OutcomeOfHeld(job);
  const std::string source = machine->lanes.ThisShard();
  for (size_t i = 0; i < command.follow_ups.size(); ++i) {
    const AddressedJob& next = command.follow_ups[i];
    const bool cancels = next.role == JobRole::kCancel;
    const FollowUpTerms terms = {
        .source = source,
        .depth = cancels ? 0 : job.kin.depth + 1U,
        .may_inherit = job.flow.has_kept_steps != 0 && job.kicks != 0,
        .awaits_descendants =
            !cancels && (job.flow.has_on_abort != 0 || job.flow.awaits_descendants != 0)};
    bool adds = i >= dropped;
    if (cancels && MutantIs(Mutant::kWaitCancelIgnored)) adds = false;
    outcome.items.push_back(adds ? AddFollowUp(next, terms, machine)
                                 : ItemOutcome{.deduplicated = true, .job = {}, .due = {}});
  }
  return outcome;
}

// True if a suspension that has seen all rows repeats children, or disagrees with their count.
bool MayLeaveStrays(const CompleteCommand& command, const Job& job) {
  const SuspensionWait wait = command.wait.value_or(SuspensionWait());
  return wait.resent != 0 || wait.open_children != job.kin.open_children;
}

// The child's end, without its steps unless the parent has room for them. The parent's number of
// kicks follows them, so that the leader can tell whether a kick has come since.
std::string AdmitKeptSteps(const Arrival& arrival, JobNode* node, MachineParts* machine) {
  std::string step(arrival.step);
  if (!arrival.kept_bytes.has_value()) return step;
  const uint32_t kept = *arrival.kept_bytes;
  Job& job = node->job;
  if (kept == 0 || job.kin.step_bytes + step.size() > kStepBytesWithKeptMax) {
    step.resize(step.size() - kept);
  } else {
    PutFixed32(&step, job.kicks);
  }
  machine->lifecycle.ChangeInPlace(machine->tables.queues.FindOwner(job), node,
                                   [&] { job.flow.has_kept_steps = 1; });
  return step;
}

OutcomeCode DeliverResult(const Arrival& arrival, MachineParts* machine) {
  JobNode* node = machine->tables.jobs.Find(arrival.parent);
  // Once it is collected, a purged parent may wait for this end.
  if (node != nullptr && MayHaveChildren(node->job) && machine->globals.level() >= kLevelOfWaits &&
      machine->tables.queues.FindOwner(node->job) == nullptr) {
    machine->lifecycle.DeletePurged(node);
    node = machine->tables.jobs.Find(arrival.parent);
  }
  if (node == nullptr) return OutcomeCode::kOk;
  Job& job = node->job;
  if (IsHidden(job)) {
    if (job.travel != Travel::kEnding || job.flow.awaits_descendants == 0) return OutcomeCode::kOk;
    DeliverToEndedParent(AdmitKeptSteps(arrival, node, machine), node, machine);
    return OutcomeCode::kOk;
  }
  QueueState* const queue = machine->tables.queues.FindOwner(job);
  // After a forced recovery that has reused ids, this may be an unrelated job.
  if (queue == nullptr || (job.kin.steps == 0 && job.kin.open_children == 0))
    return OutcomeCode::kOk;
  if (MutantIs(Mutant::kResultNeedsRoom) && !HasRoomForJob(queue->record)) {
    return OutcomeCode::kQueueFullJobs;
  }
  AppendArrivedStep(AdmitKeptSteps(arrival, node, machine), ArrivedRow::kEnd, queue, node, machine);
  return OutcomeCode::kOk;
}

void DeliverCancel(const AddressedJob& cancel, MachineParts* machine) {
  QueueState* const queue = machine->tables.queues.Find(cancel.queue);
  if (queue == nullptr) return;
  JobNode* const node =
      machine->lifecycle.BringUpToDate(FindLiveChild(*queue, cancel.spec.dedup_key, *machine));
  if (node == nullptr) return;
  if (cancel.spec.priority == kAwaitedCancelPriority && machine->globals.level() >= kLevelOfWaits) {
    machine->lifecycle.ChangeInPlace(queue, node, [&] { node->job.flow.awaits_descendants = 1; });
  }
  machine->lifecycle.Cancel(queue, node, 0);
}

// The rows keep their times, because timers count from those.
void GiveInheritedSteps(const std::vector<StepRow>& rows, JobNode* node, MachineParts* machine) {
  Job& job = node->job;
  QueueState* const queue = machine->tables.queues.FindOwner(job);
  machine->lifecycle.ChangeInPlace(queue, node, [&] {
    for (const StepRow& row : rows) {
      machine->lifecycle.changes().Stepped(job.id, job.kin.steps++, row);
      job.kin.step_bytes += CountedBytesOfStep(row.step);
      if (NeedsWaits(KindOfStep(row.step))) job.flow.needs_waits = 1;
    }
    AddBytes(queue, job, job.kin.step_bytes);
    // Its own failed children are repeated in the same way.
    job.kicks = 1;
    job.flow.has_kept_steps = 1;
  });
}

}  // namespace

bool AreValidSteps(const CompleteCommand& command) {
  if (command.steps.size() > (command.mode == CompleteMode::kDelete ? 0 : kStepRowsMax))
    return false;
  if (command.progress.has_value() && !command.progress->fits()) return false;
  if (!command.wait.has_value()) return true;
  const SuspensionWait& wait = *command.wait;
  return command.mode == CompleteMode::kSuspend && !command.delay.has_value() &&
         wait.open_children <= kChildrenMax && wait.wake_after <= kStepRowsMax &&
         wait.resent <= std::min(wait.open_children, ChildrenIn(command)) &&
         wait.wake_in.value_or(LogDuration()) >= LogDuration();
}

OutcomeCode CheckChildren(const CompleteCommand& command, const MachineParts& machine) {
  const std::vector<AddressedJob>& jobs = command.follow_ups;
  const size_t children = ChildrenIn(command);
  const bool continues = command.mode == CompleteMode::kContinue;
  if (children > (command.delay.has_value() ? 0 : kChildrenMax) ||
      jobs.size() - children > (continues || command.wait.has_value() ? kChildrenMax : 0) ||
      (continues && !jobs.empty() && machine.globals.level() < kLevelOfWaits)) {
    return OutcomeCode::kInvalidArgument;
  }
  OutcomeCode code = OutcomeCode::kOk;
  for (size_t i = 0; i < jobs.size(); ++i) {
    if ((i >= children && jobs[i].role != JobRole::kCancel) || !CanArrive(jobs[i]) ||
        ParentInKey(jobs[i].spec.dedup_key) != command.held.job) {
      return OutcomeCode::kInvalidArgument;
    }
    if (!machine.outbox.HasRoomForChild(jobs[i].queue)) code = OutcomeCode::kOutboxFull;
  }
  return code;
}

Outcome AddSteps(const CompleteCommand& command, QueueState* queue, JobNode* node,
                 MachineParts* machine) {
  Job& job = node->job;
  const StepObstacle obstacle = FindStepObstacle(command, *queue, job, *machine);
  if (obstacle.code != OutcomeCode::kOk) return BuryAtObstacle(command.held, obstacle, machine);
  machine->lifecycle.ChangeInPlace(queue, node,
                                   [&] { StoreStepsOf(command, queue, &job, machine); });
  if (command.mode != CompleteMode::kContinue) return OutcomeOfHeld(job);
  Outcome outcome = SendChildren(command, 0, job, machine);
  if (machine->globals.level() >= kLevelOfWaits) {
    outcome.number = OutcomeNumber::OfSteps(job.kin.steps);
  }
  return outcome;
}

Outcome Suspend(const CompleteCommand& command, QueueState* queue, JobNode* node,
                MachineParts* machine) {
  Job& job = node->job;
  const int64_t unseen = int64_t{job.kin.steps} - command.seen_steps;
  const bool is_current = unseen == 0 || MutantIs(Mutant::kStaleSuspendAccepted);
  const bool stores = is_current || command.wait.has_value();
  const StepObstacle obstacle =
      stores ? FindStepObstacle(command, *queue, job, *machine) : StepObstacle();
  if (obstacle.code != OutcomeCode::kOk) return BuryAtObstacle(command.held, obstacle, machine);
  Lifecycle& lifecycle = machine->lifecycle;
  machine->notices.NoteSettled(job);
  lifecycle.Unlink(queue, node);
  lifecycle.FreeKeyInReserve(queue, &job);
  job.attempts = job.failures = job.losses = 0;
  if (command.progress.has_value() && queue->record.push == nullptr) {
    lifecycle.SetNote(queue, &job, JobNote::OfProgress(machine->now(), *command.progress));
    machine->notices.Tell(job.id, JobNews::Kind::kProgress);
  }
  const size_t all = command.follow_ups.size();
  if (!stores) {
    lifecycle.MakeReady(queue, node);
    return SendChildren(command, all, job, machine);
  }
  // A child that is sent again may have ended in an unseen row.
  size_t dropped = is_current ? 0 : command.wait.value_or(SuspensionWait()).resent;
  if (!is_current && MutantIs(Mutant::kStaleWaitDropsChildren)) dropped = all;
  if (is_current) job.flow.resends_children = 0;
  if (is_current && MayLeaveStrays(command, job)) {
    job.kin.has_strays = 1;
    if (MutantIs(Mutant::kResentChildDropped)) dropped = all;
  }
  StoreStepsOf(command, queue, &job, machine);
  if (command.wait.has_value()) {
    BeginWait(*command.wait, unseen, queue, node, machine);
  } else {
    job.delay = command.delay.value_or(LogDuration());
    lifecycle.MakeReadyAt(queue, node, machine->now() + (all == 0 ? job.delay : kSuspensionSpan));
  }
  // Only a job that lives on messages has this count, and only that can fill up in silence.
  const bool is_filling =
      command.unread.has_value() && !IsRestart(command) &&
      machine->globals.level() >= kLevelOfSuccessors &&
      (job.kin.steps >= kStepRowsMax / 2 || job.kin.step_bytes >= kStepBytesMax / 2);
  Outcome outcome = SendChildren(command, dropped, job, machine);
  if (is_filling) outcome.warnings.push_back({WarningCause::kStepsNearLimit, queue->record.name});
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
    item = Arrive(arrival.job, TermsOfChild(arrival.job, arrival.depth, arrival.awaits_descendants),
                  machine);
    if (item.code == OutcomeCode::kOk && !item.deduplicated && !arrival.inherited.empty()) {
      GiveInheritedSteps(arrival.inherited, machine->tables.jobs.Find(item.job), machine);
    }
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

}  // namespace holdfast
