// What the holder of a lease may do with the job: delete, release, touch, bury or return it. Also
// deleting by id, without a lease.

#include <algorithm>
#include <set>
#include <string>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/history.h"
#include "queue/model/lost_jobs.h"
#include "queue/model/retry_delay.h"

namespace holdfast {
namespace {

// As CheckLateLease, for LeaseRule::kIssued.
OutcomeCode CheckIssuedToken(LeaseToken token, JobNode* node, MachineParts* machine) {
  if (MutantIs(Mutant::kEarlierTokenIgnored)) return CheckLateLease(token, node, machine);
  if (machine->lifecycle.BringUpToDate(node) == nullptr) return OutcomeCode::kJobNotFound;
  const Job& job = node->job;
  const LeaseToken highest = std::max(job.token, machine->globals.token_floor());
  const bool was_issued = job.reserves > 0 && token != LeaseToken() && token <= highest;
  if (!was_issued && !MutantIs(Mutant::kAnyTokenDeletes)) return OutcomeCode::kLeaseInvalid;
  return job.is_cancelled ? OutcomeCode::kJobNotFound : OutcomeCode::kOk;
}

// Only a delete has LeaseRule::kIssued.
LeaseRule WithoutIssued(LeaseRule rule) {
  return rule == LeaseRule::kIssued ? LeaseRule::kValid : rule;
}

// What a command does with a lease that is not valid, unless its LeaseRule accepts it.
enum class IfLapsed : uint8_t { kRefuse, kAccept, kDisown };

struct LeaseTest {
  LeaseRule rule = LeaseRule::kValid;
  IfLapsed lapsed = IfLapsed::kRefuse;
};

// For a lease of `node` that FindLease has found invalid. The job may be gone unless this is kOk.
OutcomeCode CheckEndedLease(const LeaseRef& lease, LeaseTest test, JobNode* node,
                            MachineParts* machine) {
  if (test.lapsed == IfLapsed::kDisown &&
      DisownLapsedLease(lease.token, node, machine) == OutcomeCode::kJobNotFound) {
    return OutcomeCode::kJobNotFound;
  }
  if (test.rule == LeaseRule::kLatest) {
    const OutcomeCode code = CheckLateLease(lease.token, node, machine);
    if (code != OutcomeCode::kLeaseInvalid) return code;
  }
  if (test.rule == LeaseRule::kIssued) return CheckIssuedToken(lease.token, node, machine);
  return test.lapsed == IfLapsed::kAccept ? CheckLapsedLease(lease.token, node, machine)
                                          : OutcomeCode::kLeaseInvalid;
}

// Calls `settle(queue, node, item, place)` for the job of each lease that `test` accepts.
template <class Settle>
Outcome UseEachLease(const LeaseRefs& leases, LeaseTest test, MachineParts* machine,
                     Settle settle) {
  if (leases.size() > kItemsPerCommandMax) return Refused(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  outcome.items.reserve(leases.size());
  for (const LeaseRef& lease : leases) {
    ItemOutcome item;
    item.job = lease.job;
    QueueState* queue = nullptr;
    JobNode* node = nullptr;
    item.code = FindLease(lease, *machine, &queue, &node);
    if (item.code == OutcomeCode::kLeaseInvalid) {
      item.code = CheckEndedLease(lease, test, node, machine);
    }
    if (item.code == OutcomeCode::kOk) settle(queue, node, &item, outcome.items.size());
    outcome.items.push_back(item);
  }
  Summarise(&outcome);
  return outcome;
}

// The same for a command that ends the leases. A cancelled job finishes instead.
template <class Settle>
Outcome SettleEach(const LeaseRefs& leases, LeaseTest test, MachineParts* machine, Settle settle) {
  const auto end = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t place) {
    if (!node->job.is_cancelled) return settle(queue, node, item, place);
    machine->lifecycle.EndCancelled(queue, node);
    item->code = OutcomeCode::kJobNotFound;
  };
  return UseEachLease(leases, test, machine, end);
}

bool AreValidResults(const DeleteCommand& command) {
  return command.worker.size() <= kWorkerNameBytesMax &&
         (command.results.empty() || (command.results.size() == command.leases.size() &&
                                      std::ranges::all_of(command.results, &ResultView::fits)));
}

// See ReleaseCommand::backs_off.
LogDuration BackoffOfReturn(const ReleaseCommand& command, const QueueState& queue, const Job& job,
                            const MachineParts& machine) {
  const uint64_t free = uint64_t{job.failures} + job.losses + kFreeReleases;
  if (!command.backs_off || command.delay.has_value() || job.state != JobState::kReserved ||
      job.attempts <= free) {
    return {};
  }
  return RetryDelay(machine.globals.RetryPolicyOf(queue.record.options),
                    static_cast<uint32_t>(job.attempts - free));
}

void CountFailure(const FailureText& failure, QueueState* queue, Job* job, MachineParts* machine) {
  ++job->failures;
  if (machine->globals.level() >= kLevelOfFailureTotals) ++queue->record.total_failed;
  machine->lifecycle.RecordFailure(queue, job, FailureCause::kFailed, failure);
}

// Gives an unlinked job its state after a release, and counts the failure, if there is one.
void PlaceReleased(const ReleaseCommand& command, QueueState* queue, JobNode* node,
                   MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  Job& job = node->job;
  const LogTime due = machine->now() + command.delay.value_or(LogDuration());
  if (command.mode != ReleaseMode::kFail) {
    return lifecycle.MakeReadyAt(queue, node,
                                 due + BackoffOfReturn(command, *queue, job, *machine));
  }
  if (job.state != JobState::kReserved && !MutantIs(Mutant::kLateReleaseFailsAgain)) {
    if (job.state == JobState::kReady && !command.delay.has_value()) {
      return lifecycle.Link(queue, node);
    }
    return lifecycle.MakeReadyAt(queue, node, command.delay.has_value() ? due : job.due);
  }
  CountFailure(command.failure, queue, &job, machine);
  const bool exhausted = IsExhausted(machine->globals.RetryPolicyOf(queue->record.options), job);
  if (exhausted || !command.delay.has_value()) return lifecycle.Retry(queue, node);
  lifecycle.MakeReadyAt(queue, node, due);
}

// The mutant.
void ReplaceResults(const DeleteCommand& command, MachineParts* machine) {
  for (size_t place = 0; place < command.results.size(); ++place) {
    JobNode* const node = machine->tables.jobs.Find(command.leases[place].job);
    if (node == nullptr || node->job.ending != Ending::kDone) continue;
    QueueState* const history = machine->tables.queues.FindOwner(node->job);
    if (history == nullptr) continue;
    const ResultView& result = command.results[place];
    machine->lifecycle.Unlink(history, node);
    machine->lifecycle.SetNote(history, &node->job,
                               JobNote{.result = result.kind,
                                       .value = std::string(result.value),
                                       .worker = std::string(command.worker)});
    machine->lifecycle.Link(history, node);
  }
}

}  // namespace

OutcomeCode FindLease(const LeaseRef& lease, const MachineParts& machine, QueueState** queue,
                      JobNode** node) {
  *node = machine.FindNamedJob(lease.job);
  if (*node == nullptr) return OutcomeCode::kJobNotFound;
  const Job& job = (*node)->job;
  *queue = machine.tables.queues.FindOwner(job);
  if (*queue == nullptr) return OutcomeCode::kJobNotFound;
  const bool its_lease = job.token == lease.token || MutantIs(Mutant::kLeaseSurvivesToken);
  // A job stays reserved below the floor only if damage hid it from the recovery.
  const bool is_above_floor =
      job.token > machine.globals.token_floor() || MutantIs(Mutant::kLeaseBelowFloor);
  const bool valid = job.state == JobState::kReserved && its_lease && is_above_floor &&
                     machine.now() < job.due && !machine.tables.holders.IsClosed(job.holder);
  return valid ? OutcomeCode::kOk : OutcomeCode::kLeaseInvalid;
}

Outcome Execute(const DeleteCommand& command, MachineParts* machine) {
  if (!AreValidResults(command)) return Refused(OutcomeCode::kInvalidArgument);
  if (MutantIs(Mutant::kResultFromExpiredLease)) ReplaceResults(command, machine);
  Lifecycle& lifecycle = machine->lifecycle;
  JobExit exit = {.ending = Ending::kDone, .worker = command.worker};
  const auto remove = [&](QueueState* queue, JobNode* node, ItemOutcome*, size_t place) {
    const Job& job = node->job;
    if (job.state == JobState::kReserved && job.token != command.leases[place].token) {
      machine->notices.NoteEnded(job, EndedLease::Why::kDeleted);
    } else if (job.state == JobState::kReserved) {
      machine->notices.NoteSettled(job);
      machine->tables.queues.TimesOf(queue).run.Add(machine->now() - StartOfLease(job));
    }
    if (command.rule != LeaseRule::kIssued) RetieLapsedJob(queue, node, machine);
    ++queue->done_jobs;
    if (!command.results.empty()) exit.result = command.results[place];
    lifecycle.Finish(queue, node, exit);
  };
  const bool takes_any = MutantIs(Mutant::kEarlierTokenAlwaysDeletes);
  const LeaseTest test = {takes_any ? LeaseRule::kIssued : command.rule,
                          command.accepts_lapsed ? IfLapsed::kAccept : IfLapsed::kRefuse};
  return SettleEach(command.leases, test, machine, remove);
}

Outcome Execute(const ReleaseCommand& command, MachineParts* machine) {
  if (command.delay.value_or(LogDuration()) < LogDuration() || !command.failure.fits() ||
      command.hold < LogDuration() || command.hold > kHoldMax ||
      command.hold_group < LogDuration() || command.hold_group > kHoldMax) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Lifecycle& lifecycle = machine->lifecycle;
  const auto release = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t) {
    machine->notices.NoteSettled(node->job);
    lifecycle.Unlink(queue, node);
    Job& job = node->job;
    ++job.releases;
    if (!MutantIs(Mutant::kDeliveredKeepsKey)) lifecycle.FreeKeyInReserve(queue, &job);
    if (MutantIs(Mutant::kKeyFreedByRelease)) lifecycle.FreeKey(queue, &job);
    if (command.hold > LogDuration()) {
      queue->record.held_until = std::max(queue->record.held_until, machine->now() + command.hold);
      machine->tables.queues.LowerDeadline(queue, queue->record.held_until);
    }
    const LogTime hold_end = machine->now() + command.hold_group;
    if (command.hold_group > LogDuration() && HasGroup(job)) {
      machine->groups.Hold(queue, job.group, hold_end);
    }
    if (command.priority.has_value()) job.priority = *command.priority;
    if (command.delay.has_value()) job.delay = *command.delay;
    PlaceReleased(command, queue, node, machine);
    if (command.hold_group > LogDuration() && !HasGroup(job) && job.state != JobState::kBuried &&
        (job.state == JobState::kReady || job.due < hold_end)) {
      lifecycle.Unlink(queue, node);
      lifecycle.MakeReadyAt(queue, node, hold_end);
    }
    item->state = job.state;
    if (job.state == JobState::kDelayed) item->due = job.due;
  };
  return SettleEach(command.leases, {WithoutIssued(command.rule), IfLapsed::kDisown}, machine,
                    release);
}

