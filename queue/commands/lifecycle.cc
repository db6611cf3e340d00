#include "queue/commands/lifecycle.h"

#include <algorithm>
#include <string>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/back_places.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/history.h"
#include "queue/model/job_views.h"
#include "queue/model/lost_jobs.h"
#include "queue/model/pending.h"
#include "queue/model/retiming.h"
#include "queue/model/retry_delay.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"

namespace holdfast {
namespace {

// A delayed job enters its queue's counts, or with `times` -1 leaves them.
void CountWaitingJob(const Job& job, int times, QueueRecord* queue, PendingQueues* pending) {
  const auto step = static_cast<uint64_t>(times);
  if (IsSuspended(job)) queue->flow.Mutable().suspended += step;
  if (HasWakeTime(job)) queue->flow.Mutable().timed += step;
  if (IsSetAside(job)) queue->flow.Mutable().set_aside += step;
  if (!IsPending(job)) return;
  pending->Set(queue->flow->pending + step, std::min(queue->flow->pending_check, PendingUntil(job)),
               queue);
}

// A key is unique only within its queue, so a lane without a source queue holds none.
bool TakesKeyAlong(const Job& job, const QueueState& to, FeatureLevel level) {
  if (job.key_scope != DedupScope::kDone || level < kLevelOfWaits) return false;
  if (!IsChild(job) && !KeepsKeyForCleanup(job)) return false;
  const std::optional<LaneEnds> ends = ParseLaneName(to.record.name);
  return ends.has_value() && ends->kind() == LaneKind::kEnding && !ends->source_queue().empty();
}

}  // namespace

void RetieUnburied(Job* job, Tables* tables, LogTime now) {
  const BatchNode* const batch = tables->FindBatchOf(*job);
  if (batch == nullptr) return;
  // After a cancel, whoever kicks a job wants it to run.
  const BatchRow& row = batch->row;
  BatchTie tie = BatchTie::kNamed;
  if (row.state < BatchState::kEnded && !row.cancel_requested) {
    const bool waits_again = row.is_strict && !MutantIs(Mutant::kKickedMemberStaysFailed);
    tie = waits_again ? BatchTie::kPending : BatchTie::kFailed;
    if (row.is_strict_by_default && job->created < row.created) tie = BatchTie::kStopping;
  }
  tables->batches.Retie(job, tie, now);
}

JobNode* Lifecycle::Create(QueueState* queue, const Job& job) {
  JobNode* node = windows_->Create(queue, job);
  changes_.Created(node);
  AddBytes(queue, job, job.payload_size_bytes);
  queue->record.idle_since = LogTime();
  ++queue->record.total_enqueued;
  return node;
}

void Lifecycle::Unlink(QueueState* queue, JobNode* node) {
  tables_->queues.MarkChanged(queue);
  const Job& job = node->job;
  const JobPlaces places = PlacesOf(job);
  changes_.Changing(node, places);
  PagedSet& set = queue->Set(job.state);
  set.Remove(places.state_key);
  tables_->jobs.ForgetPlace(job);
  windows_->RefillIfShort(*queue, static_cast<SetKind>(job.state), &set);
  tables_->queues.Uncount(queue, job);
  if (places.expires != LogTime::Never()) {
    queue->Set(SetKind::kTtl).Remove(TtlPlaceOf(job));
    --queue->record.ttl_count;
  }
  if (job.state == JobState::kReserved) {
    if (!job.holder.none()) tables_->holders.Remove(job.holder, job);
    if (queue->record.options.max_reserved > 0) tables_->queues.Wake(queue);
  }
  if (queue->groups != nullptr) groups_->Leave(queue, job);
  if (job.state == JobState::kDelayed) CountWaitingJob(job, -1, &queue->record, &tables_->pending);
  if (job.awaits_outbox) {  // last, because the job's places depend on it
    node->job.awaits_outbox = false;
    tables_->queues.SetWaitingLetters(queue, queue->record.flow->waiting_letters - 1);
  }
}

void Lifecycle::Link(QueueState* queue, JobNode* node) {
  tables_->queues.MarkChanged(queue);
  Job& job = node->job;
  if (IsRetiming(queue->record)) RetimeOnLink(queue->record, &job);
  job.epoch = queue->record.epochs[static_cast<int>(job.state)];
  const JobPlaces places = PlacesOf(job);
  queue->Set(job.state).Add(places.state_key);
  tables_->jobs.NotePlace(node);
  tables_->queues.Count(queue, job);
  if (places.expires != LogTime::Never()) {
    queue->Set(SetKind::kTtl).Add(TtlPlaceOf(job));
    ++queue->record.ttl_count;
    tables_->queues.LowerDeadline(queue, places.expires);
  }
  if (job.state == JobState::kReserved && !job.holder.none()) {
    tables_->holders.Add(job.holder, job);
  }
  if (job.state == JobState::kReserved || job.state == JobState::kDelayed) {
    tables_->queues.LowerDeadline(queue, job.due);
    if (job.state == JobState::kDelayed) CountWaitingJob(job, 1, &queue->record, &tables_->pending);
  }
  if (job.state == JobState::kReady) tables_->queues.Wake(queue);
  if (queue->groups != nullptr) groups_->Enter(queue, job);
  windows_->KeepUntilFlushed(node);
}

void Lifecycle::RecordFailure(QueueState* queue, Job* job, FailureCause cause,
                              const FailureText& text) {
  if (globals_->level() < kLevelOfFailureRecords) return;
  FailureTally& tally = job->failure_records;
  if (tally.count < UINT32_MAX) ++tally.count;
  uint16_t& slot_bytes = tally.text_bytes[FailureSlotOf(tally.count)];
  AddBytes(queue, *job, static_cast<int64_t>(text.bytes()) - slot_bytes);
  slot_bytes = static_cast<uint16_t>(text.bytes());
  FailureRecord record = {.number = tally.count,
                          .cause = cause,
                          .time = globals_->now(),
                          .attempt = job->attempts,
                          .node = job->holder.node};
  record.SetText(text);
  changes_.Recorded(job->id, std::move(record));
}

void Lifecycle::TakeOver(QueueState* queue, Job* job, const Arrival& arrival) {
  job->is_letter = arrival.is_letter;
  if (arrival.is_retry && !MutantIs(Mutant::kMoveForgetsRetry)) job->reserves = 1;
  for (const FailureRecord& record : arrival.failures) {
    const auto bytes = static_cast<uint16_t>(record.text().bytes());
    job->failure_records.count = record.number;
    job->failure_records.text_bytes[FailureSlotOf(record.number)] = bytes;
    AddBytes(queue, *job, bytes);
    changes_.Recorded(job->id, record);
    if (MutantIs(Mutant::kLetterKeepsAttempts)) job->attempts = job->failures = record.attempt;
  }
}

void Lifecycle::MakeReady(QueueState* queue, JobNode* node) {
  SetUnreserved(JobState::kReady, BuriedReason::kNone, LogTime(), &node->job);
  // A topic promises each group's order, and its waits for room count as attempts.
  if (queue->record.push == nullptr || !HasGroup(node->job)) {
    SendBackIfFailing(queue->record.options, globals_, &node->job);
  }
  Link(queue, node);
}

void Lifecycle::RefundHandOut(QueueState* queue, Job* job) {
  // A kick may have reset the attempts since the reserve, but never the reserves.
  if (job->attempts > 0 && !MutantIs(Mutant::kUndeliveredCountsAttempt)) --job->attempts;
  if (job->reserves > 0) --job->reserves;
  if (job->reserves == 0) job->first_started = LogTime();
  job->started = LogTime();
  if (globals_->level() < kLevelOfExactReturns || MutantIs(Mutant::kRenewalMovesCharge)) {
    // This takes a renewal of the lease for the time of the grant.
    ReturnToken(job->due + (LogDuration() - job->current_lease), &queue->record);
  } else if (job->charged != LogTime()) {
    ReturnToken(job->charged, &queue->record);
  }
  if (HasGroup(*job) && job->charged != LogTime()) {
    ReturnGroupToken(queue->record.options, job->charged, &groups_->Change(queue, job->group));
  }
}

void Lifecycle::MakeReadyUndelivered(QueueState* queue, JobNode* node) {
  Job& job = node->job;
  const int undelivered = std::min<int>(job.undelivered + 1, kUndeliveredMax);
  const bool has_lapsed = job.has_lapsed;
  SetUnreserved(JobState::kReady, BuriedReason::kNone, LogTime(), &job);
  job.has_lapsed = has_lapsed;
  if ((job.attempts > 0 || has_lapsed) && globals_->level() >= kLevelOfLateLeases &&
      !MutantIs(Mutant::kUndeliveredVoidsToken)) {
    job.undelivered = static_cast<uint8_t>(undelivered);
  }
  Link(queue, node);
}

void Lifecycle::MakeReadyAt(QueueState* queue, JobNode* node, LogTime due) {
  if (due <= globals_->now()) return MakeReady(queue, node);
  SetUnreserved(JobState::kDelayed, BuriedReason::kNone, due, &node->job);
  Link(queue, node);
}

void Lifecycle::Bury(QueueState* queue, JobNode* node, BuriedReason reason) {
  // Only a job whose lease has just lapsed has a holder without being reserved.
  if (node->job.state != JobState::kReserved && node->job.holder.has_slots() &&
      !queue->record.options.dead_letter_queue.empty()) {
    node->job.keep_seconds = std::max<uint32_t>(node->job.keep_seconds, kLapsedLetterKeepSeconds);
  }
  SetUnreserved(JobState::kBuried, reason, globals_->now(), &node->job);
  ++node->job.buries;
  if (globals_->level() >= kLevelOfFailureTotals) ++queue->record.total_buried;
  const bool is_cleaned_up =
      KeepsKeyForCleanup(node->job) && !StaysBuried(node->job, queue->record.options);
  const FeatureLevel keeps_from = IsInWorkflow(node->job) ? kLevelOfKeptKeys : kLevelOfLiveKeys;
  const bool awaits_kick = IsBuriedWithKey(node->job) && globals_->level() >= keeps_from &&
                           !MutantIs(Mutant::kBuriedWorkflowLosesKey);
  if (!IsChild(node->job) && !IsNamedByKey(node->job) && !is_cleaned_up && !awaits_kick) {
    FreeKey(queue, &node->job);
  }
  if (globals_->level() < kLevelOfBatchTies) {
    LeaveBatch(&node->job, MemberEnd::kFailed);
  } else if (const BatchNode* const batch = tables_->FindBatchOf(node->job)) {
    // A cancelled batch must not gain members: the command has not loaded its set for that.
    const bool stays_out = batch->row.cancel_requested && !IsBatchMember(node->job);
    tables_->batches.Retie(&node->job, stays_out ? BatchTie::kNamed : BuriedTieIn(batch->row),
                           globals_->now());
  }
  Link(queue, node);
  notices_->Tell(node->job.id, JobNews::Kind::kBuried);
  if (IsInWorkflow(node->job)) {
    const bool ends = (IsChild(node->job) || node->job.flow.has_on_abort != 0) &&
                      !StaysBuried(node->job, queue->record.options);
    if (ends && !MutantIs(Mutant::kFailedChildSilent)) notices_->NoteLetter(node->job.id);
    return;
  }
  if (reason == BuriedReason::kByWorker || queue->record.options.dead_letter_queue.empty()) return;
  if (reason == BuriedReason::kExpired && MutantIs(Mutant::kLetterForgetsExpiry)) return;
  if (HasGroup(node->job) && queue->record.options.group_failure == GroupFailure::kStop &&
      globals_->level() >= kLevelOfKeptOrder && !MutantIs(Mutant::kLetterLeavesStoppedGroup)) {
    return;
  }
  // A ttl alone never passes a letter on, so only workers can keep one going in a circle.
  const bool goes_on =
      queue->record.options.dead_letter_chain && reason == BuriedReason::kAttemptsExhausted;
  if (!node->job.is_letter || goes_on || MutantIs(Mutant::kLetterGoesInCircles)) {
    notices_->NoteLetter(node->job.id);
  }
}

void Lifecycle::Retry(QueueState* queue, JobNode* node) {
  const RetryPolicy& policy = globals_->RetryPolicyOf(queue->record.options);
  if (IsDeferredLetter(node->job, *queue, *globals_) &&
      !MutantIs(Mutant::kLetterLeavesBeforeReceive)) {
    return MakeReady(queue, node);
  }
  if (IsExhausted(policy, node->job)) {
    return Bury(queue, node, BuriedReason::kAttemptsExhausted);
  }
  const Job& job = node->job;
  LogDuration delay = RetryDelay(policy, job.failures);
  if (globals_->level() >= kLevelOfRetrySpread && !MutantIs(Mutant::kRetriesTogether)) {
    delay = SpreadDelay(delay, job.id, job.failures);
  }
  MakeReadyAt(queue, node, globals_->now() + delay);
}

void Lifecycle::ChangeInPlace(QueueState* queue, JobNode* node,
                              const std::function<void()>& change) {
  tables_->queues.MarkChanged(queue);
  changes_.Changing(node);
  tables_->queues.Uncount(queue, node->job);
  change();
  tables_->queues.Count(queue, node->job);
  windows_->KeepUntilFlushed(node);
}

bool Lifecycle::Cancel(QueueState* queue, JobNode* node, uint32_t keep_seconds) {
  Job& job = node->job;
  const bool is_reserved = job.state == JobState::kReserved;
  // No handler runs while a push only awaits its acknowledgement.
  const bool waits = is_reserved &&
                     CancelAwaitsLease(job, queue->record.options, globals_->level()) &&
                     !AsReserved(job).awaits_ack() && !MutantIs(Mutant::kCancelFreesGroupEarly);
  if (!waits) {
    if (is_reserved) notices_->NoteEnded(job, EndedLease::Why::kDeleted);
    Finish(queue, node, {.ending = Ending::kCancelled, .keep_seconds = keep_seconds});
    return true;
  }
  if (!job.is_cancelled) notices_->NoteEnded(job, EndedLease::Why::kCancelling);
  ChangeInPlace(queue, node, [&] {
    job.is_cancelled = true;
    if (keep_seconds > job.keep_seconds) job.keep_seconds = keep_seconds;
    // A new job with its key must not count as a duplicate of this one. A child that is sent again
    // must, because its parent still gets this one's end.
    if (!IsChild(job) && !IsNamedByKey(job) && !KeepsKeyForCleanup(job)) FreeKey(queue, &job);
    GiveUpNamingKey(queue, &job);
    if (!IsBatchMember(job)) return;
    tables_->batches.Retie(&job, IsAwaitedByBatch(job) ? BatchTie::kStopping : BatchTie::kNamed,
                           globals_->now());
  });
  return false;
}

void Lifecycle::GiveUpNamingKey(QueueState* queue, Job* job) {
  if (!IsNamedByKey(*job) || globals_->level() < kLevelOfLiveKeys ||
      MutantIs(Mutant::kCancelledKeySwallowsJob)) {
    return;
  }
  if (job->reserves > 0 && !MutantIs(Mutant::kStartedJobFreesKey)) {
    return dedups_->NoteCancelled(queue, job->id);
  }
  dedups_->Remove(queue, KeyPlaceOf(job->id));
  job->key_scope = DedupScope::kWindow;
}

void Lifecycle::Lapse(Job* job) const {
  if (globals_->level() < kLevelOfLapsedLeases) return;
  // An AdoptCommand may resume the lease, and must not restart its run time.
  if (job->holder.has_slots()) job->started = StartOfLease(*job);
  // SetUnreserved would take a reserved job for a settled one.
  job->state = JobState::kReady;
  job->undelivered = 0;
  job->has_lapsed = true;
}

void Lifecycle::EndCancelled(QueueState* queue, JobNode* node) {
  notices_->NoteEnded(node->job, EndedLease::Why::kSettled);
  Finish(queue, node, {.ending = Ending::kCancelled});
}

void Lifecycle::EndLease(QueueState* queue, JobNode* node) {
  const Holder& holder = node->job.holder;
  if (!tables_->holders.IsClosed(holder)) {
    return holder.is_abandoned() ? ReturnFromClosedHolder(queue, node) : ExpireLease(queue, node);
  }
  // Only a report closes such a holder, and it has moved the jobs that arrived.
  const bool is_reported = holder.is_reportable() ||
                           (holder.can_be_taken_over() && globals_->level() >= kLevelOfTakeovers);
  is_reported ? ReturnUnreported(queue, node) : ReturnFromClosedHolder(queue, node);
}

void Lifecycle::ReturnUnreported(QueueState* queue, JobNode* node) {
  if (node->job.is_cancelled) return EndCancelled(queue, node);
  if (NeverArrives(node->job, globals_->token_floor())) return ExpireLease(queue, node);
  if (MutantIs(Mutant::kReportCountsAttempt)) return ReturnFromClosedHolder(queue, node);
  notices_->NoteEnded(node->job, EndedLease::Why::kHolderClosed);
  Unlink(queue, node);
  RefundHandOut(queue, &node->job);
  MakeReadyUndelivered(queue, node);
}

void Lifecycle::ExpireLease(QueueState* queue, JobNode* node) {
  Job& job = node->job;
  if (job.is_cancelled && !MutantIs(Mutant::kCancelledJobComesBack)) {
    return EndCancelled(queue, node);
  }
  if (AsReserved(job).awaits_ack()) {
    Unlink(queue, node);
    FreeKeyInReserve(queue, &job);
    return MakeReady(queue, node);
  }
  notices_->NoteEnded(job, EndedLease::Why::kExpired);
  if (MutantIs(Mutant::kRecordWithoutDelete) && KeepsRecord(job, queue->record.options)) {
    return Finish(queue, node, {.ending = Ending::kDone});
  }
  HolderRow holder;
  if (AsReserved(job).is_last_try()) CHECK(tables_->holders.FindRow(job.holder, &holder));
  Unlink(queue, node);
  FreeKeyInReserve(queue, &job);
  if (MutantIs(Mutant::kExpiredLeaseEndsMember)) LeaveBatch(&job, MemberEnd::kFailed);
  ++job.timeouts;
  ++job.failures;
  ++queue->record.total_timeouts;
  RecordFailure(queue, &job, FailureCause::kLeaseExpired);
  Lapse(&job);
  const bool in_company = MutantIs(Mutant::kTimeoutsSpared)
                              ? holder.last_tries > 1
                              : holder.lost && !MutantIs(Mutant::kExpiredCompanyBuried);
  const RetryPolicy& policy = globals_->RetryPolicyOf(queue->record.options);
  if (!in_company || !IsExhausted(policy, job) || !MayBeSpared(policy, job)) {
    return Retry(queue, node);
  }
  const Company company = {.together = holder.last_tries, .sequence = globals_->SequenceOf(job.id)};
  MakeReadyAt(queue, node, globals_->now() + DelayOfSpared(policy, job, company));
}

void Lifecycle::ReturnFromClosedHolder(QueueState* queue, JobNode* node) {
  if (node->job.is_cancelled) return EndCancelled(queue, node);
  notices_->NoteEnded(node->job, EndedLease::Why::kHolderClosed);
  HolderRow holder;
  CHECK(tables_->holders.FindRow(node->job.holder, &holder));
  Unlink(queue, node);
  Job& job = node->job;
  FreeKeyInReserve(queue, &job);
  Lapse(&job);
  // A holder that had only left can be closed with its node, which is no loss.
  const bool is_abandoned = job.holder.is_abandoned();
  const bool lost = is_abandoned || (holder.lost && holder.closed != 0);
  if (!lost || MutantIs(Mutant::kLossNotCounted)) return MakeReady(queue, node);
  ++job.losses;
  RecordFailure(queue, &job, FailureCause::kWorkerLost);
  const RetryPolicy& policy = globals_->RetryPolicyOf(queue->record.options);
  if (!AsReserved(job).is_last_try() || !IsExhausted(policy, job)) return MakeReady(queue, node);
  // The count of an open row falls as its jobs go, unless they were left together.
  const bool is_alone = is_abandoned ? !holder.lost : holder.last_tries == 1;
  if (is_alone && is_abandoned && !job.has_arrived && job.losses < kAbandonedLossesMin &&
      !MutantIs(Mutant::kAbandonedJobBuried)) {
    return MakeReady(queue, node);
  }
  if (is_alone || MutantIs(Mutant::kCompanyBuried)) {
    return Bury(queue, node, BuriedReason::kAttemptsExhausted);
  }
  const LogDuration apart = DelayApart(policy, job, holder.last_tries);
  MakeReadyAt(queue, node, globals_->now() + apart);
}

void Lifecycle::ExpireJob(QueueState* queue, JobNode* node) {
  if (IsFinished(node->job)) return Delete(queue, node, MemberEnd::kDone);
  if (IsDeferredLetter(node->job, *queue, *globals_)) {
    Unlink(queue, node);
    return Bury(queue, node, BuriedReason::kAttemptsExhausted);
  }
  if (globals_->level() >= kLevelOfDraining) ++queue->record.flow.Mutable().total_expired;
  if (queue->record.options.on_expiry == ExpiryAction::kDelete || IsChild(node->job)) {
    return Finish(queue, node, {.ending = Ending::kExpired});
  }
  Unlink(queue, node);
  Bury(queue, node, BuriedReason::kExpired);
}

void Lifecycle::TakeOut(QueueState* queue, JobNode* node, MemberEnd end) {
  Unlink(queue, node);
  if (!MutantIs(Mutant::kKeyKeptAfterDelete)) FreeKey(queue, &node->job, end);
  AddBytes(queue, node->job, -static_cast<int64_t>(CountedBytesOf(node->job)));
  if (!MutantIs(Mutant::kCountersNotConserved)) ++queue->record.total_deleted;
  if (HasGroup(node->job)) groups_->Place(queue, node->job.group);
  LeaveBatch(&node->job, end);
  windows_->Release(queue, 1);
  NoteIdle(queue);
}

void Lifecycle::Delete(QueueState* queue, JobNode* node, MemberEnd end) {
  if (IsFinished(node->job)) tables_->queues.CountFinished(-1);
  TakeOut(queue, node, end);
  Forget(node);
}

void Lifecycle::Transfer(QueueState* queue, JobNode* node, QueueState* to, MemberEnd end) {
  Job& job = node->job;
  std::string key;
  if (TakesKeyAlong(job, *to, globals_->level())) key = queue->dedup->At(KeyPlaceOf(job.id)).first;
  TakeOut(queue, node, end);
  TakeIn(to, node);
  if (key.empty()) return;
  job.key_scope = DedupScope::kDone;
  dedups_->Add(to, key, job.id, LogTime::Never());
}

void Lifecycle::TakeIn(QueueState* to, JobNode* node) {
  tables_->queues.MarkChanged(to);
  node->job.queue = to->record.id;
  node->job.group = GroupId();
  node->job.is_oversized = node->job.is_cancelled = false;
  windows_->Keep(to);
  to->record.bytes += CountedBytesOf(node->job);
  to->record.idle_since = LogTime();
  ++to->record.total_enqueued;
}

JobNode* Lifecycle::BringUpToDate(JobNode* node) {
  if (node == nullptr) return nullptr;
  const JobId id = node->job.id;
  const LogTime now = globals_->now();
  QueueState* queue = tables_->queues.FindOwner(node->job);
  if (queue == nullptr) return nullptr;
  const Job& job = node->job;
  if (job.state == JobState::kReserved) {
    if (!tables_->holders.IsClosed(job.holder) && job.due > now) return node;
    const bool finishes = job.is_cancelled;
    EndLease(queue, node);
    if (finishes) return nullptr;
  }
  if (IsPending(job)) return node;
  if (job.state == JobState::kDelayed && job.due <= now) {
    Unlink(queue, node);
    MakeReady(queue, node);
  }
  const bool waits = job.state == JobState::kReady || job.state == JobState::kDelayed;
  if (waits && ExpiryOf(job, queue->record) <= now) ExpireJob(queue, node);
  node = tables_->jobs.Find(id);
  return node == nullptr || IsHidden(node->job) ? nullptr : node;
}

void Lifecycle::EndAll(QueueState* queue, JobState state) {
  tables_->queues.MarkChanged(queue);
  PagedSet& set = queue->Set(state);
  if (set.total() == 0) return;
  const SetRef ref = queue->ref(static_cast<SetKind>(state));
  queue->record.total_deleted += set.total();
  tables_->queues.UncountAll(queue, state);
  if (state == JobState::kDelayed && queue->record.flow->pending > 0) {
    tables_->pending.Set(0, LogTime::Never(), &queue->record);
  }
  windows_->Release(queue, set.hot());
  tables_->purged.AddJobs(ref, std::exchange(set, PagedSet()));
  // From here on the jobs are of an older epoch than their queue's, which is how FindOwner knows
  // that they have ended.
  ++queue->record.epochs[static_cast<int>(state)];
  if (queue->groups != nullptr) groups_->Purged(queue, state);
}

void Lifecycle::DeletePurged(JobNode* node) {
  const Job& job = node->job;
  const JobPlaces places = PlacesOf(job);
  changes_.Changing(node, places);
  tables_->purged.RemoveJob(StateSetOf(job), places.state_key);
  // The queue still counts the bytes, ttls and keys of purged jobs, unless it was deleted too.
  CancelMode mode = CancelMode::kNow;
  if (QueueState* queue = tables_->queues.Find(job.queue)) {
    mode = queue->record.options.cancel_mode;
    tables_->queues.MarkChanged(queue);
    AddBytes(queue, job, -static_cast<int64_t>(CountedBytesOf(job)));
    if (HoldsKey(job) && !MutantIs(Mutant::kKeyKeptAfterPurge)) {
      GiveUpNamingKey(queue, &node->job);
      FreeKey(queue, &node->job, MemberEnd::kCancelled);
      NoteIdle(queue);  // the key may have been all that kept the queue
    }
    if (places.expires != LogTime::Never()) {
      queue->Set(SetKind::kTtl).Remove(TtlPlaceOf(job));
      --queue->record.ttl_count;
    }
    if (IsFinished(job)) PlanTrim(tables_->queues.Find(OwnerNameOf(queue->record)));
  }
  if (!IsFinished(job)) notices_->Tell(job.id, JobNews::Kind::kLeft, Ending::kPurged);
  if (job.state == JobState::kReserved) {
    if (!job.holder.none()) tables_->holders.Remove(job.holder, job);
    notices_->NoteEnded(job, EndedLease::Why::kPurged);
  }
  if (!MutantIs(Mutant::kPurgedMembersHang)) LeaveBatch(&node->job, MemberEnd::kCancelled);
  const bool tells_parent = IsChild(job) && !MutantIs(Mutant::kPurgedChildSilent);
  if (globals_->level() >= kLevelOfWaits) node->job.flow = MarksAtEnd(job, Ending::kPurged, mode);
  const bool cancels = EndsThroughLeader(job) && !MutantIs(Mutant::kPurgedParentKeepsChildren);
  if (IsFinished(job) || (!tells_parent && !cancels)) return Forget(node);
  tables_->jobs.ForgetPlace(job);
  node->job.key_scope = DedupScope::kWindow;  // the keys of a deleted queue are collected apart
  node->job.ending = Ending::kPurged;
  QueueState* const lane = LaneToRelatives(job, lanes_->ThisShard());
  TakeIn(lane, node);
  EnterLaneToRelatives(lane, node);
}

void Lifecycle::Forget(JobNode* node) {
  changes_.Removed(node);
  windows_->Remove(node);
}

void Lifecycle::NoteIdle(QueueState* queue) {
  const Globals& globals = *globals_;
  tables_->queues.NoteIdle(queue, globals.now(), globals.settings().idle_queue_linger);
}

}  // namespace holdfast
