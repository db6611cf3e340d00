#include "server/services/backup/shard_audit.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/batch_record.h"
#include "queue/model/history.h"
#include "queue/model/job_note.h"
#include "queue/model/job_views.h"
#include "queue/model/pending.h"
#include "queue/model/state_hash.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast {
namespace {

// In kMeta and kIndex, the byte after the shard says what the row is.
constexpr size_t kRowKindAt = 4;

uint64_t PayloadMark(JobId job, uint64_t size_bytes, uint64_t digest) {
  return RecordHash(0).Add(job.value(), size_bytes).Add(digest, 0).Finish();
}

uint64_t NoteMark(JobId job, uint64_t bytes) {
  return RecordHash(0).Add(job.value(), bytes).Finish();
}

uint64_t IndexMark(std::string_view key, std::string_view value) {
  return RecordHash(0).Add(key).Add(value).Finish();
}

// Covers all that a restore keeps, including the payload's digest and the fields that order jobs.
uint64_t LastingDigest(Job job, const QueueRecord& queue) {
  if (job.is_cancelled) return 0;  // It ends as soon as the restored shard runs.
  if (job.state == JobState::kReserved) job = WithoutLease(job, queue);
  job.token = LeaseToken();
  return HashOf(job);
}

uint64_t LastingDigest(const GroupRecord& group) {
  if (group.state.overrides.empty()) return 0;
  return HashOf(GroupRecord{
      .queue = group.queue, .name = group.name, .state = {.overrides = group.state.overrides}});
}

uint64_t LastingDigest(const QueueRecord& queue) {
  // Such a queue disappears by itself within a minute.
  if (queue.idle_since != LogTime() && !queue.has_options && queue.paused_until == LogTime() &&
      queue.groups->overridden.groups == 0) {
    return 0;
  }
  QueueRecord lasting;
  lasting.id = queue.id;
  lasting.name = queue.name;
  lasting.options = queue.options;
  lasting.push = queue.push;
  // A restore may pause a push queue.
  if (queue.push == nullptr) lasting.paused_until = queue.paused_until;
  return HashOf(lasting);
}

std::string JobsOfRecord(const QueueRecord& queue) {
  if (IsHistory(queue)) {
    return absl::StrCat("the finished jobs of queue '", std::string(OwnerNameOf(queue)), "'");
  }
  const std::optional<LaneEnds> lane = ParseLaneName(queue.name);
  if (!lane.has_value()) return absl::StrCat("the jobs of queue '", queue.name, "'");
  if (lane->target_queue().empty()) {
    return absl::StrCat("the ended jobs of workflows in lane '", queue.name, "'");
  }
  return absl::StrCat("the jobs on their way to queue '", std::string(lane->target_queue()), "'");
}

// `lane`: nullopt for a queue or a history.
bool FitsLane(const Job& job, std::optional<LaneKind> lane) {
  if (job.travel == Travel::kResult) return lane == LaneKind::kResults;
  if (job.travel == Travel::kEnding) return lane == LaneKind::kEnding;
  if (lane == LaneKind::kChildren) return job.travel == Travel::kFollowUp;
  return IsOutboxEntry(job) ? lane == LaneKind::kJobs : !lane.has_value();
}

bool IsTravelRow(MetaKind kind) {
  return kind == MetaKind::kOutbox || kind == MetaKind::kChannel || kind == MetaKind::kBatch;
}

}  // namespace

Job WithoutLease(Job job, const QueueRecord& queue) {
  if (HoldsKeyInReserve(job)) job.key_scope = DedupScope::kWindow;
  job.charged = LogTime();
  job.state = JobState::kReady;
  job.epoch = queue.epochs[static_cast<int>(JobState::kReady)];
  job.due = LogTime();
  AsReserved(job).SetHolder(Holder());
  job.current_lease = LogDuration();
  return job;
}

