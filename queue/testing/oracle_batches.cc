// The oracle's batches. It ignores their memory bounds.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

bool IsRunning(const BatchRow& batch) {
  return batch.state == BatchState::kOpen || batch.state == BatchState::kClosed;
}

}  // namespace

BatchId Oracle::BatchNamed(std::string_view queue, std::string_view name) const {
  for (const auto& [id, row] : travel_.batches) {
    if (row.queue == queue && row.name == name) return id;
  }
  return BatchId();
}

BatchRow* Oracle::FindBatch(BatchId id) {
  const auto found = travel_.batches.find(id);
  return found == travel_.batches.end() ? nullptr : &found->second;
}

bool Oracle::IsForgotten(const BatchRow& batch) const {
  return batch.state == BatchState::kFinished && batch.ended + batch.keep <= now_;
}

void Oracle::ForgetBatches() {
  std::erase_if(travel_.batches, [this](const auto& entry) { return IsForgotten(entry.second); });
}

bool Oracle::IsStrict(BatchId id) { return FindBatch(id) != nullptr && FindBatch(id)->is_strict; }

ItemOutcome Oracle::JoinBatch(BatchId id, const ItemOutcome& item) {
  if (id == BatchId() || item.code != OutcomeCode::kOk) return item;
  BatchRow& batch = *FindBatch(id);
  Job* const job = Find(item.job);
  if (item.deduplicated) {
    if (!batch.is_strict || job->part_of.batch() == id) return item;
    EndBatches();
    const BatchRow* const other = FindBatch(job->part_of.batch());
    if (other != nullptr && IsRunning(*other) && job->tie != BatchTie::kNamed) {
      Use("duplicate is in another batch");
      return Refused(JobId(), OutcomeCode::kInOtherBatch);
    }
    Use("duplicate is adopted");
  }
  job->part_of = BatchOrParent::OfBatch(id);
  const bool is_spared = item.deduplicated && batch.is_strict_by_default;
  job->tie = job->is_cancelled || is_spared ? BatchTie::kStopping : BatchTie::kPending;
  ++batch.counts.total;
  if (job->state == JobState::kBuried) FailInBatch(job);
  return item;
}

void Oracle::LeaveBatch(Job* job, MemberEnd end) {
  if (job->kin.depth != 0) return;
  BatchRow* const batch = FindBatch(std::exchange(job->part_of, BatchOrParent()).batch());
  const bool is_awaited = job->tie == BatchTie::kPending || job->tie == BatchTie::kStopping;
  job->tie = BatchTie::kPending;
  if (batch == nullptr || !is_awaited) return;
  if (end == MemberEnd::kDone) ++batch->counts.done;
  if (end == MemberEnd::kFailed) ++batch->counts.failed;
  if (end == MemberEnd::kCancelled) ++batch->counts.cancelled;
}

void Oracle::FailInBatch(Job* job) {
  if (level_ < FeatureLevel(7) || !IsInBatch(*job)) {
    return LeaveBatch(job, MemberEnd::kFailed);
  }
  EndBatches();
  BatchRow* const batch = FindBatch(job->part_of.batch());
  if (batch == nullptr) return;
  if (IsAwaitedByBatch(*job)) ++batch->counts.failed;
  // A job that was kicked after the cancel stays out.
  const bool is_member = batch->is_strict && !batch->is_strict_by_default && IsRunning(*batch) &&
                         !(batch->cancel_requested && !IsBatchMember(*job));
  job->tie = is_member ? BatchTie::kFailed : BatchTie::kNamed;
}

void Oracle::Unbury(Job* job) {
  job->awaits_outbox = false;
  if (!IsInBatch(*job)) return;
  EndBatches();
  BatchRow* const batch = FindBatch(job->part_of.batch());
  if (batch == nullptr) return;
  if (!IsRunning(*batch) || batch->cancel_requested) {
    job->tie = BatchTie::kNamed;
  } else if (batch->is_strict) {
    Use("kicked member is pending again");
    --batch->counts.failed;
    const bool is_adopted = batch->is_strict_by_default && job->created < batch->created;
    job->tie = is_adopted ? BatchTie::kStopping : BatchTie::kPending;
  } else {
    Use("kicked member stays failed");
    job->tie = BatchTie::kFailed;
  }
}

