#include "cli/backup/queue_restorer.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/backup/restored_spec.h"
#include "cli/flags/label_flags.h"
#include "client/duration.h"
#include "client/status.h"
#include "google/rpc/error_details.pb.h"
#include "queue/model/command.h"
#include "queue/model/job_views.h"
#include "queue/model/option_table.h"
#include "queue/model/pending.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/api/message_group.h"
#include "server/api/message_options.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/former_clusters.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/push_receipts.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/unmatched_label.h"
#include "server/services/outbox/arrivals.h"

namespace holdfast {
namespace {

using JobStub = v1::Holdfast::Stub;

// With the keys and options of its jobs, a request stays below the 1 MiB that proxies commonly
// allow.
constexpr size_t kRestoreRequestBytes = 768 << 10;

constexpr size_t kHeldBackBytesMax = 64 << 20;

uint64_t RestoredPlaceOf(const Job& job) {
  if (!HasGroup(job) || job.reserves > 0) return job.id.value();
  return IsPending(job) ? kJobIdEnd + job.id.value() : PlaceOf(job);
}

// Negative if the time has passed.
absl::Duration LeftUntil(LogTime time, LogDuration wall_shift, absl::Time now = absl::Now()) {
  const auto micros = static_cast<int64_t>(std::min<uint64_t>(time.micros(), INT64_MAX));
  return std::min(absl::FromUnixMicros(micros) + SpanOf(wall_shift) - now, kLongestSpan);
}

bool HasDefaultOptions(v1::Queue queue, FeatureLevel level) {
  if (level < kLevelOfKeptOrder && queue.cancel_mode() == v1::CANCEL_MODE_NOW) {
    queue.clear_cancel_mode();  // the default below that level
  }
  queue.mutable_labels()->erase(std::string(kUnmatchedLabel));  // from an interrupted restore
  queue.mutable_labels()->erase(kAppliedLabel);
  QueueOptions options;
  return ReadQueueOptions(queue, &options) == nullptr && options == QueueOptions();
}

// A lost topic that its producers have recreated has jobs, so it would count as a work queue.
absl::Status ConfirmLostTopic(const QueueRecord& saved, const v1::Queue& found, Client* client) {
  const bool has_workers = found.counts().reserved() + found.counts().total_deleted() > 0;
  if (has_workers || KeepsUnmatchedJobs(saved.options)) return absl::OkStatus();
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name(saved.name);
  (*request.mutable_queue()->mutable_labels())[std::string(kUnmatchedLabel)] = kDropUnmatched;
  return client->Call(&v1::Holdfast::Stub::UpdateQueue, request).status();
}

v1::UpdateQueueRequest OptionsRequest(const QueueRecord& record) {
  v1::UpdateQueueRequest request;
  request.mutable_update_mask()->add_paths("*");
  request.mutable_queue()->set_name(record.name);
  FillQueueOptions(record.options, request.mutable_queue());
  // A backoff of 0 must be present, or it would inherit.
  if (request.queue().has_retry_policy()) {
    request.mutable_queue()->mutable_retry_policy()->mutable_backoff_min();
  }
  return request;
}

absl::Status RestorePause(const QueueRecord& record, LogDuration wall_shift, Client* client) {
  const absl::Duration left = LeftUntil(record.paused_until, wall_shift);
  if (left < kShortestSpan) return absl::OkStatus();
  v1::PauseQueueRequest request;
  request.set_queue(record.name);
  request.set_allow_missing(true);
  if (record.paused_until != LogTime::Never()) *request.mutable_duration() = ToProto(left);
  return client->Call(&JobStub::PauseQueue, request).status();
}

bool IsRejectionByFullGroup(const google::rpc::Status& error) {
  google::rpc::ErrorInfo info;
  return std::any_of(error.details().begin(), error.details().end(), [&info](const auto& detail) {
    return detail.UnpackTo(&info) && info.metadata().contains("group");
  });
}

// A reserved job does not stop duplicates in the scope kWaiting. A pending one has no scope yet.
DedupScope SavedScopeOf(const Job& job) {
  if (IsPending(job)) return DedupScope::kNaming;
  return HoldsKeyInReserve(job) ? DedupScope::kWindow : job.key_scope;
}

// Whether lists that showed `listed` different jobs between two reads of a queue have missed none.
bool ListsWereComplete(const v1::Queue& before, uint64_t listed, const v1::Queue& after) {
  const v1::QueueCounts& counts = before.counts();
  const uint64_t jobs = counts.total_enqueued() - counts.total_deleted();
  const uint64_t added = after.counts().total_enqueued() - counts.total_enqueued();
  return jobs == 0 || listed >= jobs + added;
}

}  // namespace

absl::StatusOr<bool> QueueRestorer::OpenTarget(const std::string& name) {
  Target& target = targets_[name];
  target.request.set_queue(name);
  target.request.set_per_job_results(true);
  v1::GetQueueRequest request;
  request.set_name(name);
  const absl::StatusOr<v1::Queue> running = client_->Call(&JobStub::GetQueue, request);
  if (absl::IsNotFound(running.status())) return false;
  RETURN_IF_ERROR(running.status());
  target.queue = *running;
  target.had_jobs = running->counts().total_enqueued() > running->counts().total_deleted();
  return true;
}

absl::Status QueueRestorer::FindOverriddenGroups(Target* target) {
  if (target->queue.counts().overridden_groups() == 0) return absl::OkStatus();
  v1::ListGroupsRequest request;
  request.set_queue(target->request.queue());
  request.set_only_overridden(true);
  request.set_page_size(kItemsPerCommandMax);
  do {
    ASSIGN_OR_RETURN(const v1::ListGroupsResponse page,
                     client_->Call(&JobStub::ListGroups, request));
    for (const v1::JobGroup& group : page.groups()) target->overridden_groups.insert(group.name());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

absl::Status QueueRestorer::BeginShard(const ShardSnapshotDescriptor& descriptor) {
  shard_ = descriptor.shard;
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnOtherRow(Table table, std::string_view key, std::string_view value) {
  if (table == Table::kPayload) {
    const std::optional<JobId> job = JobOfNoteRowKey(shard_, key);
    return job.has_value() ? OnNote(*job, value) : absl::OkStatus();
  }
  if (table != Table::kMeta) return absl::OkStatus();
  const auto kind = static_cast<MetaKind>(key[sizeof(ShardId)]);
  if (kind == MetaKind::kCatalog) {
    ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard_, key));
    ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(parsed, value));
    const std::string& name = std::get<CatalogKey>(parsed).key;
    if (name.starts_with(kFormerClusterSection)) former_clusters_[name] = std::get<CatalogRow>(row);
  }
  if (kind != MetaKind::kDedupByKey) return absl::OkStatus();
  for (const auto& [queue, target] : shard_targets_) {
    const std::string prefix = DedupRowKey(shard_, queue, "");
    if (!key.starts_with(prefix) || key.substr(prefix.size()).starts_with(kRestoreKeyPrefix)) {
      continue;
    }
    ASSIGN_OR_RETURN(const DedupRecord entry,
                     DecodeDedupRow(queue, key.substr(prefix.size()), value));
    const LogTime end = entry.expires == LogTime::Never() ? entry.window_end : entry.expires;
    if (LeftUntil(end, wall_shift_) > absl::ZeroDuration()) window_ends_[entry.job] = end;
  }
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnQueue(const QueueRecord& queue) {
  if (queue.push != nullptr) push_queues_.insert(queue.name);
  if (!names_.contains(queue.name)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool exists, OpenTarget(queue.name));
  Target& target = targets_[queue.name];
  shard_targets_[queue.id] = &target;
  const bool is_recreated =
      exists && !MatchesAcrossClockSteps(target.queue.create_time(), queue.created);
  target.is_original = exists && !is_recreated;
  if (!target.is_original) omissions_.NoteLostQueue(queue);
  if (queue.groups->overridden.groups > 0) RETURN_IF_ERROR(FindOverriddenGroups(&target));
  // Producers recreate a deleted queue at once, but without its options.
  const bool is_blank = !exists || HasDefaultOptions(target.queue, level_);
  const bool lacks_push = queue.push != nullptr && !target.queue.pushes();
  if (lacks_push && is_blank) RETURN_IF_ERROR(pushes_->Check(queue));
  if (lacks_push && !is_blank) ++counts_.not_pushing;
  if (!exists) RETURN_IF_ERROR(RestorePause(queue, wall_shift_, client_));
  if (lacks_push && is_blank && is_recreated) {
    RETURN_IF_ERROR(ConfirmLostTopic(queue, target.queue, client_));
  }
  // Before the options, because a second run would not find the queue blank after them.
  if (lacks_push && is_blank) RETURN_IF_ERROR(pushes_->Restore(queue));
  if (queue.has_options && is_blank) {
    ASSIGN_OR_RETURN(target.queue, client_->Call(&JobStub::UpdateQueue, OptionsRequest(queue)));
  }
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnSchedule(const ScheduleKey& key) {
  if (names_.contains(key.queue)) omissions_.NoteSchedule(key);
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnBatch(BatchId id, const BatchRow& row) {
  if (!names_.contains(row.queue) || row.state == BatchState::kFinished) return absl::OkStatus();
  RestoredBatch& batch = batches_.emplace_back(key_prefix_, row, level_);
  shard_batches_[id] = &batch;
  return batch.LookUp(client_);
}

absl::Status QueueRestorer::OnGroup(const GroupRecord& group) {
  const auto target = shard_targets_.find(group.queue);
  if (group.state.overrides.empty() || target == shard_targets_.end() ||
      target->second->overridden_groups.contains(group.name)) {
    return absl::OkStatus();
  }
  v1::UpdateGroupRequest request;
  request.set_queue(target->second->request.queue());
  request.set_group(group.name);
  FillOverrides(*group.state.overrides, request.mutable_overrides());
  RETURN_IF_ERROR(client_->Call(&JobStub::UpdateGroup, request).status());
  ++counts_.overridden_groups;
  if (group.state.overrides->paused) ++counts_.paused_groups;
  return absl::OkStatus();
}

RestoredBatch* QueueRestorer::BatchOf(const Job& job) const {
  const auto found = shard_batches_.find(holdfast::BatchOf(job));
  return found == shard_batches_.end() ? nullptr : found->second;
}

absl::Status QueueRestorer::OnJob(const Job& stored, const QueueRecord* queue) {
  // The backup may be from the middle of a retiming.
  const Job job = queue == nullptr ? stored : Retimed(stored, *queue);
  if (IsFinished(job)) return absl::OkStatus();  // The API cannot add a record.
  const std::optional<LaneEnds> lane = queue == nullptr ? std::nullopt : ParseLaneName(queue->name);
  if (lane.has_value() && lane->kind() != LaneKind::kJobs) {
    CountWorkflowEntry(job, *lane);
    return absl::OkStatus();
  }
  RestoredBatch* batch = BatchOf(job);
  if (queue == nullptr || job.is_cancelled) {
    // It was purged or cancelled, and its batch may not have counted that yet.
    if (batch != nullptr) batch->NoteNotDone();
    return absl::OkStatus();
  }
  if (batch != nullptr) {
    if (EndsWithItsBatch(job, batch->row())) return absl::OkStatus();
    if (!RejoinsBatch(job, batch->row())) batch = nullptr;
  }
  if (lane.has_value()) {
    if (names_.contains(std::string(lane->target)) && !census_->HasArrived(job)) {
      outbox_entries_[job.id] = {
          .job = job,
          .lane = queue->name,
          .batch = batch,
          .cluster_id = std::string(ClusterOfJob(former_clusters_, job.id, cluster_id_))};
    }
    return absl::OkStatus();
  }
  const auto target = shard_targets_.find(job.queue);
  if (target == shard_targets_.end()) return absl::OkStatus();
  // Such a job is left out or starts again, so its delay counts neither for it nor for its group.
  const bool drops_delay = IsInWorkflow(job) && job.state == JobState::kDelayed && !IsPending(job);
  jobs_.push_back({.id = job.id,
                   .place = RestoredPlaceOf(job),
                   .target = target->second,
                   .batch = batch,
                   .created = job.created,
                   .due = IsPending(job) ? ReadyTimeOf(job) : job.due,
                   .expires = job.expires,
                   .lease = job.lease,
                   .group = job.group,
                   .priority = job.priority,
                   .keep_seconds = job.keep_seconds,
                   .state = drops_delay ? JobState::kReady : job.state,
                   .key_scope = SavedScopeOf(job),
                   .is_adopted = job.tie == BatchTie::kStopping,
                   .holds_group = HasGroup(job) && WaitsForRetry(job) && !drops_delay &&
                                  target->second->queue.group_failure() > v1::GROUP_FAILURE_NEXT,
                   .is_oversized = job.is_oversized,
                   .awaits_outbox = job.awaits_outbox,
                   .is_pending = IsPending(job),
                   .is_child = IsChild(job),
                   .is_root = IsInWorkflow(job) && !IsChild(job)});
  return absl::OkStatus();
}

void QueueRestorer::CountWorkflowEntry(const Job& entry, const LaneEnds& lane) {
  const bool enters = lane.kind() == LaneKind::kChildren;
  const std::string queue(enters ? lane.target_queue() : lane.source_queue());
  if (!names_.contains(queue) || census_->HasArrived(entry)) return;
  ++(enters && entry.kin.depth != 0 ? counts_.skipped_children : counts_.skipped_messages);
}

bool QueueRestorer::LeaveOutIfInWorkflow(const SavedJob& job) {
  if (!job.is_child && (!job.is_root || roots_ == RestoredRoots::kRestart)) return false;
  ++(job.is_child ? counts_.skipped_children : counts_.skipped_roots);
  if (job.batch != nullptr) job.batch->NoteNotDone();
  return true;
}

bool QueueRestorer::LeaveOutIfOversized(const Target& target, size_t payload_bytes) {
  if (target.queue.max_bytes() == 0 || payload_bytes <= target.queue.max_bytes()) return false;
  ++counts_.oversized;
  return true;
}

QueueRestorer::SavedJob* QueueRestorer::Find(JobId id) {
  const auto job = std::partition_point(jobs_.begin(), jobs_.end(),
                                        [id](const SavedJob& saved) { return saved.id < id; });
  return job != jobs_.end() && job->id == id ? &*job : nullptr;
}

void QueueRestorer::MarkIfOriginal(const v1::Job& job) {
  SavedJob* const saved = Find(JobId(job.id()));
  if (saved == nullptr) return;
  // Another cluster uses the same ids for other jobs, but not in the same microsecond.
  const bool matches = saved->target->is_original
                           ? MatchesAcrossClockSteps(job.create_time(), saved->created)
                           : LogTimeOf(job.create_time(), wall_shift_) == saved->created;
  if (matches) saved->still_there = true;
}

absl::Status QueueRestorer::MarkOriginals(const Target& target) {
  const absl::StatusOr<v1::Queue> before = client_->GetQueue(target.request.queue());
  if (absl::IsNotFound(before.status())) return absl::OkStatus();
  RETURN_IF_ERROR(before.status());
  std::vector<uint64_t> listed;
  // In the order in which jobs usually move, so that few slip between the lists.
  for (const v1::JobState state :
       {v1::JOB_STATE_DELAYED, v1::JOB_STATE_READY, v1::JOB_STATE_RESERVED, v1::JOB_STATE_BURIED}) {
    RETURN_IF_ERROR(MarkListed(target, state, &listed));
  }
  if (!target.is_original) return absl::OkStatus();
  std::ranges::sort(listed);
  listed.erase(std::unique(listed.begin(), listed.end()), listed.end());
  const absl::StatusOr<v1::Queue> after = client_->GetQueue(target.request.queue());
  if (after.ok() && ListsWereComplete(*before, listed.size(), *after)) return absl::OkStatus();
  return MarkById(target);
}

absl::Status QueueRestorer::MarkById(const Target& target) {
  v1::PeekRequest request;
  request.set_view(v1::JOB_VIEW_BASIC);
  for (const SavedJob& job : jobs_) {
    if (job.still_there || job.target != &target) continue;
    request.set_job_id(job.id.value());
    const absl::StatusOr<v1::PeekResponse> found = client_->Call(&JobStub::Peek, request);
    if (absl::IsNotFound(found.status())) continue;
    RETURN_IF_ERROR(found.status());
    if (found->job().queue() == target.request.queue()) MarkIfOriginal(found->job());
  }
  return absl::OkStatus();
}

absl::Status QueueRestorer::MarkListed(const Target& target, v1::JobState state,
                                       std::vector<uint64_t>* listed) {
  v1::ListJobsRequest request;
  request.set_queue(target.request.queue());
  request.set_state(state);
  request.set_view(v1::JOB_VIEW_FULL);  // for the keys
  request.set_body_bytes_max(1);
  request.set_page_size(kItemsPerCommandMax);
  do {
    const absl::StatusOr<v1::ListJobsResponse> page = client_->Call(&JobStub::ListJobs, request);
    if (absl::IsNotFound(page.status())) break;
    RETURN_IF_ERROR(page.status());
    for (const v1::Job& job : page->jobs()) {
      MarkIfOriginal(job);
      const std::string& own = job.envelope().restore_key();
      const std::string& key = own.empty() ? job.dedup_key() : own;
      for (const JobId id : IdsInRestoreKey(cluster_id_, key)) {
        listed_copies_[id] |= !key.starts_with(key_prefix_);
      }
      listed->push_back(job.id());
    }
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
  return absl::OkStatus();
}

absl::StatusOr<bool> QueueRestorer::HasOtherCopy(const Target& target, JobId id) const {
  if (const auto copy = listed_copies_.find(id); copy != listed_copies_.end()) return copy->second;
  for (uint32_t round = round_ - 1; round > 0 && target.had_jobs; --round) {
    v1::PeekRequest request;
    request.set_view(v1::JOB_VIEW_BASIC);
    request.mutable_key()->set_queue(target.request.queue());
    request.mutable_key()->set_dedup_key(
        absl::StrCat(RestoreKeyPrefix(cluster_id_, round), id.value()));
    const absl::StatusOr<v1::PeekResponse> found = client_->Call(&JobStub::Peek, request);
    if (absl::IsNotFound(found.status())) continue;
    RETURN_IF_ERROR(found.status());
    if (found->has_job()) return true;
  }
  return false;
}

absl::Status QueueRestorer::MarkOtherCopies() {
  for (SavedJob& job : jobs_) {
    if (job.still_there) continue;
    ASSIGN_OR_RETURN(job.still_there, HasOtherCopy(*job.target, job.id));
  }
  return absl::OkStatus();
}

void QueueRestorer::FindHeldGroups() {
  holds_found_ = absl::Now();
  for (const SavedJob& job : jobs_) {
    if (!job.holds_group || job.still_there) continue;
    held_until_[job.group] = std::max(held_until_[job.group], job.due);
  }
}

absl::Duration QueueRestorer::DelayOf(const SavedJob& job) const {
  if (job.state == JobState::kBuried) return absl::ZeroDuration();
  const LogTime due = job.state == JobState::kDelayed ? job.due : LogTime();
  const auto held = held_until_.find(job.group);
  if (held == held_until_.end()) {
    return due == LogTime() ? absl::ZeroDuration() : LeftUntil(due, wall_shift_);
  }
  // With equal delays, a job of a later request cannot become ready before an earlier job.
  return LeftUntil(std::max(due, held->second), wall_shift_, holds_found_);
}

v1::JobSpec QueueRestorer::ToSpec(const SavedJob& job, const PayloadView& payload) const {
  v1::JobSpec spec = SpecOfPayload(payload);
  spec.set_priority(job.priority);
  if (job.keep_seconds > 0) spec.mutable_keep_finished()->set_seconds(job.keep_seconds);
  *spec.mutable_lease() = ToProto(std::clamp(SpanOf(job.lease), kShortestSpan, kLongestLease));
  if (const absl::Duration delay = DelayOf(job); delay > absl::ZeroDuration()) {
    *spec.mutable_delay() = ToProto(delay);
  }
  // The API cannot say "no ttl" in a queue that has one, so such a job gets the longest.
  const absl::Duration ttl = LeftUntil(job.expires, wall_shift_);
  if (job.expires != LogTime::Never() ||
      FromProto(job.target->queue.ttl()) > absl::ZeroDuration()) {
    *spec.mutable_ttl() = ToProto(std::max(ttl, kShortestSpan));
  }
  spec.set_buried(job.state == JobState::kBuried || ttl < kShortestSpan);
  return spec;
}

void QueueRestorer::Mark(std::string_view prefix, JobId id, v1::JobSpec* spec) const {
  const std::string name = absl::StrCat(id.value());
  if (level_ < kLevelOfRestoreKeys) return SetRestoreKey(prefix, name, spec);
  MarkAsRestored(prefix, name, spec);
}

void QueueRestorer::KeepIdentity(const SavedJob& job, const PayloadView& payload,
                                 std::string_view statuses, v1::JobSpec* spec) const {
  const auto end = window_ends_.find(job.id);
  const absl::Duration window =
      end == window_ends_.end() ? absl::ZeroDuration() : LeftUntil(end->second, wall_shift_);
  SetSavedKey(payload.dedup_key, job.key_scope, window, spec);
  const std::string& queue = job.target->request.queue();
  Provenance provenance = ProvenanceOfSaved(payload);
  if (!statuses.empty() || push_queues_.contains(queue)) {
    AddPushReceipt(queue, {ClusterOfJob(former_clusters_, job.id, cluster_id_), job.id},
                   DecodePushStatuses(statuses).value_or(PushStatuses()), &provenance);
  }
  AddReceipts(provenance, spec);
}

absl::Status QueueRestorer::OnPayload(JobId id, std::string_view payload) {
  if (const auto entry = outbox_entries_.find(id); entry != outbox_entries_.end()) {
    entry->second.payload = payload;
  }
  const SavedJob* const job = Find(id);
  if (job == nullptr) return absl::OkStatus();
  if (!std::exchange(originals_marked_, true)) {
    for (const auto& [queue, target] : shard_targets_) RETURN_IF_ERROR(MarkOriginals(*target));
    RETURN_IF_ERROR(MarkOtherCopies());
    FindHeldGroups();
  }
  RETURN_IF_ERROR(PlaceLastJob());
  last_job_ = job;
  last_payload_ = payload;
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnNote(JobId id, std::string_view row) {
  const auto entry = outbox_entries_.find(id);
  const bool is_entry = entry != outbox_entries_.end();
  if (!is_entry && (last_job_ == nullptr || last_job_->id != id)) return absl::OkStatus();
  ASSIGN_OR_RETURN(JobNote note, DecodeNoteRow(row));
  if (note.statuses.empty()) return absl::OkStatus();
  (is_entry ? entry->second.statuses : statuses_[id]) = std::move(note.statuses);
  return absl::OkStatus();
}

absl::Status QueueRestorer::PlaceLastJob() {
  const SavedJob* const job = std::exchange(last_job_, nullptr);
  if (job == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(AddHeldBack(job->id.value()));
  if (job->place == job->id.value()) return AddJob(job, last_payload_);
  held_back_[job->place] = {job, last_payload_};
  held_back_bytes_ += last_payload_.size();
  return absl::OkStatus();
}

absl::Status QueueRestorer::AddHeldBack(uint64_t end) {
  while (!held_back_.empty() &&
         (held_back_.begin()->first < end || held_back_bytes_ > kHeldBackBytesMax)) {
    const auto first = held_back_.extract(held_back_.begin());
    held_back_bytes_ -= first.mapped().second.size();
    RETURN_IF_ERROR(AddJob(first.mapped().first, first.mapped().second));
  }
  return absl::OkStatus();
}

absl::Status QueueRestorer::AddJob(const SavedJob* job, std::string_view payload) {
  const auto noted = statuses_.extract(job->id);
  const std::string_view statuses = noted.empty() ? std::string_view() : noted.mapped();
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  const std::vector<JobId> earlier = IdsInRestoreKey(cluster_id_, RestoreKeyOf(view));
  if (job->still_there || (!earlier.empty() && listed_copies_.contains(earlier.back()))) {
    ++counts_.still_there;
    if (job->batch != nullptr) job->batch->NoteKnown();
    return absl::OkStatus();
  }
  if (LeaveOutIfInWorkflow(*job)) return absl::OkStatus();
  v1::JobSpec spec = ToSpec(*job, view);
  if (level_ >= kLevelOfRestoreKeys) KeepIdentity(*job, view, statuses, &spec);
  Mark(earlier.empty() ? key_prefix_ : RestoreKeyPrefix(cluster_id_, round_, earlier.back()),
       job->id, &spec);
  if (const auto held = held_until_.find(job->group); held != held_until_.end()) {
    job->target->held_groups[spec.group()] = LeftUntil(held->second, wall_shift_, holds_found_);
  }
  const bool has_expired = spec.buried() && job->state != JobState::kBuried;
  const bool is_deleted =
      has_expired && job->target->queue.expiry_action() == v1::EXPIRY_ACTION_DELETE;
  if (is_deleted) ++counts_.expired;
  if (is_deleted || (job->is_oversized && LeaveOutIfOversized(*job->target, payload.size()))) {
    if (job->batch != nullptr) job->batch->NoteNotDone();
    return absl::OkStatus();
  }
  if (job->batch != nullptr && job->state == JobState::kBuried) job->batch->NoteBuried();
  if (level_ < kLevelOfRestoreKeys && (!statuses.empty() || HasPushReceipts(payload))) {
    ++counts_.statuses_lost;
  }
  return Add(std::move(spec), payload, job->target, job->is_adopted ? nullptr : job->batch,
             {.letter = job->awaits_outbox,
              .steps = job->is_root,
              .pending = job->is_pending,
              .adopter = job->is_adopted ? job->batch : nullptr});
}

absl::Status QueueRestorer::Add(v1::JobSpec spec, std::string_view payload, Target* target,
                                RestoredBatch* batch, Losses losses) {
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  const size_t bytes = payload.size() + spec.restored().ByteSizeLong();
  // A smaller job of a group must not get into a nearly full queue that refuses the one before it.
  const bool may_pass = !spec.group().empty() && target->queue.max_bytes() > 0 &&
                        payload.size() < largest_unsent_bytes_;
  if (may_pass || unsent_jobs_ == kItemsPerCommandMax ||
      unsent_bytes_ + bytes > kRestoreRequestBytes) {
    RETURN_IF_ERROR(SendAll());
  }
  if (batch != target->batch) RETURN_IF_ERROR(Send(target));
  if (target->full_groups.contains(spec.group())) return absl::OkStatus();
  target->batch = batch;
  *target->request.add_jobs() = std::move(spec);
  const Provenance provenance = ProvenanceOfSaved(view);
  losses.origin = provenance.origin.has_value() || provenance.ended_batch.has_value();
  losses.key = !view.dedup_key.empty() && !view.dedup_key.starts_with(kRestoreKeyPrefix);
  target->losses.push_back(losses);
  largest_unsent_bytes_ = std::max(unsent_jobs_ == 0 ? 0 : largest_unsent_bytes_, payload.size());
  ++unsent_jobs_;
  unsent_bytes_ += bytes;
  return absl::OkStatus();
}

void QueueRestorer::CountRestored(const std::string& queue, const Losses& losses) {
  ++counts_.restored;
  if (losses.origin) ++counts_.origins_lost;
  if (losses.key && level_ < kLevelOfRestoreKeys) omissions_.NoteJobWithoutItsKey(queue);
  if (losses.key && level_ >= kLevelOfRestoreKeys) omissions_.NoteKeptKey(queue);
  if (losses.steps) ++counts_.restarted_roots;
  if (losses.pending) ++counts_.were_pending;
  if (losses.transit) ++counts_.were_in_transit;
  if (losses.letter) ++counts_.letters_buried;
}

absl::Status QueueRestorer::Send(Target* target) {
  v1::EnqueueRequest& request = target->request;
  if (request.jobs().empty()) return absl::OkStatus();
  RestoredBatch* const batch = target->batch;
  request.clear_batch();
  if (batch != nullptr && batch->accepts_jobs()) batch->Address(&request);
  ASSIGN_OR_RETURN(const v1::EnqueueResponse response, client_->Call(&JobStub::Enqueue, request));
  const std::vector<Losses> losses = std::exchange(target->losses, {});
  absl::Status refusal;
  for (int i = 0; i < response.results_size() && std::cmp_less(i, losses.size()); ++i) {
    const v1::EnqueueResult& result = response.results(i);
    RestoredBatch* const adopter = result.has_error() ? nullptr : losses[i].adopter;
    if (adopter != nullptr) refusal.Update(adopter->Adopt(request.jobs(i), client_));
    RestoredBatch* const owner = adopter != nullptr ? adopter : batch;
    if (IsRejectionByFullGroup(result.error())) {
      target->full_groups.insert(request.jobs(i).group());
      full_group_.Update(absl::ResourceExhaustedError(absl::StrCat(
          "jobs of full groups were left out. All others are restored. Raise the limit and restore "
          "again. In queue ",
          request.queue(), ": ", result.error().message())));
    } else if (result.has_error()) {
      refusal.Update(FromRpcStatus(result.error()));
    } else if (result.deduplicated()) {
      ++counts_.restored_before;
      if (owner != nullptr) owner->NoteKnown();
    } else {
      CountRestored(request.queue(), losses[i]);
      if (owner != nullptr) owner->NoteAdded();
    }
  }
  request.clear_jobs();
  return refusal;
}

absl::Status QueueRestorer::SendAll() {
  for (auto& [name, target] : targets_) RETURN_IF_ERROR(Send(&target));
  unsent_jobs_ = 0;
  unsent_bytes_ = 0;
  return absl::OkStatus();
}

absl::Status QueueRestorer::EndShard() {
  RETURN_IF_ERROR(PlaceLastJob());
  RETURN_IF_ERROR(AddHeldBack(UINT64_MAX));
  RETURN_IF_ERROR(SendAll());
  jobs_.clear();
  shard_targets_.clear();
  shard_batches_.clear();
  held_until_.clear();
  former_clusters_.clear();
  window_ends_.clear();
  originals_marked_ = false;
  return absl::OkStatus();
}

absl::Status QueueRestorer::AddOutboxEntry(const SavedOutboxEntry& entry) {
  const LaneEnds lane = ParseLaneName(entry.lane).value_or(LaneEnds());
  const std::string name(lane.target);
  if (!targets_.contains(name)) RETURN_IF_ERROR(OpenTarget(name).status());
  Target& target = targets_[name];
  ASSIGN_OR_RETURN(const bool still_there, HasOtherCopy(target, entry.job.id));
  if (still_there) {
    ++counts_.still_there;
    if (entry.batch != nullptr) entry.batch->NoteKnown();
    return absl::OkStatus();
  }
  const auto now = static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()) - wall_shift_.micros());
  std::optional<EarlierPushes> pushes;
  if (level_ >= kLevelOfRestoreKeys && entry.job.travel != Travel::kFollowUp &&
      (!entry.statuses.empty() || push_queues_.contains(std::string(lane.source)))) {
    pushes = EarlierPushes{.cluster = entry.cluster_id, .statuses = entry.statuses};
  }
  ASSIGN_OR_RETURN(
      const std::string bytes,
      EncodeArrivingJob(entry.job, lane, entry.payload,
                        std::max(AsOutboxEntry(entry.job).departure(), LogTime::FromMicros(now)),
                        pushes));
  ASSIGN_OR_RETURN(const AddressedJob job, DecodeAddressedJob(bytes));
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(job.payload));
  if (LeaveOutIfOversized(target, job.payload.size())) {
    if (entry.batch != nullptr) entry.batch->NoteNotDone();
    return absl::OkStatus();
  }
  v1::JobSpec spec = SpecOfArrival(job.spec, view);
  if (job.spec.ttl == LogDuration::Max() && FromProto(target.queue.ttl()) == absl::ZeroDuration()) {
    spec.clear_ttl();
  }
  const auto held = target.held_groups.find(spec.group());
  if (held != target.held_groups.end() && held->second > FromProto(spec.delay())) {
    *spec.mutable_delay() = ToProto(held->second);
  }
  // A moved job that waits for a retry holds its group from its arrival on.
  if (entry.job.travel == Travel::kMove && entry.job.reserves > 0 && spec.has_delay() &&
      !spec.group().empty() && target.queue.group_failure() > v1::GROUP_FAILURE_NEXT) {
    target.held_groups[spec.group()] = FromProto(spec.delay());
  }
  Mark(key_prefix_, entry.job.id, &spec);
  if (level_ >= kLevelOfRestoreKeys) {
    AddReceipts(ProvenanceOfSaved(view), &spec);
  } else if (!entry.statuses.empty() || HasPushReceipts(job.payload)) {
    ++counts_.statuses_lost;
  }
  return Add(std::move(spec), job.payload, &target, entry.batch, {.transit = true});
}

absl::Status QueueRestorer::Finish() {
  std::vector<const SavedOutboxEntry*> entries;
  entries.reserve(outbox_entries_.size());
  for (const auto& [id, entry] : outbox_entries_) entries.push_back(&entry);
  std::sort(entries.begin(), entries.end(),
            [](const SavedOutboxEntry* a, const SavedOutboxEntry* b) {
              return std::tuple(AsOutboxEntry(a->job).departure(), a->job.id) <
                     std::tuple(AsOutboxEntry(b->job).departure(), b->job.id);
            });
  for (const SavedOutboxEntry* entry : entries) RETURN_IF_ERROR(AddOutboxEntry(*entry));
  RETURN_IF_ERROR(SendAll());
  // The batches stay open for the jobs that the next run adds.
  RETURN_IF_ERROR(full_group_);
  for (const RestoredBatch& batch : batches_) {
    ASSIGN_OR_RETURN(const RestoredBatch::End end, batch.Finish(client_));
    if (end == RestoredBatch::End::kRestored) ++counts_.batches;
    if (end == RestoredBatch::End::kLeftAlone) ++counts_.batches_left_alone;
  }
  if (counts_.oversized == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "jobs that are larger than their queue's max_bytes were left out (jobs: ", counts_.oversized,
      "). All others are restored. To get these too, raise --max-bytes and restore again"));
}

}  // namespace holdfast
