#include "server/api/message_job.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/skipped_time.h"
#include "queue/model/command.h"
#include "queue/model/group_rules.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "server/api/message_attributes.h"
#include "server/api/message_batch.h"
#include "server/api/message_options.h"
#include "server/api/message_step.h"
#include "server/api/stack_arena.h"
#include "server/api/wire_fields.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

uint64_t ShiftedMicros(LogTime time, LogDuration shift) {
  // The end of the year 9999. A later Timestamp is invalid, and has no JSON form.
  constexpr uint64_t kLatest = uint64_t{253'402'300'799} * 1'000'000;
  if (time.micros() >= kLatest) return kLatest;
  const auto by = static_cast<uint64_t>(std::abs(shift.micros()));
  if (shift < LogDuration()) return time.micros() - std::min(by, time.micros());
  return std::min(time.micros() + by, kLatest);
}

}  // namespace

void FillTime(LogTime time, LogDuration shift, google::protobuf::Timestamp* out) {
  const uint64_t micros = ShiftedMicros(time, shift);
  out->set_seconds(static_cast<int64_t>(micros / 1'000'000));
  out->set_nanos(static_cast<int32_t>(micros % 1'000'000 * 1000));
}

void FillSpan(LogDuration span, google::protobuf::Duration* out) {
  out->set_seconds(span.micros() / 1'000'000);
  out->set_nanos(static_cast<int32_t>(span.micros() % 1'000'000 * 1000));
}

void FillRemaining(LogTime due, LogTime now, google::protobuf::Duration* out) {
  FillSpan(due > now ? due - now : LogDuration(), out);
}

absl::Duration TimeUntil(const google::protobuf::Timestamp& time) {
  const absl::Time now = absl::Now() + absl::Microseconds(skipped_micros.load());
  return absl::FromUnixSeconds(time.seconds()) + absl::Nanoseconds(time.nanos()) - now;
}

v1::JobState ToMessage(JobState state) {
  return static_cast<v1::JobState>(static_cast<int>(state) + 1);
}
static_assert(static_cast<int>(v1::JOB_STATE_READY) == static_cast<int>(JobState::kReady) + 1);
static_assert(static_cast<int>(v1::JOB_STATE_BURIED) == static_cast<int>(JobState::kBuried) + 1);

static_assert(static_cast<int>(v1::BURIED_REASON_BY_WORKER) ==
              static_cast<int>(BuriedReason::kByWorker));
static_assert(static_cast<int>(v1::BURIED_REASON_ATTEMPTS_EXHAUSTED) ==
              static_cast<int>(BuriedReason::kAttemptsExhausted));
static_assert(static_cast<int>(v1::BURIED_REASON_EXPIRED) ==
              static_cast<int>(BuriedReason::kExpired));

absl::Status DamagedPayloadError(const Job& job, const absl::Status& why) {
  return absl::DataLossError(
      absl::StrCat("the payload of job ", job.id.value(), " is damaged: ", why.message()));
}