Outcome Execute(const TouchCommand& command, MachineParts* machine) {
  if (command.lease < LogDuration() ||
      (command.progress && (!command.progress->fits() || command.new_token))) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Lifecycle& lifecycle = machine->lifecycle;
  const auto touch = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t) {
    Job& job = node->job;
    if (job.state != JobState::kReserved) {
      item->code = ResumeLease(queue, node, command.lease, machine);
      if (item->code != OutcomeCode::kOk) return;
    }
    lifecycle.Unlink(queue, node);
    if (machine->globals.level() >= kLevelOfHistory) job.started = StartOfLease(job);
    if (command.new_token) {
      machine->notices.NoteSettled(job);
      job.token = LeaseToken(job.token.value() + 1);
      job.undelivered = 0;
      job.has_lapsed = false;
      ++job.reserves;
    }
    if (command.progress.has_value() && queue->record.push == nullptr) {
      lifecycle.SetNote(queue, &job, JobNote::OfProgress(machine->now(), *command.progress));
      machine->notices.Tell(job.id, JobNews::Kind::kProgress);
    }
    const bool has_length = command.lease != LogDuration();
    const LogTime due = machine->now() + (has_length ? command.lease : job.current_lease);
    job.due = command.progress.has_value() && !has_length ? std::max(job.due, due) : due;
    lifecycle.Link(queue, node);
    item->state = job.state;
    item->due = job.due;
    item->is_cancelled = job.is_cancelled;
  };
  return UseEachLease(command.leases, {WithoutIssued(command.rule)}, machine, touch);
}

