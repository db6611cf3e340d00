#include "server/api/message_view.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/job_views.h"
#include "server/api/message_failure.h"
#include "server/api/message_filter.h"
#include "server/api/message_note.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

static_assert(v1::JOB_OUTCOME_DONE == static_cast<int>(Ending::kDone));
static_assert(v1::JOB_OUTCOME_CANCELLED == static_cast<int>(Ending::kCancelled));
static_assert(v1::JOB_OUTCOME_EXPIRED == static_cast<int>(Ending::kExpired));
static_assert(v1::JOB_OUTCOME_DEAD_LETTER == static_cast<int>(Ending::kLetter));
static_assert(v1::JOB_OUTCOME_MOVED == static_cast<int>(Ending::kMoved));
static_assert(v1::JOB_OUTCOME_REPLACED == static_cast<int>(Ending::kReplaced));
static_assert(v1::JOB_OUTCOME_PURGED == static_cast<int>(Ending::kPurged));
static_assert(v1::JOB_OUTCOME_UNKNOWN == static_cast<int>(Ending::kUnknown));
static_assert(v1::JOB_OUTCOME_FAILED == static_cast<int>(Ending::kFailed));

// The row of a record looks like a buried job whose ttl is the end of the record.
void FillJobEnd(const JobView& view, size_t result_bytes_max, LogDuration shift, v1::Job* out) {
  const Job& job = view.job;
  out->set_state(v1::JOB_STATE_FINISHED);
  out->clear_bury_time();
  out->clear_buried_reason();
  out->clear_expire_time();
  v1::JobEnd* const end = out->mutable_end();
  end->set_outcome(static_cast<v1::JobOutcome>(job.ending));
  const AsFinished finished(job);
  FillTime(finished.end_time(), shift, end->mutable_time());
  if (finished.has_record()) {
    out->set_keeps_record(true);
    FillTime(finished.record_expiry(), shift, end->mutable_expire_time());
  }
  if (!view.note.has_value() || view.note->is_progress()) return;
  const JobNote& note = *view.note;
  end->set_worker(note.worker);
  end->set_target_queue(note.target);
  end->set_successor_job_id(note.successor.value());
  for (const FollowUpSpan& span : note.follow_ups) {
    v1::FollowUpsInQueue* const added = end->add_follow_ups();
    added->set_queue(span.queue);
    added->set_jobs(span.jobs);
    added->set_first_job_id(span.first.value());
    added->set_selector(SelectorText({job.id, span.first, span.last}));
  }
  const ResultView result = note.as_result();
  if (result.kind != ResultKind::kNone)
    FillWorkResult(result, result_bytes_max, end->mutable_result());
}

absl::Status FillFoundJob(const JobView& view, JobParts parts, size_t result_bytes_max, LogTime now,
                          LogDuration shift, v1::Job* out) {
  RETURN_IF_ERROR(FillJob(view.job, view.queue, view.payload, parts, now, shift, out));
  for (const FailureRecord& record : view.failures) {
    v1::FailureRecord* const told = out->add_failure_records();
    FillFailureRecord(record, shift, told);
    if (parts == JobParts::kRecord) std::string().swap(*told->mutable_stack());
  }
  if (!view.group.empty()) out->set_group(view.group);
  if (!view.batch.empty()) out->set_batch(view.batch);
  out->set_keeps_record(view.keeps_record);
  FillStartTimes(view.job, shift, out);
  if (view.job.ending != Ending::kNone) {
    FillJobEnd(view, result_bytes_max, shift, out);
  } else if (view.note.has_value() && view.note->is_progress()) {
    FillJobProgress(*view.note, shift, out->mutable_progress());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status FillJobView(const JobView& view, JobDetail detail, LogTime now, LogDuration shift,
                         v1::Job* out) {
  const size_t bytes_max = detail.body_bytes_max == 0 ? SIZE_MAX : detail.body_bytes_max;
  const size_t result_bytes_max = detail.parts == JobParts::kRecord ? 0 : bytes_max;
  RETURN_IF_ERROR(FillFoundJob(view, detail.parts, result_bytes_max, now, shift, out));
  if (out->body().size() > bytes_max) {
    out->set_omitted_body_bytes(static_cast<uint32_t>(out->body().size() - bytes_max));
    out->mutable_body()->resize(bytes_max);
    // A small response is reused (rpc/reused_message.h), and would keep the whole body's memory.
    out->mutable_body()->shrink_to_fit();
  }
  if (view.job.state == JobState::kReserved && !view.job.holder.none()) {
    out->mutable_holder()->set_node_id(view.job.holder.node.value());
  }
  return absl::OkStatus();
}

void FillAwaitedJob(const JobView& view, LogTime now, LogDuration shift, v1::Job* out) {
  if (view.job.ending != Ending::kNone && !AsFinished(view.job).has_record()) {
    out->set_id(view.job.id.value());
    out->set_queue(view.queue);
    return FillJobEnd(view, 0, shift, out);
  }
  // Only a payload can be damaged.
  CHECK(FillFoundJob(view, JobParts::kRecord, SIZE_MAX, now, shift, out).ok());
  out->clear_lease();
}

std::string_view OriginOfLetter(const JobView& view) {
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  if (!payload.ok() || payload->provenance.empty()) return {};
  const absl::StatusOr<Provenance> provenance = DecodeProvenance(payload->provenance);
  if (!provenance.ok() || !provenance->origin.has_value()) return {};
  return provenance->origin->queue;
}

}  // namespace holdfast
