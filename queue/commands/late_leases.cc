// Leases that have ended, but whose token is still the job's latest (LeaseRule).

#include <algorithm>
#include <cstdint>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/reserve.h"
#include "queue/model/group_rules.h"
#include "queue/model/job_views.h"
#include "queue/model/lost_jobs.h"

namespace holdfast {
namespace {

OutcomeCode CheckResumable(const QueueState& queue, const Job& job, const MachineParts& machine) {
  const QueueOptions& options = queue.record.options;
  // A token never goes back, and another worker may have the jobs before this one in its run.
  if (job.undelivered != 0 || (HasGroup(job) && options.group_runs)) {
    return OutcomeCode::kLeaseInvalid;
  }
  if (!IsUnderReservedCap(queue)) return OutcomeCode::kReservedCap;
  if (!HasGroup(job)) return OutcomeCode::kOk;
  const GroupState group =
      CurrentStateOf(machine.tables.groups.Find(job.group)->record, *queue.record.groups);
  return GroupLimitRoom(group, options) == 0 ? OutcomeCode::kReservedCap : OutcomeCode::kOk;
}

// The lapse has counted a failure or a loss, unless a kick has reset both. If the job has had both
// kinds of lapse, it cannot tell which came last, but only their sum can bury it.
void TakeBackLapse(Job* job) {
  if (job->losses > 0 && (job->timeouts == 0 || job->failures == 0)) {
    --job->losses;
  } else if (job->failures > 0) {
    --job->failures;
  }
}

}  // namespace

OutcomeCode CheckLateLease(LeaseToken token, JobNode* node, MachineParts* machine) {
  if (machine->lifecycle.BringUpToDate(node) == nullptr) return OutcomeCode::kJobNotFound;
  const Job& job = node->job;
  const bool waits = job.state == JobState::kReady || job.state == JobState::kDelayed;
  const bool is_latest = IsLatestToken(job, token) || MutantIs(Mutant::kLateLeaseIgnoresToken);
  const bool is_above_floor =
      token > machine->globals.token_floor() || MutantIs(Mutant::kLateLeaseBelowFloor);
  return waits && is_latest && is_above_floor ? OutcomeCode::kOk : OutcomeCode::kLeaseInvalid;
}

OutcomeCode CheckLapsedLease(LeaseToken token, JobNode* node, MachineParts* machine) {
  if (machine->lifecycle.BringUpToDate(node) == nullptr) return OutcomeCode::kJobNotFound;
  const bool may_finish = IsLapsedLease(node->job, token) &&
                          token > machine->globals.token_floor() &&
                          !MutantIs(Mutant::kLapsedLeaseRefused);
  return may_finish ? OutcomeCode::kOk : OutcomeCode::kLeaseInvalid;
}

OutcomeCode DisownLapsedLease(LeaseToken token, JobNode* node, MachineParts* machine) {
  if (machine->globals.level() < kLevelOfLapsedLeases) return OutcomeCode::kLeaseInvalid;
  if (machine->lifecycle.BringUpToDate(node) == nullptr) return OutcomeCode::kJobNotFound;
  // A later hand-out may yet prove undelivered, and then the token is the latest again.
  Job& job = node->job;
  const uint64_t later = job.undelivered + (job.state == JobState::kReserved ? 1 : 0);
  if (job.has_lapsed && job.token.value() - later == token.value() &&
      !MutantIs(Mutant::kFailedLeaseLapses)) {
    machine->lifecycle.ChangeInPlace(machine->tables.queues.FindOwner(job), node,
                                     [&job] { job.has_lapsed = false; });
  }
  return OutcomeCode::kLeaseInvalid;
}

void RetieLapsedJob(QueueState* queue, JobNode* node, MachineParts* machine) {
  if (node->job.state != JobState::kBuried || !IsInBatch(node->job)) return;
  machine->lifecycle.ChangeInPlace(
      queue, node, [&] { RetieUnburied(&node->job, &machine->tables, machine->now()); });
}

OutcomeCode ResumeLease(QueueState* queue, JobNode* node, LogDuration lease,
                        MachineParts* machine) {
  Job& job = node->job;
  const OutcomeCode code = CheckResumable(*queue, job, *machine);
  if (code != OutcomeCode::kOk) return code;
  machine->lifecycle.Unlink(queue, node);
  const bool has_counted = job.failures > 0 && uint64_t{job.failures} + job.losses >= job.attempts;
  if (has_counted && !MutantIs(Mutant::kLateTouchKeepsFailure)) --job.failures;
  job.state = JobState::kReserved;
  job.has_lapsed = false;
  job.current_lease = lease == LogDuration() ? job.lease : lease;
  job.due = machine->now() + job.current_lease;
  machine->lifecycle.Link(queue, node);
  return OutcomeCode::kOk;
}

LogTime EndOfRun(const AdoptCommand& command, const Job& job, LogTime now) {
  const bool is_reserved = job.state == JobState::kReserved;
  const LogDuration granted = is_reserved ? job.current_lease : job.lease;
  const LogDuration run = command.or_lease ? std::max(command.run, granted) : command.run;
  if (MutantIs(Mutant::kAdoptionRestartsRunTime)) return now + run;
  return (is_reserved ? StartOfLease(job) : job.started) + run;
}

OutcomeCode ResumeLapsedLease(const AdoptCommand& command, QueueState* queue, JobNode* node,
                              MachineParts* machine) {
  Job& job = node->job;
  const LogTime end = EndOfRun(command, job, machine->now());
  if (job.state == JobState::kBuried || job.started == LogTime() || end <= machine->now()) {
    return OutcomeCode::kLeaseInvalid;
  }
  const OutcomeCode code = CheckResumable(*queue, job, *machine);
  if (code != OutcomeCode::kOk) return code;
  machine->lifecycle.Unlink(queue, node);
  TakeBackLapse(&job);
  job.state = JobState::kReserved;
  job.has_lapsed = false;
  job.current_lease = job.lease;
  job.due = end;
  AsReserved(job).SetHolder(command.holder);
  if (IsLastTry(machine->globals.RetryPolicyOf(queue->record.options), job)) {
    AsReserved(job).MarkLastTry();
  }
  machine->lifecycle.Link(queue, node);
  return OutcomeCode::kOk;
}

}  // namespace holdfast