Outcome Execute(const BuryCommand& command, MachineParts* machine) {
  if (!command.failure.fits()) return Refused(OutcomeCode::kInvalidArgument);
  Lifecycle& lifecycle = machine->lifecycle;
  const auto bury = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t) {
    machine->notices.NoteSettled(node->job);
    lifecycle.Unlink(queue, node);
    if (command.priority.has_value()) node->job.priority = *command.priority;
    if (command.is_exhausted && node->job.state == JobState::kReserved) {
      CountFailure(command.failure, queue, &node->job, machine);
    } else if (!command.failure.empty()) {
      lifecycle.RecordFailure(queue, &node->job, FailureCause::kBuried, command.failure);
    }
    lifecycle.Bury(
        queue, node,
        command.is_exhausted ? BuriedReason::kAttemptsExhausted : BuriedReason::kByWorker);
    item->state = node->job.state;
  };
  return SettleEach(command.leases, {WithoutIssued(command.rule), IfLapsed::kDisown}, machine,
                    bury);
}

Outcome Execute(const ReturnUndeliveredCommand& command, MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  const auto give_back = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t) {
    machine->notices.NoteSettled(node->job);
    lifecycle.Unlink(queue, node);
    lifecycle.RefundHandOut(queue, &node->job);
    lifecycle.MakeReadyUndelivered(queue, node);
    item->state = node->job.state;
  };
  return SettleEach(command.leases, {}, machine, give_back);
}