namespace {

void FillOrigin(const JobOrigin& origin, LogDuration shift, v1::JobOrigin* out) {
  out->set_queue(origin.queue.data(), origin.queue.size());
  out->set_job_id(origin.job.value());
  FillTime(origin.created, shift, out->mutable_create_time());
  FillTime(origin.left, shift, out->mutable_leave_time());
  out->set_reason(static_cast<v1::BuriedReason>(origin.reason));
  out->set_attempts(origin.attempts);
  out->set_failures(origin.failures);
  if (origin.first_job == JobId()) return;
  out->set_first_job_id(origin.first_job.value());
  FillTime(origin.first_created, shift, out->mutable_first_create_time());
  out->set_earlier_attempts(origin.earlier_attempts);
}

absl::Status FillProvenance(const Job& job, std::string_view bytes, LogDuration shift,
                            v1::Job* out) {
  const auto provenance = DecodeProvenance(bytes);
  if (!provenance.ok()) return DamagedPayloadError(job, provenance.status());
  if (const auto& origin = provenance->origin) FillOrigin(*origin, shift, out->mutable_origin());
  if (IsChild(job)) out->set_step(provenance->step.data(), provenance->step.size());
  if (provenance->envelope != Envelope()) {
    FillJobEnvelope(provenance->envelope, out->mutable_envelope());
  }
  if (const auto& batch = provenance->ended_batch) {
    FillBatch({.queue = std::string(batch->queue),
               .name = std::string(batch->name),
               .state = BatchState::kEnded,
               .cancel_requested = batch->cancel_requested,
               .counts = batch->counts,
               .created = batch->created,
               .ended = batch->ended},
              shift, out->mutable_ended_batch());
  }
  return absl::OkStatus();
}

absl::Status FillPayload(const Job& job, const PayloadRef& payload, LogDuration shift,
                         v1::Job* out) {
  const auto view = DecodePayload(payload.bytes);
  if (!view.ok()) return DamagedPayloadError(job, view.status());
  out->set_body(view->body.data(), view->body.size());
  if (!view->attributes.empty()) FillJobAttributes(*view, out);
  if (!view->dedup_key.empty()) {
    out->set_dedup_key(view->dedup_key.data(), view->dedup_key.size());
  }
  if (!view->group.empty()) out->set_group(view->group.data(), view->group.size());
  if (view->provenance.empty()) return absl::OkStatus();
  return FillProvenance(job, view->provenance, shift, out);
}

void FillStateTimes(const Job& job, LogTime now, LogDuration shift, v1::Job* out) {
  switch (job.state) {
    case JobState::kReady:
      break;
    case JobState::kDelayed:
      if (!IsSetAside(job)) FillTime(ReadyTimeOf(job), shift, out->mutable_ready_time());
      if (IsPending(job)) FillTime(PendingUntil(job), shift, out->mutable_pending_until());
      break;
    case JobState::kReserved:
      out->mutable_lease()->set_job_id(job.id.value());
      out->mutable_lease()->set_token(job.token.value());
      if (job.is_cancelled) out->set_cancel_requested(true);
      FillTime(job.due, shift, out->mutable_lease_expire_time());
      if (now != LogTime()) FillRemaining(job.due, now, out->mutable_lease_remaining());
      break;
    case JobState::kBuried:
      FillTime(job.due, shift, out->mutable_bury_time());
      out->set_buried_reason(static_cast<v1::BuriedReason>(job.buried_reason));
      break;
  }
}

// AppendGrant writes a plain grant itself, since a message for each job costs several times as
// much. Its texts, apart from the body, and its attributes with their framing fit into this.
constexpr size_t kPlainGrantTextBytesMax = 2048;
constexpr size_t kPlainGrantFieldsMax = 24;

bool IsPlainGrant(const Grant& grant, const PayloadView& payload) {
  size_t bytes =
      grant.queue.size() + grant.batch.size() + payload.dedup_key.size() + payload.group.size();
  const auto& attributes = payload.attributes;
  for (auto each = attributes.begin(); each != attributes.end(); ++each) {
    const auto is_same = [each](const Attribute& other) { return other.name == each->name; };
    if (!each->type.empty() || std::any_of(attributes.begin(), each, is_same)) return false;
    bytes += each->name.size() + each->value.size() + 3 * WireFields::kFieldBytesMax;
  }
  return bytes <= kPlainGrantTextBytesMax && payload.provenance.empty() &&
         grant.job.state == JobState::kReserved && !IsInWorkflow(grant.job);
}

void FillKinship(const Job& job, LogDuration shift, v1::Job* out) {
  out->set_step_count(job.kin.steps);
  out->set_open_children(job.kin.open_children);
  out->set_unread_messages(job.flow.unread_messages);
  out->set_parent_id(ParentOf(job).value());
  if (IsSuspended(job)) FillTime(SuspendedSince(job), shift, out->mutable_suspend_time());
  if (HasWakeTime(job)) FillTime(job.due, shift, out->mutable_wake_time());
  out->set_wake_after(RowsUntilWake(job));
  out->set_needs_waits(job.flow.needs_waits != 0);
  out->set_set_aside(IsSetAside(job));
  out->set_resend_children(job.flow.resends_children != 0);
}

// Must match FillGrant.
void AppendPlainGrant(int field, const Grant& grant, const PayloadView& payload, LogTime now,
                      LogDuration shift, std::string* out) {
  const Job& job = grant.job;
  char buffer[kPlainGrantTextBytesMax + kPlainGrantFieldsMax * WireFields::kFieldBytesMax];
  WireFields fields(buffer);
  const auto add_micros = [&fields](int number, auto micros) {
    fields.Pair(number, static_cast<uint64_t>(micros / 1'000'000),
                static_cast<uint64_t>(micros % 1'000'000 * 1000));
  };
  fields.Number(v1::Job::kIdFieldNumber, job.id.value());
  fields.Text(v1::Job::kQueueFieldNumber, grant.queue);
  fields.Number(v1::Job::kStateFieldNumber, v1::JOB_STATE_RESERVED);
  fields.Number(v1::Job::kPriorityFieldNumber, job.priority);
  if (!payload.body.empty()) fields.Start(v1::Job::kBodyFieldNumber, payload.body.size());
  const size_t before_body = fields.bytes().size();
  for (const Attribute& each : payload.attributes) {
    fields.MapEntry(v1::Job::kAttributesFieldNumber, each.name, each.value);
  }
  fields.Text(v1::Job::kDedupKeyFieldNumber, payload.dedup_key);
  fields.Pair(v1::Job::kLeaseFieldNumber, job.id.value(), job.token.value());
  add_micros(v1::Job::kLeaseExpireTimeFieldNumber, ShiftedMicros(job.due, shift));
  add_micros(v1::Job::kLeaseDurationFieldNumber, job.current_lease.micros());
  add_micros(v1::Job::kCreateTimeFieldNumber, ShiftedMicros(job.created, shift));
  if (job.expires != LogTime::Never()) {
    add_micros(v1::Job::kExpireTimeFieldNumber, ShiftedMicros(job.expires, shift));
  }
  fields.Number(v1::Job::kAttemptsFieldNumber, job.attempts);
  fields.Number(v1::Job::kFailuresFieldNumber, job.failures);
  fields.Number(v1::Job::kPayloadBytesFieldNumber, job.payload_size_bytes);
  if (now != LogTime()) {
    add_micros(v1::Job::kLeaseRemainingFieldNumber, job.due > now ? (job.due - now).micros() : 0);
  }
  fields.Number(v1::Job::kLossesFieldNumber, job.losses);
  fields.Text(v1::Job::kGroupFieldNumber, payload.group);
  fields.Text(v1::Job::kBatchFieldNumber, grant.batch);
  fields.Number(v1::Job::kKeepsRecordFieldNumber, job.started != LogTime() ? 1 : 0);
  fields.Number(v1::Job::kCancelRequestedFieldNumber, job.is_cancelled ? 1 : 0);
  fields.Number(v1::Job::kAllowsWaitsFieldNumber, grant.allows_waits ? 1 : 0);
  fields.Number(v1::Job::kAllowsUnreadRowsFieldNumber, grant.allows_unread_rows ? 1 : 0);
  const std::string_view bytes = fields.bytes();
  AppendFieldStart(field, bytes.size() + payload.body.size(), out);
  out->append(bytes.substr(0, before_body)).append(payload.body).append(bytes.substr(before_body));
}

}  // namespace