void Oracle::CountTies() {
  for (auto& [id, batch] : travel_.batches) batch.failed_members = batch.stopping = 0;
  const auto count = [this](const Job& job) {
    BatchRow* const batch =
        job.tie == BatchTie::kPending ? nullptr : FindBatch(job.part_of.batch());
    if (batch == nullptr) return;
    batch->failed_members += job.tie == BatchTie::kFailed;
    batch->stopping += job.tie == BatchTie::kStopping;
  };
  for (const auto& [id, job] : jobs_) count(job);
  for (const PurgedMember& member : purged_members_) count(member.job);
}

void Oracle::NotePurgedMember(Job* job) {
  if (!IsInBatch(*job) && !HasRelatives(*job)) return;
  NoteUnfinished(*job);
  PurgedMember& member = purged_members_.emplace_back(PurgedMember{.job = *job});
  job->part_of = {};
  job->tie = BatchTie::kPending;
  for (const auto& [key, dedup] : dedups_) {
    if (dedup.job == job->id && (!HoldsKey(*job) || IsHeldBy(dedup, job->id))) member.key = dedup;
  }
}

void Oracle::CollectPurged(PurgedMember* member) {
  LeaveBatch(&member->job, MemberEnd::kCancelled);
  Job job = std::exchange(*member, {}).job;
  if (!HasRelatives(job)) return;
  job.ending = Ending::kPurged;
  MarkEnd(&job, job.ending);
  job.group = GroupId();
  job.key_scope = DedupScope::kWindow;
  job.is_oversized = job.is_cancelled = false;
  TellRelatives(job, ShardEnd(shard_));
}

// An enqueue that looks at the job behind its key finds that the job was purged.
void Oracle::CollectPurgedOwner(const JobSpec& spec, QueueId queue, bool is_strict) {
  for (PurgedMember& member : purged_members_) {
    const DedupRecord& key = member.key;
    if (key.queue != queue || key.key != spec.dedup_key || key.expires <= now_) continue;
    const bool is_named = IsNamedByKey(member.job);
    if (is_named && key.window_end == LogTime()) continue;  // see EarlierNamesakes
    const bool always = is_named
                            ? level_ >= FeatureLevel(10) || !IsKeyTaken(key, *QueueOf(member.job))
                            : HoldsKey(member.job);
    if (always || spec.on_repeat == OnRepeat::kReplace || spec.keep_seconds != 0 || is_strict) {
      CollectPurged(&member);
    }
  }
}

void Oracle::CollectMembers() {
  for (PurgedMember& member : std::exchange(purged_members_, {})) CollectPurged(&member);
  std::vector<JobId> cancelled;
  for (const auto& [id, job] : jobs_) {
    const BatchRow* const batch = FindBatch(BatchOf(job));
    if (batch == nullptr || !batch->cancel_requested) continue;
    if (job.tie == BatchTie::kPending || job.tie == BatchTie::kFailed) cancelled.push_back(id);
    if (job.tie == BatchTie::kStopping && !job.is_cancelled) Use("cancel spares an adopted job");
    if (job.tie == BatchTie::kFailed) Use("cancel reaches failed member");
  }
  for (const JobId id : cancelled) Cancel(Find(id));
}

