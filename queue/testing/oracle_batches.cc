// The oracle's batches. It ignores their memory bounds.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/testing/oracle.h"

namespace holdfast {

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

void Oracle::JoinBatch(BatchId batch, const ItemOutcome& item) {
  if (batch == BatchId() || item.code != OutcomeCode::kOk || item.deduplicated) return;
  Job* const job = Find(item.job);
  job->batch = batch;
  ++FindBatch(batch)->counts.total;
  if (job->state == JobState::kBuried) LeaveBatch(job, MemberEnd::kFailed);
}

void Oracle::LeaveBatch(Job* job, MemberEnd end) {
  BatchRow* const batch = FindBatch(std::exchange(job->batch, BatchId()));
  if (batch == nullptr) return;
  if (end == MemberEnd::kDone) ++batch->counts.done;
  if (end == MemberEnd::kFailed) ++batch->counts.failed;
  if (end == MemberEnd::kCancelled) ++batch->counts.cancelled;
}

void Oracle::NotePurgedMember(Job* job) {
  if (job->batch == BatchId()) return;
  PurgedMember& member = purged_members_.emplace_back(PurgedMember{.job = *job});
  job->batch = BatchId();
  for (const auto& [key, dedup] : dedups_) {
    if (dedup.job == job->id) member.key = dedup;
  }
}

// An enqueue that looks at the job behind its key finds that the job was purged.
void Oracle::CollectPurgedOwner(const JobSpec& spec, QueueId queue) {
  for (PurgedMember& member : purged_members_) {
    const DedupRecord& key = member.key;
    if (key.queue != queue || key.key != spec.dedup_key || key.expires <= now_) continue;
    if (HoldsKey(member.job) || spec.on_repeat == OnRepeat::kReplace || spec.keep_seconds != 0) {
      LeaveBatch(&member.job, MemberEnd::kCancelled);
    }
  }
}

void Oracle::CollectMembers() {
  for (PurgedMember& member : std::exchange(purged_members_, {})) {
    LeaveBatch(&member.job, MemberEnd::kCancelled);
  }
  std::vector<JobId> cancelled;
  for (const auto& [id, job] : jobs_) {
    const BatchRow* const batch = FindBatch(job.batch);
    if (batch == nullptr || !batch->cancel_requested) continue;
    if (job.state == JobState::kReserved) EndLease(job, Machine::EndedLease::Why::kDeleted);
    cancelled.push_back(id);
  }
  for (const JobId id : cancelled) Finish(id, Ending::kCancelled);
}

// Nothing within a command depends on whether a closed batch has ended, so this comes last.
void Oracle::EndBatches() {
  for (auto& [id, batch] : travel_.batches) batch.arriving = 0;
  for (const auto& [id, parcel] : travel_.parcels) {
    if (BatchRow* const batch = FindBatch(parcel.batch)) ++batch->arriving;
  }
  for (auto& [id, batch] : travel_.batches) {
    const BatchCounts& counts = batch.counts;
    const bool all_ended = counts.done + counts.failed + counts.cancelled == counts.total;
    if (batch.state != BatchState::kClosed || !all_ended || batch.arriving != 0) continue;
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
    outcome.count = static_cast<uint64_t>(batch->state);
    return outcome;
  }
  QueueRecord* const queue = QueueOrNew(command.queue);
  if (queue == nullptr) return Just(OutcomeCode::kTooManyQueues);
  if (FindBatch(id) == nullptr) {
    id = BatchId(++last_version_);
    travel_.batches[id] = {.queue = queue->name, .name = std::string(change.name), .created = now_};
  }
  BatchRow& batch = *FindBatch(id);
  if (!change.on_success.empty()) batch.on_success = change.on_success;
  if (!change.on_end.empty()) batch.on_end = change.on_end;
  if (change.keep != LogDuration()) batch.keep = change.keep;
  for (const JobSpec& spec : command.jobs) {
    JoinBatch(id, outcome.items.emplace_back(EnqueueNext(outcome, spec, queue)));
  }
  outcome = Summed(std::move(outcome));
  if (change.close && outcome.code == OutcomeCode::kOk) batch.state = BatchState::kClosed;
  EndBatches();
  outcome.count = static_cast<uint64_t>(batch.state);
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
  const OutcomeCode code = JudgeFollowUps(command.follow_ups);
  if (code != OutcomeCode::kOk) return Just(code);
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
