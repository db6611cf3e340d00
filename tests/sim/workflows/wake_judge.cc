#include "tests/sim/workflows/wake_judge.h"

#include <algorithm>
#include <string>

#include "queue/model/hand_out_limits.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kNoLostWake[] = "no wake is lost";
constexpr char kNoEarlyTimer[] = "no timer fires early";

bool IsFreeToLease(const WorkflowMember& member, const Machine& machine) {
  return !HasGroup(member.row) &&
         HandOutRoom(*machine.FindQueue(member.row.queue), machine.now()) > 0;
}

}  // namespace

void WakeJudge::Before(const AppliedCommand& command) {
  if (const auto* const by_id = EffectiveBody<KickJobsCommand>(command)) {
    WorkflowMember& member = members_.at(by_id->jobs[0]);
    member.may_run_early = true;
    if (IsSuspended(member.row)) ++member.forced_wakes;
  } else if (const auto* const kick = EffectiveBody<KickCommand>(command)) {
    for (const auto& [id, wait] : waits_) {
      WorkflowMember& member = members_.at(id);
      if (!wait.is_sleep || !member.is_queued() || member.queue != kick->queue) continue;
      member.may_run_early |= kick->takes_sleepers;
      if (!kick->takes_sleepers) ++client_.stats().skipped_sleepers;
    }
  } else if (const auto* const complete = EffectiveBody<CompleteCommand>(command)) {
    if (complete->mode == CompleteMode::kSuspend) {
      BeginWait(*complete, command.now);
    } else if (!complete->follow_ups.empty()) {
      marked_.insert(complete->held.job);
    }
  }
}

void WakeJudge::BeginWait(const CompleteCommand& suspension, LogTime now) {
  const JobId id = suspension.held.job;
  WorkflowMember& member = members_.at(id);
  const SuspensionWait asked = suspension.wait.value_or(SuspensionWait());
  member.Expect(asked.resent == 0 || member.may_run_early, "no child runs twice after a wake",
                client_);
  if (suspension.seen_steps == member.steps.size()) {
    ++client_.stats().suspensions;
    member.may_run_early = false;
  } else if (suspension.wait.has_value()) {
    ++client_.stats().stale_waits;
  } else {
    ++client_.stats().stale_suspensions;
    waits_[id] = {.rows = 0};
    return;
  }
  if (suspension.delay.has_value()) {
    waits_[id] = {.due = now + *suspension.delay, .is_sleep = true};
    return;
  }
  Wait& wait = waits_[id] = {};
  if (asked.wake_at != LogTime()) wait.due = asked.wake_at;
  if (asked.wake_in.has_value()) wait.due = std::min(wait.due, now + *asked.wake_in);
  if (asked.wake_after != 0) {
    wait.rows = suspension.seen_steps + suspension.steps.size() + asked.wake_after;
  } else {
    wait.ends_with_children =
        !asked.has_time() || asked.open_children != 0 || !suspension.follow_ups.empty();
  }
  if (asked.wake_after != 0 || asked.has_time()) marked_.insert(id);
}

void WakeJudge::After(const AppliedCommand& command, const Machine& machine) {
  for (const AppliedCommand::NewStep& added : command.steps) {
    const WorkflowMember& member = members_.at(added.job);
    const StepView step = DecodeStep(added.step).value();
    if (step.kind > StepKind::kReset && step.kind != StepKind::kMessage) marked_.insert(added.job);
    if (step.kind == StepKind::kFired) {
      ++client_.stats().fired_timers;
      member.Expect(member.fold.DueOf(std::string(step.name)) <= command.now, kNoEarlyTimer,
                    client_);
    } else if (step.kind == StepKind::kValue) {
      member.Expect(member.row.failures == 0 && member.row.losses == 0,
                    "a stored value resets the failures", client_);
    }
  }
  const auto* const reserve = AppliedBody<ReserveCommand>(command);
  if (reserve != nullptr && !reserve->knows_waits) JudgeOldReserve(*reserve, command, machine);
}

void WakeJudge::JudgeOldReserve(const ReserveCommand& reserve, const AppliedCommand& command,
                                const Machine& machine) const {
  if (command.outcome.replayed) return;
  for (const Grant& grant : command.outcome.grants) {
    members_.at(grant.job.id)
        .Expect(!marked_.contains(grant.job.id), "an old worker gets no new rows", client_);
  }
  for (const AppliedCommand::JobChange& change : command.jobs) {
    const WorkflowMember& member = members_.at(change.id);
    if (!member.is_queued() || !IsSetAside(member.row)) continue;
    ++client_.stats().jobs_set_aside;
    member.Expect(marked_.contains(change.id), "straight code runs on any worker", client_);
  }
  if (command.outcome.code != OutcomeCode::kNothingReady) return;
  for (const auto& [id, member] : members_) {
    if (!member.is_queued() || member.row.state != JobState::kReady) continue;
    if (std::ranges::count(reserve.queues, member.queue) == 0) continue;
    member.Expect(!IsFreeToLease(member, machine), "a job with new rows blocks no old worker",
                  client_);
  }
}

void WakeJudge::JudgeJob(const WorkflowMember& member, LogTime now, const Machine& machine) {
  const Job& row = member.row;
  if (IsSetAside(row) && IsFreeToLease(member, machine)) {
    available_since_.try_emplace(row.id, client_.now());
  } else {
    available_since_.erase(row.id);
  }
  const auto found = waits_.find(row.id);
  if (found == waits_.end()) return member.Expect(!IsSuspended(row), kNoLostWake, client_);
  const Wait wait = found->second;
  const bool has_rows = member.steps.size() >= wait.rows;
  const bool has_event = has_rows || (wait.ends_with_children && member.fold.open().empty());
  if (row.state == JobState::kDelayed && !IsSetAside(row)) {
    return member.Expect(!has_event && row.due <= wait.due, kNoLostWake, client_);
  }
  waits_.erase(found);
  if (has_rows && !member.fold.open().empty() && !member.may_run_early) ++client_.stats().row_wakes;
  member.Expect(has_event || wait.due <= now || member.may_run_early,
                wait.due == LogTime::Never() ? "no parent runs early" : kNoEarlyTimer, client_);
}

void WakeJudge::JudgeIdleWorker(SimTime since) const {
  for (const auto& [id, available] : available_since_) {
    const WorkflowMember& member = members_.at(id);
    member.Expect(!member.is_queued() || available > since,
                  "a new worker gets the jobs that are set aside", client_);
  }
}

}  // namespace holdfast::sim