absl::Status ShardAudit::Add(Table table, std::string_view key, std::string_view value) {
  if (key.size() <= kRowKindAt) return absl::DataLossError("a key is too short");
  const auto kind = static_cast<uint8_t>(key[kRowKindAt]);
  switch (table) {
    case Table::kMeta:
      if (kind == static_cast<uint8_t>(MetaKind::kQueue)) return AddQueue(key, value);
      if (kind == static_cast<uint8_t>(MetaKind::kGroup)) RETURN_IF_ERROR(AddGroup(key, value));
      if (kind == static_cast<uint8_t>(MetaKind::kGroupByName)) groups_.AddIdRow(key, value);
      if (kind == static_cast<uint8_t>(MetaKind::kStep)) RETURN_IF_ERROR(steps_.AddRow(key, value));
      if (kind == static_cast<uint8_t>(MetaKind::kSchedule)) {
        ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard_, key));
        RETURN_IF_ERROR(visitor_->OnSchedule(std::get<ScheduleKey>(parsed)));
      }
      if (IsTravelRow(static_cast<MetaKind>(kind))) RETURN_IF_ERROR(AddTravelRow(key, value));
      break;
    case Table::kJob:
      return AddJob(key, value);
    case Table::kPayload:
      if (const std::optional<JobId> job = JobOfNoteRowKey(shard_, key)) {
        ASSIGN_OR_RETURN(const JobNote note, DecodeNoteRow(value));
        note_balance_ -= NoteMark(*job, BytesOf(note));
        break;
      }
      // The table may have other rows beside the payloads.
      if (const auto job = ParseJobRowKey(shard_, key); job.ok()) {
        payload_balance_ -= PayloadMark(*job, value.size(), PayloadDigest(value));
        return visitor_->OnPayload(*job, value);
      }
      break;
    case Table::kIndex:
      if (kind < kSetKinds) AddIndexRow(static_cast<SetKind>(kind), key, value);
      break;
  }
  return visitor_->OnOtherRow(table, key, value);
}

absl::Status ShardAudit::AddQueue(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const QueueId id, ParseQueueRowKey(shard_, key));
  QueueRecord& record = queues_[id].record;
  ASSIGN_OR_RETURN(record, DecodeQueueRow(id, value));
  const std::optional<LaneEnds> lane = ParseLaneName(record.name);
  if (lane.has_value()) queues_[id].lane = lane->kind();
  const bool is_hidden = lane.has_value() || IsHistory(record);
  queues_[id].is_hidden = is_hidden;
  if (!is_hidden || record.counts[static_cast<int>(kHiddenState)] > 0) {
    digest_ += LastingDigest(record);
  }
  return visitor_->OnQueue(record);
}

absl::Status ShardAudit::AddGroup(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const GroupId id, ParseGroupRowKey(shard_, key));
  ASSIGN_OR_RETURN(const GroupRecord group, DecodeGroupRow(id, value));
  const auto queue = queues_.find(group.queue);
  groups_.AddGroup(group, queue == queues_.end() ? nullptr : &queue->second.record);
  if (queue != queues_.end()) digest_ += LastingDigest(group);
  return visitor_->OnGroup(group);
}

absl::Status ShardAudit::AddTravelRow(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard_, key));
  ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(parsed, value));
  if (const auto* channel = std::get_if<ChannelRow>(&row)) return visitor_->OnChannel(*channel);
  const auto* const batch = std::get_if<BatchRow>(&row);
  if (batch == nullptr) return absl::OkStatus();
  const BatchId id = std::get<BatchKey>(parsed).batch;
  unseen_members_[id] = {.pending = batch->counts.pending() - batch->stopping,
                         .failed = batch->failed_members,
                         .stopping = batch->stopping};
  // A finished batch disappears by itself.
  if (batch->state != BatchState::kFinished) digest_ += HashOf(id, *batch);
  return visitor_->OnBatch(id, *batch);
}

void ShardAudit::AddIndexRow(SetKind kind, std::string_view key, std::string_view value) {
  if (HasGroups(kind)) {
    groups_.AddIdRow(key, value);
  } else if (kind != SetKind::kDedup) {
    index_balance_ -= IndexMark(key, value);
  }
}

// A purged job leaves its batch when it is collected. A buried job can outlast its batch, and the
// batches of a deleted queue are gone.
void ShardAudit::CountTie(const Job& job) {
  const auto batch = unseen_members_.find(job.part_of.batch());
  if (batch == unseen_members_.end()) return;
  if (job.tie == BatchTie::kPending) --batch->second.pending;
  if (job.tie == BatchTie::kFailed) --batch->second.failed;
  if (job.tie == BatchTie::kStopping) --batch->second.stopping;
}