Outcome Execute(const AbandonCommand& command, MachineParts* machine) {
  if (command.grace < LogDuration()) return Refused(OutcomeCode::kInvalidArgument);
  const LogTime latest = machine->now() + command.grace;
  const bool has_holder = !command.holder.none();
  std::set<Holder> holders;
  const auto abandon = [&](QueueState* queue, JobNode* node, ItemOutcome* item, size_t) {
    Job& job = node->job;
    const bool is_foreign = has_holder && job.holder.Original() != command.holder &&
                            !MutantIs(Mutant::kAbandonIgnoresHolder);
    if (job.holder.none() || is_foreign) item->code = OutcomeCode::kLeaseInvalid;
    if (item->code != OutcomeCode::kOk || job.holder.is_abandoned()) return;
    machine->lifecycle.Unlink(queue, node);
    job.started = StartOfLease(job);
    job.holder = job.holder.Abandoned();
    if (command.has_arrived) job.has_arrived = true;
    const bool is_exact = has_holder || MutantIs(Mutant::kAbandonLengthens);
    job.due = is_exact ? latest : std::min(job.due, latest);
    machine->lifecycle.Link(queue, node);
    holders.insert(job.holder);
  };
  Outcome outcome = UseEachLease(command.leases, {}, machine, abandon);
  // Notes how many jobs on their last try were left together.
  for (const Holder& holder : holders) machine->tables.holders.Close(holder, HolderEnd::kLeft);
  return outcome;
}

Outcome Execute(const DeleteJobCommand& command, MachineParts* machine) {
  if (command.jobs.size() > kItemsPerCommandMax || !IsValidKeep(command.keep_seconds) ||
      (command.result.has_value() &&
       (!command.result->fits() || command.reserved != ReservedJobs::kRefuse))) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  Lifecycle& lifecycle = machine->lifecycle;
  Outcome outcome;
  outcome.items.reserve(command.jobs.size());
  for (const JobId id : command.jobs) {
    ItemOutcome item;
    item.job = id;
    JobNode* node = lifecycle.BringUpToDate(machine->FindNamedJob(id));
    if (node == nullptr) {
      item.code = OutcomeCode::kJobNotFound;
    } else if (node->job.state == JobState::kReserved &&
               command.reserved == ReservedJobs::kRefuse) {
      item.code = OutcomeCode::kReserved;
      item.state = node->job.state;
    } else if (command.result.has_value()) {
      QueueState* const queue = machine->tables.queues.FindOwner(node->job);
      ++queue->done_jobs;
      lifecycle.Finish(queue, node, {.ending = Ending::kDone, .result = *command.result});
    } else {
      QueueState* const queue = machine->tables.queues.FindOwner(node->job);
      item.is_cancelled = !lifecycle.Cancel(queue, node, command.keep_seconds);
    }
    outcome.items.push_back(item);
  }
  Summarise(&outcome);
  return outcome;
}

}  // namespace holdfast