absl::Status FillJob(const Job& job, std::string_view queue, const PayloadRef& payload,
                     JobParts parts, LogTime now, LogDuration shift, v1::Job* out) {
  out->set_id(job.id.value());
  out->set_queue(queue.data(), queue.size());
  out->set_state(ToMessage(job.state));
  out->set_priority(job.priority);
  FillStateTimes(job, now, shift, out);
  FillSpan(job.state == JobState::kReserved ? job.current_lease : job.lease,
           out->mutable_lease_duration());
  FillTime(job.created, shift, out->mutable_create_time());
  if (job.expires != LogTime::Never()) FillTime(job.expires, shift, out->mutable_expire_time());
  out->set_attempts(job.attempts);
  out->set_failures(job.failures);
  out->set_losses(job.losses);
  out->set_payload_bytes(job.payload_size_bytes);
  if (IsInWorkflow(job)) FillKinship(job, shift, out);
  if (parts != JobParts::kHandOut) {
    auto* counters = out->mutable_counters();
    counters->set_reserves(job.reserves);
    counters->set_timeouts(job.timeouts);
    counters->set_releases(job.releases);
    counters->set_buries(job.buries);
    counters->set_kicks(job.kicks);
  }
  if (parts == JobParts::kRecord) return absl::OkStatus();
  return FillPayload(job, payload, shift, out);
}

absl::Status FillGrant(const Grant& grant, const PayloadRef& payload, LogTime now,
                       LogDuration shift, v1::Job* out) {
  if (!grant.batch.empty()) out->set_batch(grant.batch);
  if (grant.job.started != LogTime() || IsChild(grant.job)) out->set_keeps_record(true);
  // A job that needs waits proves the level, even if this node has not learned of it yet.
  out->set_allows_waits(grant.allows_waits || grant.job.flow.needs_waits != 0);
  out->set_allows_unread_rows(grant.allows_unread_rows);
  if (grant.job.kin.steps != 0) out->set_log_micros(StartOfLease(grant.job).micros());
  return FillJob(grant.job, grant.queue, payload, JobParts::kHandOut, now, shift, out);
}

