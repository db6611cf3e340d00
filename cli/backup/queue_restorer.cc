#include "cli/backup/queue_restorer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "client/duration.h"
#include "client/status.h"
#include "queue/command.h"
#include "queue/option_table.h"
#include "server/api/message_options.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

using JobStub = v1::Holdfast::Stub;

// The API's bounds: job.proto.
constexpr absl::Duration kShortestSpan = absl::Milliseconds(1);
constexpr absl::Duration kLongestLease = absl::Hours(24 * 30);
constexpr absl::Duration kLongestSpan = absl::Hours(24 * 3650);
// With the keys and options of its jobs, a batch stays below the 1 MiB that proxies commonly allow.
constexpr size_t kRestoreBatchBytes = 768 << 10;

absl::Duration SpanOf(LogDuration span) { return absl::Microseconds(span.micros()); }

// Negative if the time has passed.
absl::Duration LeftUntil(LogTime time, LogDuration wall_shift, absl::Time now = absl::Now()) {
  const auto micros = static_cast<int64_t>(std::min<uint64_t>(time.micros(), INT64_MAX));
  return std::min(absl::FromUnixMicros(micros) + SpanOf(wall_shift) - now, kLongestSpan);
}

bool HasDefaultOptions(const v1::Queue& queue) {
  QueueOptions options;
  return ReadQueueOptions(queue, &options) == nullptr && options == QueueOptions();
}

v1::UpdateQueueRequest OptionsRequest(const QueueRecord& record) {
  v1::UpdateQueueRequest request;
  request.mutable_update_mask()->add_paths("*");
  request.mutable_queue()->set_name(record.name);
  FillQueueOptions(record.options, request.mutable_queue());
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

// A node that is older than groups would drop them silently. A later one checks the level itself.
absl::Status CheckNodeKnowsGroups(const QueueRecord& record, Client* client) {
  if (record.groups.empty() && NonDefaultOptions(record.options, kGroupOptionFields) == 0) {
    return absl::OkStatus();
  }
  v1::ListGroupsRequest request;
  request.set_queue(record.name);
  request.set_page_size(1);
  const absl::Status status = client->Call(&JobStub::ListGroups, request).status();
  if (!absl::IsUnimplemented(status)) return absl::IsNotFound(status) ? absl::OkStatus() : status;
  return absl::FailedPreconditionError(absl::StrCat(
      "queue '", record.name, "' uses groups, which need feature level 6. Upgrade all nodes, ",
      "then run holdfast cluster upgrade"));
}

}  // namespace

absl::Status QueueRestorer::OnQueue(const QueueRecord& queue) {
  if (!names_.contains(queue.name)) return absl::OkStatus();
  RETURN_IF_ERROR(CheckNodeKnowsGroups(queue, client_));
  Target& target = targets_[queue.id];
  target.batch.set_queue(queue.name);
  v1::GetQueueRequest request;
  request.set_name(queue.name);
  const absl::StatusOr<v1::Queue> running = client_->Call(&JobStub::GetQueue, request);
  if (running.ok()) {
    target.queue = *running;
  } else if (absl::IsNotFound(running.status())) {
    RETURN_IF_ERROR(RestorePause(queue, wall_shift_, client_));
  } else {
    return running.status();
  }
  // Producers recreate a deleted queue at once, but without its options.
  if (queue.has_options && (!running.ok() || HasDefaultOptions(*running))) {
    ASSIGN_OR_RETURN(target.queue, client_->Call(&JobStub::UpdateQueue, OptionsRequest(queue)));
  }
  return absl::OkStatus();
}

absl::Status QueueRestorer::OnJob(const Job& job, const QueueRecord* queue) {
  const auto target = targets_.find(job.queue);
  if (queue == nullptr || target == targets_.end()) return absl::OkStatus();
  jobs_.push_back({.id = job.id,
                   .target = &target->second,
                   .created = job.created,
                   .due = job.due,
                   .expires = job.expires,
                   .lease = job.lease,
                   .group = job.group,
                   .priority = job.priority,
                   .state = job.state,
                   .holds_group = HasGroup(job) && WaitsForRetry(job) &&
                                  target->second.queue.group_failure() > v1::GROUP_FAILURE_NEXT});
  return absl::OkStatus();
}

QueueRestorer::SavedJob* QueueRestorer::Find(JobId id) {
  const auto job = std::partition_point(jobs_.begin(), jobs_.end(),
                                        [id](const SavedJob& saved) { return saved.id < id; });
  return job != jobs_.end() && job->id == id ? &*job : nullptr;
}

