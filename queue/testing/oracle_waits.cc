// The oracle's waits for the first event, and the jobs that it keeps from older workers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

uint32_t Oracle::CountChildren(const CompleteCommand& command) {
  uint32_t count = 0;
  for (const AddressedJob& job : command.follow_ups) {
    if (job.role != JobRole::kChild && job.role != JobRole::kWaitingChild) break;
    ++count;
  }
  return count;
}

bool Oracle::IsWellFormedWait(const CompleteCommand& command) const {
  if (command.mode == CompleteMode::kContinue && level_ < FeatureLevel(8))
    return command.follow_ups.empty();
  if (!command.wait.has_value()) return true;
  const SuspensionWait& wait = *command.wait;
  return command.mode == CompleteMode::kSuspend && !command.delay.has_value() &&
         wait.open_children <= 1000 && wait.wake_after <= 20'000 &&
         wait.resent <= wait.open_children && wait.resent <= CountChildren(command);
}

uint32_t Oracle::OpenAfter(const CompleteCommand& command, const Job& job) {
  uint32_t open = job.kin.open_children;
  const SuspensionWait wait = command.wait.value_or(SuspensionWait());
  if (command.mode == CompleteMode::kSuspend && command.seen_steps == job.kin.steps)
    open = wait.open_children;
  return open + CountChildren(command) - wait.resent;
}

bool Oracle::HasRoomForChildren(const CompleteCommand& command) {
  const bool has_room = std::ranges::all_of(command.follow_ups, [this](const AddressedJob& job) {
    return OutboxHasRoom("*" + std::string(job.queue));
  });
  if (!has_room) Use("suspension waits for room");
  return has_room;
}

void Oracle::SendFrom(size_t first, const CompleteCommand& command, Job* job, Outcome* outcome) {
  for (size_t i = 0; i < first; ++i) outcome->items.emplace_back().deduplicated = true;
  for (size_t i = first; i < command.follow_ups.size(); ++i) {
    const bool cancels = i >= CountChildren(command);
    if (cancels || command.mode == CompleteMode::kContinue) job->flow.needs_waits = 1;
    if (cancels) Use("parent cancels a child");
    outcome->items.push_back(
        SendToChildren(command.follow_ups[i], cancels ? 0 : job->kin.depth + 1U));
  }
}

Outcome Oracle::Continue(const CompleteCommand& command, Job* job) {
  if (!HasRoomForChildren(command)) return Just(OutcomeCode::kOutboxFull);
  Outcome outcome = AddSteps(command, job);
  if (outcome.code != OutcomeCode::kOk || level_ < FeatureLevel(8)) return outcome;
  SendFrom(0, command, job, &outcome);
  outcome.number = OutcomeNumber::OfSteps(job->kin.steps);
  return outcome;
}

