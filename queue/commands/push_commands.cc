#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/btree_set.h"
#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/retiming_pass.h"
#include "queue/model/job_views.h"
#include "queue/model/pending.h"
#include "queue/model/push.h"
#include "queue/model/state_hash.h"
#include "queue/model/workflow.h"
#include "queue/push_queries.h"

namespace holdfast {
namespace {

uint64_t PushVersionOf(const QueueState* queue) {
  return queue == nullptr || queue->record.push == nullptr ? 0 : queue->record.push->version;
}

OutcomeCode CheckConditions(const ConfigureQueueCommand& command, const Queues& queues) {
  const std::string_view settings = command.push.value_or("");
  if (settings.size() > kPushSettingsBytesMax) return OutcomeCode::kInvalidArgument;
  const DelayChange delays = command.delay_change.value_or(DelayChange());
  if (delays.before < LogDuration() || delays.after < LogDuration()) {
    return OutcomeCode::kInvalidArgument;
  }
  const QueueState* const queue = queues.Find(command.queue);
  const uint64_t version = PushVersionOf(queue);
  if (command.presence == Presence::kPresent && queue == nullptr)
    return OutcomeCode::kQueueNotFound;
  if ((command.presence == Presence::kAbsent && queue != nullptr) ||
      (command.push_version != kAnyVersion && command.push_version != version)) {
    return OutcomeCode::kRecordChanged;
  }
  if (HasQueueChanged(command.queue, command.revision, queues)) return OutcomeCode::kQueueChanged;
  const bool is_full = queues.push_queues().size() >= kPushQueuesMax;
  return is_full && version == 0 && !settings.empty() ? OutcomeCode::kTooManyQueues
                                                      : OutcomeCode::kOk;
}

bool IsValidPushStep(const SettlePushCommand& command) {
  return !command.statuses.empty() && command.statuses.size() <= kPushStatusesBytesMax &&
         command.delay >= LogDuration() && command.failure.fits() && command.result.fits() &&
         command.target.size() <= kWorkerNameBytesMax &&
         (command.step != PushStep::kAwait || command.delay > LogDuration()) &&
         (command.step != PushStep::kDiscard || IsValidQueueName(command.target));
}

bool NeedsPushLease(PushStep step) { return step >= PushStep::kAwait && step <= PushStep::kGiveUp; }

// REQUIRES: the job is up to date, so it is reserved only if its lease is valid.
OutcomeCode CheckPushedJob(const SettlePushCommand& command, const JobNode* node) {
  if (node == nullptr || IsPending(node->job)) return OutcomeCode::kJobNotFound;
  const Job& job = node->job;
  if (job.token != command.held.token ||
      (NeedsPushLease(command.step) && job.state != JobState::kReserved)) {
    return OutcomeCode::kLeaseInvalid;
  }
  const bool is_current =
      job.releases == command.revision || MutantIs(Mutant::kStatusesOverwritten);
  return is_current ? OutcomeCode::kOk : OutcomeCode::kRecordChanged;
}

// REQUIRES: the job is unlinked.
void NotePushStep(const SettlePushCommand& command, QueueState* queue, Job* job,
                  Lifecycle* lifecycle) {
  ++job->releases;
  // A job that ends gets its statuses with the note of its record.
  if (command.step < PushStep::kDone) {
    lifecycle->SetNote(queue, job, JobNote{.statuses = std::string(command.statuses)});
  }
  if (command.failure.empty()) return;
  ++job->failures;
  ++queue->record.total_failed;
  lifecycle->RecordFailure(queue, job, FailureCause::kFailed, command.failure);
}

void RaisePushRevision(const LeaseRef& lease, MachineParts* machine) {
  QueueState* queue = nullptr;
  JobNode* node = nullptr;
  if (FindLease(lease, *machine, &queue, &node) != OutcomeCode::kOk) return;
  machine->lifecycle.ChangeInPlace(queue, node, [node] { ++node->job.releases; });
}

void FinishPushedJob(const SettlePushCommand& command, QueueState* queue, JobNode* node,
                     MachineParts* machine) {
  const bool is_reserved = node->job.state == JobState::kReserved;
  if (is_reserved) machine->notices.NoteSettled(node->job);
  if (command.step == PushStep::kDiscard) {
    return machine->lifecycle.Finish(
        queue, node,
        {.ending = Ending::kLetter, .target = command.target, .statuses = command.statuses});
  }
  if (is_reserved) {
    machine->tables.queues.TimesOf(queue).run.Add(machine->now() - StartOfLease(node->job));
  }
  ++queue->done_jobs;
  machine->lifecycle.Finish(queue, node,
                            {.ending = Ending::kDone,
                             .result = command.result,
                             .worker = command.target,
                             .statuses = command.statuses});
}

// A group waits only for a delayed job that has been reserved (WaitsForRetry).
bool MustStayReservedOnce(const SettlePushCommand& command, const QueueState& queue, const Job& job,
                          const MachineParts& machine) {
  return machine.globals.level() >= kLevelOfPushWakes && command.step == PushStep::kRetry &&
         command.delay > LogDuration() && HasGroup(job) && job.reserves == 1 &&
         queue.record.options.group_failure != GroupFailure::kNext;
}

bool ShortensPushDelay(const SettlePushCommand& command, const Job& job,
                       const MachineParts& machine) {
  return machine.globals.level() >= kLevelOfPushWakes && command.step == PushStep::kNote &&
         command.delay > LogDuration() && job.state == JobState::kDelayed && !IsSuspended(job) &&
         !IsSetAside(job) && machine.globals.now() + command.delay < job.due;
}

// For the steps that need a lease.
void EndPushLease(const SettlePushCommand& command, QueueState* queue, JobNode* node,
                  MachineParts* machine) {
  Lifecycle& lifecycle = machine->lifecycle;
  Job& job = node->job;
  machine->notices.NoteSettled(job);
  lifecycle.Unlink(queue, node);
  NotePushStep(command, queue, &job, &lifecycle);
  if (command.step == PushStep::kGiveUp)
    return lifecycle.Bury(queue, node, BuriedReason::kAttemptsExhausted);
  const LogTime started = StartOfLease(job);
  if (command.is_unsent) {
    if (MustStayReservedOnce(command, *queue, job, *machine)) ++job.reserves;
    machine->lifecycle.RefundHandOut(queue, &job);
    job.charged = LogTime();
    machine->tables.queues.Wake(queue);  // another job may take the token
  }
  if (command.step == PushStep::kRetry) {
    if (!command.is_unsent) lifecycle.FreeKeyInReserve(queue, &job);
    return lifecycle.MakeReadyAt(queue, node, machine->now() + command.delay);
  }
  job.started = started;
  AsReserved(job).AwaitAck(machine->now() + command.delay);
  lifecycle.Link(queue, node);
}

ItemOutcome TakePushStep(const SettlePushCommand& command, QueueState* queue, JobNode* node,
                         MachineParts* machine) {
  Job& job = node->job;
  ItemOutcome item;
  item.job = job.id;
  if (NeedsPushLease(command.step)) {
    EndPushLease(command, queue, node, machine);
  } else {
    machine->lifecycle.ChangeInPlace(
        queue, node, [&] { NotePushStep(command, queue, &job, &machine->lifecycle); });
  }
  if (ShortensPushDelay(command, job, *machine)) {
    machine->lifecycle.Unlink(queue, node);
    job.due = machine->now() + command.delay;
    machine->lifecycle.Link(queue, node);
  }
  if (command.step >= PushStep::kDone) {
    FinishPushedJob(command, queue, node, machine);
    return item;
  }
  item.state = job.state;
  if (job.state == JobState::kDelayed || job.state == JobState::kReserved) item.due = job.due;
  return item;
}

}  // namespace

SharedPushRow MakePushRow(uint64_t version, std::string_view settings) {
  return std::make_shared<const PushRow>(
      PushRow{.version = version,
              .settings = std::string(settings),
              .hash = RecordHash(0).Add(version, 0).Add(settings).Finish()});
}

const absl::btree_set<QueueId>& PushQueries::queues() const {
  return parts_->tables.queues.push_queues();
}
const uint64_t& PushQueries::changes() const { return parts_->tables.queues.push_changes(); }

Outcome Execute(const ConfigureQueueCommand& command, MachineParts* machine) {
  Queues& queues = machine->tables.queues;
  const OutcomeCode code = CheckConditions(command, queues);
  if (code != OutcomeCode::kOk) return Refused(code);
  KnownTtl before;
  if (const QueueState* const existing = queues.Find(command.queue)) {
    before = {.ttl = existing->record.options.ttl, .since = ChangeTimeOf(existing->record)};
  }
  Outcome outcome = Execute(
      PutQueueOptionsCommand{
          .queue = command.queue, .options = command.options, .fields = command.fields},
      machine);
  if (outcome.code != OutcomeCode::kOk) return outcome;
  QueueState* const queue = queues.Find(command.queue);
  if (command.push.has_value()) {
    queues.SetPush(queue, command.push->empty()
                              ? nullptr
                              : MakePushRow(machine->globals.DrawVersion(), *command.push));
    queues.Wake(queue);  // workers get its jobs again once it has no subscribers
  }
  BeginRetiming(command, before, queue, machine);
  outcome.number = OutcomeNumber::OfVersion(PushVersionOf(queue));
  return outcome;
}

Outcome Execute(const SettlePushCommand& command, MachineParts* machine) {
  const OutcomeCode room = CheckFollowUps(command.follow_ups, *machine);
  if (room == OutcomeCode::kInvalidArgument || !IsValidPushStep(command)) {
    return Refused(OutcomeCode::kInvalidArgument);
  }
  JobNode* const node = machine->lifecycle.BringUpToDate(machine->FindNamedJob(command.held.job));
  Outcome outcome;
  outcome.code = CheckPushedJob(command, node);
  // After a kNote, requests to other subscribers are still running. So a cancelled job then stays,
  // and only its follow-ups are dropped, as if they were duplicates.
  const bool is_cancelled = outcome.code == OutcomeCode::kOk && node->job.is_cancelled;
  if (is_cancelled && command.step != PushStep::kNote) {
    machine->lifecycle.EndCancelled(machine->tables.queues.FindOwner(node->job), node);
    outcome.code = OutcomeCode::kJobNotFound;
  }
  if (outcome.code != OutcomeCode::kOk) {
    ItemOutcome& item = outcome.items.emplace_back();
    item.code = outcome.code;
    item.job = command.held.job;
    return outcome;
  }
  if (room != OutcomeCode::kOk) return Refused(room);
  if (command.next.job != JobId()) RaisePushRevision(command.next, machine);
  QueueState* const queue = machine->tables.queues.FindOwner(node->job);
  outcome.items.push_back(TakePushStep(command, queue, node, machine));
  const FollowUpTerms terms = {.source = queue->record.name,
                               .runs_ttl = machine->globals.level() >= kLevelOfPushReceipts};
  for (const AddressedJob& job : command.follow_ups) {
    outcome.items.push_back(is_cancelled ? ItemOutcome{.deduplicated = true, .job = {}, .due = {}}
                                         : AddFollowUp(job, terms, machine));
  }
  if (machine->notices.has_letters()) SendLetters(machine, &command);
  return outcome;
}

}  // namespace holdfast