absl::Status QueueRestorer::MarkOriginals(const Target& target, v1::JobState state) {
  v1::ListJobsRequest request;
  request.set_queue(target.batch.queue());
  request.set_state(state);
  request.set_page_size(kItemsPerCommandMax);
  do {
    const absl::StatusOr<v1::ListJobsResponse> page = client_->Call(&JobStub::ListJobs, request);
    if (absl::IsNotFound(page.status())) break;
    RETURN_IF_ERROR(page.status());
    for (const v1::Job& job : page->jobs()) {
      // Another cluster uses the same ids for other jobs, but not in the same microsecond.
      const auto created =
          static_cast<uint64_t>(job.create_time().seconds() * 1'000'000 +
                                job.create_time().nanos() / 1000 - wall_shift_.micros());
      SavedJob* const saved = Find(JobId(job.id()));
      if (saved != nullptr && saved->created.micros() == created) saved->still_there = true;
    }
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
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

absl::StatusOr<v1::JobSpec> QueueRestorer::ToSpec(const SavedJob& job,
                                                  std::string_view payload) const {
  ASSIGN_OR_RETURN(const PayloadView view, DecodePayload(payload));
  v1::JobSpec spec;
  spec.set_body(std::string(view.body));
  for (const Attribute& attribute : view.attributes) {
    (*spec.mutable_attributes())[std::string(attribute.name)] = std::string(attribute.value);
  }
  spec.set_group(std::string(view.group));
  spec.set_priority(job.priority);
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
  spec.set_dedup_key(absl::StrCat("backup:", cluster_id_, ":", job.id.value()));
  *spec.mutable_dedup_window() = ToProto(SpanOf(kDedupWindowMax));
  return spec;
}

absl::Status QueueRestorer::OnPayload(JobId id, std::string_view payload) {
  const SavedJob* const job = Find(id);
  if (job == nullptr) return absl::OkStatus();
  if (!std::exchange(originals_marked_, true)) {
    for (const auto& [queue, target] : targets_) {
      // In the order in which jobs usually move, so that few slip between the lists.
      for (const v1::JobState state : {v1::JOB_STATE_DELAYED, v1::JOB_STATE_READY,
                                       v1::JOB_STATE_RESERVED, v1::JOB_STATE_BURIED}) {
        RETURN_IF_ERROR(MarkOriginals(target, state));
      }
    }
    FindHeldGroups();
  }
  if (job->still_there) {
    ++counts_.still_there;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(v1::JobSpec spec, ToSpec(*job, payload));
  const bool has_expired = spec.buried() && job->state != JobState::kBuried;
  if (has_expired && job->target->queue.expiry_action() == v1::EXPIRY_ACTION_DELETE) {
    ++counts_.expired;
    return absl::OkStatus();
  }
  // A smaller job of a group must not get into a nearly full queue that refuses the one before it.
  const bool may_pass = !spec.group().empty() && job->target->queue.max_bytes() > 0 &&
                        payload.size() < largest_batched_bytes_;
  if (may_pass || batched_jobs_ == kItemsPerCommandMax ||
      batched_bytes_ + payload.size() > kRestoreBatchBytes) {
    RETURN_IF_ERROR(SendBatches());
  }
  *job->target->batch.add_jobs() = std::move(spec);
  largest_batched_bytes_ =
      std::max(batched_jobs_ == 0 ? 0 : largest_batched_bytes_, payload.size());
  ++batched_jobs_;
  batched_bytes_ += payload.size();
  return absl::OkStatus();
}

absl::Status QueueRestorer::SendBatches() {
  for (auto& [queue, target] : targets_) {
    if (target.batch.jobs().empty()) continue;
    ASSIGN_OR_RETURN(const v1::EnqueueResponse response,
                     client_->Call(&JobStub::Enqueue, target.batch));
    target.batch.clear_jobs();
    absl::Status refusal;
    for (const v1::EnqueueResult& result : response.results()) {
      if (result.has_error()) {
        refusal.Update(FromRpcStatus(result.error()));
      } else {
        ++(result.deduplicated() ? counts_.restored_before : counts_.restored);
      }
    }
    RETURN_IF_ERROR(refusal);
  }
  batched_jobs_ = 0;
  batched_bytes_ = 0;
  return absl::OkStatus();
}

absl::Status QueueRestorer::EndShard() {
  RETURN_IF_ERROR(SendBatches());
  jobs_.clear();
  targets_.clear();
  held_until_.clear();
  originals_marked_ = false;
  return absl::OkStatus();
}

}  // namespace holdfast