void Oracle::Await(const SuspensionWait& wait, int64_t unseen, Job* job) {
  std::set<LogDuration> spans;
  if (wait.wake_in.has_value()) spans.insert(*wait.wake_in);
  if (wait.wake_at != LogTime()) spans.insert(std::max(wait.wake_at, now_) - now_);
  const LogDuration decade = LogDuration::Seconds(int64_t{3650} * 86'400);
  job->delay = spans.empty() ? LogDuration() : std::min(*spans.begin(), decade);
  if (!spans.empty() || wait.wake_after > 0) job->flow.needs_waits = 1;
  const bool is_only_timer = wait.open_children == 0 && !spans.empty();
  const bool lacks_rows =
      wait.wake_after > 0 ? unseen < wait.wake_after : job->kin.open_children > 0 || is_only_timer;
  const bool must_replay = wait.resent > 0 ? unseen != 0 : unseen < 0;
  if (!lacks_rows || must_replay || spans.contains(LogDuration()))
    return MakeReadyOrDelayed(job, LogDuration());
  if (unseen > 0) Use("stale wait goes on");
  MakeReadyOrDelayed(job, spans.empty() ? decade + decade : job->delay);
  job->flow.is_suspended = 1;
  SetRowsUntilWake(static_cast<uint32_t>(std::max<int64_t>(wait.wake_after - unseen, 0)), job);
}

bool Oracle::CountArrivedRow(Job* job) {
  const uint32_t rows = RowsUntilWake(*job);
  if (rows > 1) SetRowsUntilWake(rows - 1, job);
  if (rows == 1) Use("awaited row wakes its job");
  return rows == 1;
}

// --- Older workers.

void Oracle::PassFirstJobs(const std::set<std::string_view>& names, const ReserveCommand& command) {
  for (const std::string_view name : names) {
    const QueueRecord* const queue = Queue(name);
    if (queue == nullptr || !IsOpen(*queue)) continue;
    std::set<GroupId> passed;  // their first job stays
    for (const Job& job : Range(queue->id, JobState::kReady)) {
      const bool is_letter = AwaitsReserve(job);
      if (!is_letter && (job.flow.needs_waits == 0 || command.knows_waits))
        passed.insert(job.group);
      if (passed.contains(job.group)) continue;
      if (MachineHasGroups(name)
              ? !(is_letter ? report_->is_given_up : report_->is_set_aside)(job.id)
              : HasGroup(job) && !GroupsOf(queue->id)->HasTurn(job.group)) {
        passed.insert(job.group);
        continue;
      }
      if (is_letter) {
        Use("reserve buries a deferred letter");
        BuryJob(Find(job.id), BuriedReason::kAttemptsExhausted);
      } else {
        Use("job is set aside");
        wakeups_.insert(queue->name);
        Find(job.id)->state = JobState::kDelayed;
        Find(job.id)->due = LogTime::Never();
      }
      UpdateGroups(*queue, GroupModel::Visited::kChanged);
    }
  }
}

bool Oracle::GroupAdmitsSetAside(const Job& job) {
  const QueueOptions& options = QueueOf(job)->options;
  for (const auto& [id, other] : jobs_) {
    if (id == job.id || other.queue != job.queue || other.group != job.group) continue;
    if ((other.state == JobState::kReserved && options.group_runs) ||
        (other.state == JobState::kBuried && options.group_failure == GroupFailure::kStop) ||
        (WaitsForRetry(other) && options.group_failure != GroupFailure::kNext)) {
      return false;
    }
  }
  UpdateGroups(*QueueOf(job), GroupModel::Visited::kChanged);
  const GroupModel& groups = *GroupsOf(job.queue);
  const auto is_job = [&job](const Grant& grant) { return grant.job.id == job.id; };
  const bool granted = report_ != nullptr && std::ranges::any_of(report_->outcome.grants, is_job);
  return !groups.IsAtLimit(job.group) && groups.RateAllows(job.group, now_).value_or(granted);
}

std::optional<Outcome> Oracle::ReserveSetAside(const ReserveCommand& command) {
  const QueueRecord* queue = nullptr;
  for (const auto& [id, job] : jobs_) {
    if (!command.knows_waits || !IsSetAside(job) || !IsOpen(*QueueOf(job))) continue;
    if (std::ranges::count(command.queues, QueueOf(job)->name) == 0) continue;
    if (queue == nullptr || job.queue < queue->id) queue = QueueOf(job);
  }
  if (queue == nullptr) return std::nullopt;
  Outcome outcome;
  uint32_t visits = 0;
  for (const Job& listed : Range(queue->id, JobState::kDelayed)) {
    if (!IsSetAside(listed)) continue;
    if (++visits > command.max || !IsOpen(*queue)) break;
    Job* const job = Refreshed(listed.id);
    if (job == nullptr || !IsSetAside(*job)) continue;
    if (HasGroup(*job) && !GroupAdmitsSetAside(*job)) {
      MakeReadyOrDelayed(job, LogDuration());
      continue;
    }
    if (ExceedsReserveBytes(outcome, *job)) break;
    if (HasGroup(*job)) GroupsOf(queue->id)->Charge(job->group, now_);
    Use("job that was set aside is leased");
    outcome.grants.push_back(LeaseFor(command, job));
  }
  if (outcome.grants.empty()) outcome.code = OutcomeCode::kNothingReady;
  return outcome;
}

}  // namespace holdfast