absl::Status AppendGrant(int field, const Grant& grant, const PayloadRef& payload,
                         absl::Span<const std::string> step_rows, LogTime now, LogDuration shift,
                         std::string* out) {
  if (const auto view = DecodePayload(payload.bytes); view.ok() && IsPlainGrant(grant, *view)) {
    AppendPlainGrant(field, grant, *view, now, shift, out);
    return absl::OkStatus();
  }
  StackArena arena;
  auto* const job = arena.New<v1::Job>();
  absl::Status status = FillGrant(grant, payload, now, shift, job);
  if (!step_rows.empty()) {
    job->set_steps_offset(grant.job.kin.steps - static_cast<uint32_t>(step_rows.size()));
  }
  for (const std::string& row : step_rows) {
    status.Update(FillStep(row, SIZE_MAX, shift, job->add_steps()));
  }
  if (status.ok()) AppendMessageField(field, *job, out);
  return status;
}

void FillStartTimes(const Job& job, LogDuration shift, v1::Job* out) {
  if (job.first_started != LogTime()) {
    FillTime(job.first_started, shift, out->mutable_first_start_time());
  }
  const LogTime started = job.state == JobState::kReserved ? StartOfLease(job) : job.started;
  if (started != LogTime()) FillTime(started, shift, out->mutable_start_time());
}

void FillRetryPolicy(const RetryPolicy& policy, v1::RetryPolicy* out) {
  out->set_max_attempts(policy.max_attempts);
  // Even if it is 0, because a policy that is written back would otherwise inherit one.
  FillSpan(policy.backoff_min, out->mutable_backoff_min());
  if (policy.backoff_max > LogDuration()) FillSpan(policy.backoff_max, out->mutable_backoff_max());
  out->set_multiplier_percent(policy.multiplier_percent);
}

void FillQueue(const QueueRecord& record, const RetryPolicy& default_retry, LogTime now,
               LogDuration shift, uint32_t shards, v1::Queue* out) {
  const QueueOptions& options = record.options;
  out->set_name(record.name);
  out->set_shard(ShardOfQueue(record.name, shards).value());
  FillQueueOptions(options, out);
  out->set_pushes(record.push != nullptr);
  const bool follows_default = options.retry == RetryPolicy();
  if (follows_default) FillRetryPolicy(default_retry, out->mutable_retry_policy());
  out->set_retry_policy_is_default(follows_default);
  FillTime(record.created, shift, out->mutable_create_time());
  FillTime(ChangeTimeOf(record), shift, out->mutable_update_time());
  out->set_revision(RevisionOf(record).value());
  out->set_paused(record.paused_until > now);
  if (out->paused() && record.paused_until != LogTime::Never()) {
    FillTime(record.paused_until, shift, out->mutable_resume_time());
  }
  if (out->paused() && record.paused_since != LogTime()) {
    FillTime(record.paused_since, shift, out->mutable_pause_time());
  }
  if (out->paused()) out->set_pause_reason(record.pause_reason);
  if (record.held_until > now) FillTime(record.held_until, shift, out->mutable_hold_end_time());
  auto* counts = out->mutable_counts();
  counts->set_ready(record.counts[static_cast<int>(JobState::kReady)]);
  counts->set_delayed(record.counts[static_cast<int>(JobState::kDelayed)]);
  counts->set_reserved(record.counts[static_cast<int>(JobState::kReserved)]);
  counts->set_buried(record.counts[static_cast<int>(JobState::kBuried)]);
  counts->set_urgent(record.urgent);
  counts->set_bytes(record.bytes);
  counts->set_total_enqueued(record.total_enqueued);
  counts->set_total_deleted(record.total_deleted);
  counts->set_total_timeouts(record.total_timeouts);
  counts->set_total_failed(record.total_failed);
  counts->set_total_buried(record.total_buried);
  counts->set_total_expired(record.flow->total_expired);
  counts->set_total_unread_messages(record.flow->total_unread_messages);
  counts->set_waiting_dead_letters(record.flow->waiting_letters);
  counts->set_suspended(record.flow->suspended);
  counts->set_set_aside(record.flow->set_aside);
  counts->set_pending(record.flow->pending);
  counts->set_groups(record.groups->groups);
  counts->set_waiting_groups(WaitingGroups(*record.groups));
  counts->set_stopped_groups(record.groups->waiting[static_cast<size_t>(GroupWait::kBuried)]);
  counts->set_overridden_groups(record.groups->overridden.groups);
  counts->set_paused_groups(record.groups->overridden.paused);
  counts->set_finished(record.finished->jobs);
  counts->set_finished_bytes(record.finished->bytes);
}

}  // namespace holdfast
