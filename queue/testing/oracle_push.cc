// The oracle's push settings and push steps. It has its own copy of each number of push.h.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "queue/model/push.h"
#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

bool IsWellFormedPush(const SettlePushCommand& command) {
  const LogDuration none;
  if (command.step == PushStep::kAwait && command.delay == none) return false;
  if (command.step == PushStep::kDiscard && !IsValidQueueName(command.target)) return false;
  return !command.statuses.empty() && command.statuses.size() <= 65'536 && command.delay >= none &&
         command.target.size() <= 255;
}

bool PushStepNeedsLease(PushStep step) {
  return step == PushStep::kAwait || step == PushStep::kRetry || step == PushStep::kGiveUp;
}

}  // namespace

Outcome Oracle::Do(const ConfigureQueueCommand& command) {
  const std::string_view settings = command.push.value_or("");
  if (settings.size() > 65'536) return Just(OutcomeCode::kInvalidArgument);
  if (const auto& change = command.delay_change;
      change.has_value() && std::min(change->before, change->after) < LogDuration()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  const QueueRecord* const before = Queue(command.queue);
  const QueueRecord earlier = before == nullptr ? QueueRecord() : *before;
  const bool pushed = before != nullptr && before->push != nullptr;
  if (before == nullptr && command.presence == Presence::kPresent) {
    return Just(OutcomeCode::kQueueNotFound);
  }
  if (before != nullptr && command.presence == Presence::kAbsent) {
    return Just(OutcomeCode::kRecordChanged);
  }
  if (command.push_version != kAnyVersion &&
      command.push_version != (pushed ? before->push->version : 0)) {
    return Just(OutcomeCode::kRecordChanged);
  }
  if (!MeetsRevision(before, command.revision)) return Just(OutcomeCode::kQueueChanged);
  const auto pushes = [](const auto& entry) { return entry.second.push != nullptr; };
  if (!pushed && !settings.empty() && std::ranges::count_if(queues_, pushes) >= 4096) {
    return Just(OutcomeCode::kTooManyQueues);
  }
  Outcome outcome = Do(PutQueueOptionsCommand{command.queue, command.options, command.fields});
  if (outcome.code != OutcomeCode::kOk) return outcome;
  Retime(command, earlier);
  SharedPushRow& row = Queue(command.queue)->push;
  if (command.push.has_value()) row = nullptr;
  if (!settings.empty()) {
    row = std::make_shared<PushRow>(PushRow{++last_version_, std::string(settings)});
  }
  outcome.number = OutcomeNumber::OfVersion(row == nullptr ? 0 : row->version);
  return outcome;
}

ItemOutcome Oracle::TakePushStep(const SettlePushCommand& command, Job* job) {
  const JobId id = job->id;
  const std::string statuses(command.statuses);
  pushed_ = id;
  PutNote(job, {.statuses = statuses});
  ++job->releases;
  if (job->state != JobState::kReserved) job->holder = Holder();
  if (!command.failure.empty()) {
    Record(*job, FailureCause::kFailed, command.failure);
    ++job->failures;
    ++QueueOf(*job)->total_failed;
  }
  if (command.step != PushStep::kNote) Settled(*job);
  const bool has_level8_delay = level_ >= FeatureLevel(8) && command.delay > LogDuration();
  switch (command.step) {
    case PushStep::kNote:
      if (has_level8_delay && job->state == JobState::kDelayed && !IsSuspended(*job) &&
          !IsSetAside(*job)) {
        job->due = std::min(job->due, now_ + command.delay);
      }
      break;
    case PushStep::kAwait:
      if (command.is_unsent) {
        Refund(job);
        job->charged = LogTime();
      }
      awaited_.insert(id);
      job->started = attempt_starts_.at(id);
      job->due = now_ + command.delay;
      job->holder = Holder();
      job->last_try = true;  // without a holder, this is how the row says so
      break;
    case PushStep::kRetry:
      if (has_level8_delay && command.is_unsent && HasGroup(*job) && job->reserves == 1 &&
          QueueOf(*job)->options.group_failure != GroupFailure::kNext) {
        job->reserves = 2;  // one outlasts the refund, so that its group waits
      }
      command.is_unsent ? Refund(job) : SpendKey(job);
      MakeReadyOrDelayed(job, command.delay);
      break;
    case PushStep::kGiveUp:
      BuryJob(job, BuriedReason::kAttemptsExhausted);
      break;
    case PushStep::kDone:
      Finish(id, Ending::kDone,
             NoteOfResult(*job, command.result,
                          {.worker = std::string(command.target), .statuses = statuses}));
      return Refused(id, OutcomeCode::kOk);
    case PushStep::kDiscard:
      if (job->state != JobState::kBuried) job->buried_reason = BuriedReason::kAttemptsExhausted;
      Finish(id, Ending::kLetter, {.target = std::string(command.target), .statuses = statuses});
      return Refused(id, OutcomeCode::kOk);
  }
  return Done(*job);
}

Outcome Oracle::Do(const SettlePushCommand& command) {
  if (!AreValidFollowUps(command.follow_ups, 100) || !IsWellFormedPush(command)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Job* const job = Refreshed(Scoped(command.held.job));
  OutcomeCode why = OutcomeCode::kOk;
  if (job != nullptr && IsPending(*job)) {
    why = OutcomeCode::kJobNotFound;
  } else if (job == nullptr || PushStepNeedsLease(command.step)) {
    Leased(command.held, &why);
  } else if (job->token != command.held.token) {
    why = OutcomeCode::kLeaseInvalid;
  }
  if (why == OutcomeCode::kOk && job->releases != command.revision) {
    why = OutcomeCode::kRecordChanged;
  }
  // After a note, requests to other subscribers are still running.
  if (why == OutcomeCode::kOk && command.step != PushStep::kNote && EndIfCancelled(*job)) {
    why = OutcomeCode::kJobNotFound;
  }
  Outcome outcome = Just(why);
  if (why != OutcomeCode::kOk) {
    outcome.items.push_back(Refused(command.held.job, why));
    return outcome;
  }
  if (!HasRoomForFollowUps(command.follow_ups)) return Just(OutcomeCode::kOutboxFull);
  if (Job* const next = Leased(command.next, &why)) ++next->releases;
  const std::string source = QueueOf(*job)->name;
  const bool is_cancelled = job->is_cancelled;
  ItemOutcome dropped;
  dropped.deduplicated = true;
  outcome.items.push_back(TakePushStep(command, job));
  for (const AddressedJob& follow_up : command.follow_ups) {
    outcome.items.push_back(is_cancelled ? dropped : FollowUp(follow_up, source, BatchId()));
    const ItemOutcome& added = outcome.items.back();
    if (added.is_outbox_entry && follow_up.spec.ttl > LogDuration() && level_ >= FeatureLevel(8)) {
      travel_.entries.at(added.job).expires = now_ + follow_up.spec.ttl;
    }
  }
  return outcome;
}

}  // namespace holdfast
