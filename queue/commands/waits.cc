#include "queue/commands/waits.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

bool WakesAtRow(const Job& job, ArrivedRow row) {
  if (!IsSuspended(job)) return false;
  if (RowsUntilWake(job) != 0 && MutantIs(Mutant::kRowWakeLost)) return false;
  if (RowsUntilWake(job) != 0) return RowsUntilWake(job) == 1;
  return row == ArrivedRow::kEnd &&
         job.kin.open_children <= (MutantIs(Mutant::kWakesOneEarly) ? 2 : 1);
}

// REQUIRES: wait.has_time().
LogDuration TimeUntilWake(const SuspensionWait& wait, LogTime now) {
  LogTime due = now + std::min(wait.wake_in.value_or(kTimerLongest), kTimerLongest);
  if (wait.wake_at != LogTime()) due = std::clamp(wait.wake_at, now, due);
  if (MutantIs(Mutant::kTimerWakesEarly)) return LogDuration::Micros((due - now).micros() / 2);
  return due - now;
}

bool HasAwaitedRows(const SuspensionWait& wait, int64_t unseen, const Job& job) {
  // The worker must read the rows again, or send its open children again.
  if (unseen < 0 || (unseen > 0 && wait.resent > 0)) return true;
  if (wait.wake_after != 0) return unseen >= wait.wake_after;
  return job.kin.open_children == 0 && (wait.open_children != 0 || !wait.has_time());
}

}  // namespace

void AppendStep(std::string_view step, QueueState* queue, Job* job, MachineParts* machine) {
  machine->lifecycle.changes().Stepped(job->id, job->kin.steps,
                                       {.time = machine->now(), .step = std::string(step)});
  ++job->kin.steps;
  job->kin.step_bytes += CountedBytesOfStep(step);
  AddBytes(queue, *job, CountedBytesOfStep(step));
  if (machine->globals.level() < kLevelOfWaits) return;
  if (NeedsWaits(KindOfStep(step))) job->flow.needs_waits = 1;
  if (KindOfStep(step) == StepKind::kOnAbort) job->flow.has_on_abort = 1;
  if (MutantIs(Mutant::kValueKeepsFailures)) return;
  if (KindOfStep(step) == StepKind::kValue) job->failures = job->losses = 0;
}

void AppendArrivedStep(std::string_view step, ArrivedRow row, QueueState* queue, JobNode* node,
                       MachineParts* machine) {
  Job& job = node->job;
  const std::function<void()> append = [&] {
    if (row == ArrivedRow::kEnd && job.kin.open_children != 0) --job.kin.open_children;
    if (RowsUntilWake(job) > 1) SetRowsUntilWake(RowsUntilWake(job) - 1, &job);
    if (job.kin.steps == kArrivedStepRowsMax || job.kin.step_bytes >= kArrivedStepBytesMax) return;
    AppendStep(step, queue, &job, machine);
    if (MutantIs(Mutant::kResultDeliveredTwice)) AppendStep(step, queue, &job, machine);
  };
  if (!WakesAtRow(job, row)) return machine->lifecycle.ChangeInPlace(queue, node, append);
  machine->lifecycle.Unlink(queue, node);
  append();
  if (MutantIs(Mutant::kWakeResendsChildren)) job.flow.resends_children = 1;
  machine->lifecycle.MakeReady(queue, node);
}

void BeginWait(const SuspensionWait& wait, int64_t unseen, QueueState* queue, JobNode* node,
               MachineParts* machine) {
  Job& job = node->job;
  if (MutantIs(Mutant::kUnseenRowsIgnored)) unseen = 0;
  if (wait.wake_after != 0 || wait.has_time()) job.flow.needs_waits = 1;
  job.delay = wait.has_time() ? TimeUntilWake(wait, machine->now()) : LogDuration();
  if (HasAwaitedRows(wait, unseen, job) || (wait.has_time() && job.delay == LogDuration())) {
    return machine->lifecycle.MakeReady(queue, node);
  }
  if (MutantIs(Mutant::kTimeWakeLost)) job.delay = LogDuration();
  const auto rows = static_cast<uint32_t>(wait.wake_after == 0 ? 0 : wait.wake_after - unseen);
  const LogDuration span = job.delay == LogDuration() ? kSuspensionSpan : job.delay;
  // Every change of state clears the mark, so the mark comes second.
  machine->lifecycle.MakeReadyAt(queue, node, machine->now() + span);
  machine->lifecycle.Unlink(queue, node);
  job.flow.is_suspended = 1;
  SetRowsUntilWake(rows, &job);
  machine->lifecycle.Link(queue, node);
}

}  // namespace holdfast