absl::Status ShardAudit::AddJob(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const JobId id, ParseJobRowKey(shard_, key));
  ASSIGN_OR_RETURN(const Job job, DecodeJobRow(id, value));
  payload_balance_ += PayloadMark(id, job.payload_size_bytes, job.payload_digest);
  if (job.note_bytes != 0) note_balance_ += NoteMark(id, job.note_bytes);
  for (const IndexPlace& place : IndexPlacesOf(id, PlacesOf(job))) {
    index_balance_ +=
        IndexMark(IndexKey(shard_, place.set, place.key), EncodeJobIndexRow(place.key, id));
  }
  if (IsInBatch(job)) CountTie(job);
  steps_.AddJob(job);
  const int state = static_cast<int>(job.state);
  const auto found = queues_.find(job.queue);
  // A queue counts the bytes of its purged jobs, too.
  if (job.is_oversized && found != queues_.end()) {
    found->second.oversized_bytes += CountedBytesOf(job);
  }
  if (found == queues_.end() || found->second.record.epochs[state] != job.epoch) {
    return visitor_->OnJob(job, nullptr);
  }
  AuditedQueue& queue = found->second;
  if (!FitsLane(job, queue.lane) || IsFinished(job) != IsHistory(queue.record) ||
      ((IsHidden(job) || job.awaits_outbox) && job.state != JobState::kBuried) ||
      (job.is_cancelled && job.state != JobState::kReserved)) {
    return absl::DataLossError(
        absl::StrCat("job ", id.value(), " is out of place among ", JobsOfRecord(queue.record)));
  }
  ++queue.counts[state];
  queue.hashes[state] += HashOf(job);
  if (job.awaits_outbox) ++queue.waiting_letters;
  if (IsSuspended(job)) ++queue.suspended;
  if (HasWakeTime(job)) ++queue.timed;
  if (IsPending(job)) ++queue.pending;
  if (IsSetAside(job)) ++queue.set_aside;
  if (HasGroup(job)) groups_.AddJob(job);
  digest_ += LastingDigest(job, queue.record);
  return visitor_->OnJob(job, &queue.record);
}

absl::Status ShardAudit::CheckHistoriesHaveQueues() const {
  std::set<std::string_view> missing;
  for (const auto& [id, queue] : queues_) {
    if (IsHistory(queue.record)) missing.insert(OwnerNameOf(queue.record));
  }
  for (const auto& [id, queue] : queues_) {
    if (!queue.is_hidden) missing.erase(queue.record.name);
  }
  if (missing.empty()) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("queue '", std::string(*missing.begin()), "' is missing, but has a history"));
}

absl::Status ShardAudit::Finish(backup::v1::ShardSummary* summary) const {
  uint64_t queues = 0;
  uint64_t jobs[kJobStates] = {};
  for (const auto& [id, queue] : queues_) {
    const bool flow_differs = queue.waiting_letters != queue.record.flow->waiting_letters ||
                              queue.oversized_bytes != queue.record.flow->oversized_bytes ||
                              queue.suspended != queue.record.flow->suspended ||
                              queue.timed != queue.record.flow->timed ||
                              queue.pending != queue.record.flow->pending ||
                              queue.set_aside != queue.record.flow->set_aside;
    for (int state = 0; state < kJobStates; ++state) {
      if (flow_differs || queue.counts[state] != queue.record.counts[state] ||
          queue.hashes[state] != queue.record.hash_by_state[state]) {
        return absl::DataLossError(
            absl::StrCat(JobsOfRecord(queue.record), " do not match its record"));
      }
      if (!queue.is_hidden) jobs[state] += queue.counts[state];
    }
    if (!queue.is_hidden) ++queues;
    RETURN_IF_ERROR(groups_.CheckQueue(queue.record));
  }
  RETURN_IF_ERROR(groups_.CheckBalances());
  RETURN_IF_ERROR(steps_.Check());
  RETURN_IF_ERROR(CheckHistoriesHaveQueues());
  if (std::any_of(unseen_members_.begin(), unseen_members_.end(),
                  [](const auto& batch) { return batch.second != TiedJobs(); })) {
    return absl::DataLossError("the batches do not match their jobs");
  }
  if (payload_balance_ != 0) return absl::DataLossError("the payloads do not match the jobs");
  if (note_balance_ != 0)
    return absl::DataLossError("the results and progress do not match the jobs");
  if (index_balance_ != 0) return absl::DataLossError("the index does not match the jobs");
  summary->set_digest(digest_);
  summary->set_queues(queues);
  summary->set_ready(jobs[static_cast<int>(JobState::kReady)]);
  summary->set_delayed(jobs[static_cast<int>(JobState::kDelayed)]);
  summary->set_reserved(jobs[static_cast<int>(JobState::kReserved)]);
  summary->set_buried(jobs[static_cast<int>(JobState::kBuried)]);
  return absl::OkStatus();
}

}  // namespace holdfast