void Oracle::EndBatches() {
  if (travel_.batches.empty()) return;
  CountTies();
  for (auto& [id, batch] : travel_.batches) batch.arriving = 0;
  for (const auto& [id, outbox_entry] : travel_.entries) {
    if (BatchRow* const batch = FindBatch(BatchOf(outbox_entry))) ++batch->arriving;
  }
  for (auto& [id, batch] : travel_.batches) {
    const BatchCounts& counts = batch.counts;
    const bool all_ended = counts.done + counts.failed + counts.cancelled == counts.total;
    if (batch.state != BatchState::kClosed || !all_ended || batch.arriving != 0) continue;
    if (id == completing_ || (batch.cancel_requested && batch.failed_members > 0)) continue;
    if (batch.cancel_requested || counts.done != counts.total) batch.on_success.clear();
    const bool is_silent = batch.on_success.empty() && batch.on_end.empty();
    batch.state = is_silent ? BatchState::kFinished : BatchState::kEnded;
    batch.ended = now_;
  }
}

Outcome Oracle::EnqueueInBatch(const EnqueueCommand& command, const BatchChange& change) {
  if (change.name.empty() || change.name.size() > 200 || change.keep < LogDuration() ||
      change.keep > LogDuration::Seconds(30 * 86'400)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  BatchId id = BatchNamed(command.queue, change.name);
  if (id != BatchId() && IsForgotten(*FindBatch(id))) travel_.batches.erase(id);
  Outcome outcome;
  if (const BatchRow* batch = FindBatch(id);
      batch != nullptr && batch->state != BatchState::kOpen) {
    const bool adds = command.jobs.size() + change.on_success.size() + change.on_end.size() > 0;
    if (!change.close || adds) return Just(OutcomeCode::kBatchClosed);
    outcome.number = OutcomeNumber::OfBatchState(batch->state);
    return outcome;
  }
  const bool is_strict = change.strict || FindBatch(id) == nullptr || IsStrict(id);
  if (const auto refusal = RefuseWhole(command, is_strict)) return *refusal;
  QueueRecord* const queue = QueueOrNew(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
  if (FindBatch(id) == nullptr) {
    id = BatchId(++last_version_);
    travel_.batches[id] = {.queue = queue->name, .name = std::string(change.name), .created = now_};
    FindBatch(id)->is_strict = FindBatch(id)->is_strict_by_default = level_ >= FeatureLevel(10);
  }
  BatchRow& batch = *FindBatch(id);
  if (!change.on_success.empty()) batch.on_success = change.on_success;
  if (!change.on_end.empty()) batch.on_end = change.on_end;
  if (change.keep != LogDuration()) batch.keep = change.keep;
  if (change.strict) {
    batch.is_strict = true;
    batch.is_strict_by_default = false;
  }
  while (outcome.items.size() < command.jobs.size()) {
    outcome.items.push_back(EnqueueNext(outcome, command, queue, id));
  }
  outcome = Summed(std::move(outcome));
  if (change.close && outcome.code == OutcomeCode::kOk) batch.state = BatchState::kClosed;
  EndBatches();
  outcome.number = OutcomeNumber::OfBatchState(batch.state);
  return outcome;
}

Outcome Oracle::Do(const CancelBatchCommand& command) {
  BatchRow* const batch = FindBatch(BatchNamed(command.queue, command.name));
  if (batch == nullptr) return Just(OutcomeCode::kBatchNotFound);
  if (batch->ended == LogTime()) {
    batch->state = BatchState::kClosed;
    batch->cancel_requested = true;
  }
  return Outcome();
}

Outcome Oracle::Do(const FinishBatchCommand& command) {
  BatchRow* const batch = FindBatch(command.batch);
  if (batch == nullptr || batch->state != BatchState::kEnded) {
    return Just(OutcomeCode::kRecordChanged);
  }
  if (!AreValidFollowUps(command.follow_ups, 100)) return Just(OutcomeCode::kInvalidArgument);
  if (!HasRoomForFollowUps(command.follow_ups)) return Just(OutcomeCode::kOutboxFull);
  batch->state = BatchState::kFinished;
  batch->on_success.clear();
  batch->on_end.clear();
  Outcome outcome;
  for (const AddressedJob& job : command.follow_ups) {
    outcome.items.push_back(FollowUp(job, batch->queue, BatchId()));
  }
  return outcome;
}

}  // namespace holdfast
