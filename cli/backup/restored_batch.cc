#include "cli/backup/restored_batch.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/backup/restored_spec.h"
#include "client/duration.h"
#include "client/status.h"
#include "queue/model/command.h"
#include "queue/model/job_views.h"
#include "queue/model/state_hash.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// With a dedup key, a larger follow-up might exceed the API's 64 KiB.
constexpr size_t kKeyedFollowUpBytesMax = 63 << 10;

// Names a part of a batch within a dedup key, which has no room for the batch's names.
std::string PartOfBatch(const BatchRow& row, std::string_view role) {
  const uint64_t hash =
      RecordHash(0).Add(row.queue).Add(row.name).Add(row.created.micros(), 0).Finish();
  return absl::StrCat(std::string(role), ":", absl::Hex(hash));
}

}  // namespace

// A kicked job that its batch has counted as failed would be pending in the restored one. And the
// cancel of a restored batch would delete the jobs that the original's has spared.
bool RejoinsBatch(const Job& job, const BatchRow& batch) {
  if (batch.cancel_requested) return IsOutboxEntry(job);
  return IsOutboxEntry(job) || IsAwaitedByBatch(job) || job.state == JobState::kBuried;
}

bool EndsWithItsBatch(const Job& job, const BatchRow& batch) {
  const bool is_spared = job.tie == BatchTie::kNamed || job.tie == BatchTie::kStopping ||
                         (batch.is_strict_by_default && job.tie == BatchTie::kFailed);
  return batch.cancel_requested && !is_spared;
}

absl::Status RestoredBatch::LookUp(Client* client) {
  v1::GetBatchRequest request;
  request.set_queue(row_.queue);
  request.set_name(row_.name);
  const absl::StatusOr<v1::Batch> running = client->Call(&v1::Holdfast::Stub::GetBatch, request);
  if (absl::IsNotFound(running.status())) return absl::OkStatus();
  RETURN_IF_ERROR(running.status());
  if (running->state() != v1::BATCH_STATE_OPEN) {
    found_ = Found::kClosed;
  } else if (MatchesAcrossClockSteps(running->create_time(), row_.created)) {
    found_ = Found::kOriginal;
  } else {
    found_ = running->total() == 0 ? Found::kEmpty : Found::kOpen;
  }
  return absl::OkStatus();
}

bool RestoredBatch::MaySucceed() const {
  return row_.counts.failed == buried_ && row_.counts.cancelled == 0 && !row_.cancel_requested &&
         !has_undone_;
}

void RestoredBatch::Address(v1::EnqueueRequest* request) const {
  request->mutable_batch()->set_name(row_.name);
  const bool is_default = row_.is_strict_by_default && level_ >= kLevelOfStrictBatches;
  // One that has jobs is either strict from an earlier run, or another producer's.
  request->mutable_batch()->set_strict(row_.is_strict && !is_default && found_ != Found::kOpen);
}

absl::Status RestoredBatch::Adopt(const v1::JobSpec& job, Client* client) const {
  if (!accepts_jobs()) return absl::OkStatus();
  v1::EnqueueRequest request = Request();
  *request.add_jobs() = job;
  // The job's result does not matter: it has an error only if another batch has adopted it since.
  return client->Call(&v1::Holdfast::Stub::Enqueue, request).status();
}

v1::EnqueueRequest RestoredBatch::Request() const {
  v1::EnqueueRequest request;
  request.set_queue(row_.queue);
  request.set_per_job_results(true);
  Address(&request);
  return request;
}

absl::StatusOr<v1::FollowUp> RestoredBatch::FollowUpOf(const std::string& bytes,
                                                       std::string_view role) const {
  ASSIGN_OR_RETURN(const AddressedJob job, DecodeAddressedJob(bytes));
  ASSIGN_OR_RETURN(const PayloadView payload, DecodePayload(job.payload));
  v1::FollowUp follow_up;
  follow_up.set_queue(std::string(job.queue));
  *follow_up.mutable_job() = SpecOfArrival(job.spec, payload);
  // Without jobs, nothing else tells a later run that the batch has been restored and has gone.
  if (!has_added_ && !has_known_ && row_.state != BatchState::kOpen &&
      bytes.size() <= kKeyedFollowUpBytesMax) {
    SetRestoreKey(key_prefix_, PartOfBatch(row_, role), follow_up.mutable_job());
  }
  return follow_up;
}

// A producer may still give an open batch an on_success job. The API cannot set counts, so the
// batch gets one job that is cancelled before it is ever ready.
absl::Status RestoredBatch::RuleOutSuccess(Client* client) const {
  v1::EnqueueRequest request = Request();
  v1::JobSpec* const spec = request.add_jobs();
  *spec->mutable_delay() = ToProto(kLongestSpan);
  SetRestoreKey(key_prefix_, PartOfBatch(row_, "failed"), spec);
  ASSIGN_OR_RETURN(const v1::EnqueueResponse response,
                   client->Call(&v1::Holdfast::Stub::Enqueue, request));
  v1::DeleteJobsRequest deletion;
  for (const v1::EnqueueResult& result : response.results()) {
    if (result.has_error()) return FromRpcStatus(result.error());
    deletion.add_job_ids(result.job_id());
  }
  // An earlier run may have deleted it, so an item error does not matter.
  return client->Call(&v1::Holdfast::Stub::DeleteJobs, deletion).status();
}

absl::Status RestoredBatch::Complete(Client* client) const {
  const bool stays_open = row_.state == BatchState::kOpen;
  if (stays_open && !MaySucceed()) RETURN_IF_ERROR(RuleOutSuccess(client));
  v1::EnqueueRequest request = Request();
  v1::BatchSpec& batch = *request.mutable_batch();
  batch.set_close(!stays_open && !row_.cancel_requested);
  *batch.mutable_keep() = ToProto(std::max(SpanOf(row_.keep), absl::Seconds(1)));
  if (!row_.on_success.empty() && MaySucceed()) {
    ASSIGN_OR_RETURN(*batch.mutable_on_success(), FollowUpOf(row_.on_success, "success"));
  }
  if (!row_.on_end.empty()) {
    ASSIGN_OR_RETURN(*batch.mutable_on_end(), FollowUpOf(row_.on_end, "end"));
  }
  RETURN_IF_ERROR(client->Call(&v1::Holdfast::Stub::Enqueue, request).status());
  if (!row_.cancel_requested) return absl::OkStatus();
  v1::CancelBatchRequest cancel;
  cancel.set_queue(row_.queue);
  cancel.set_name(row_.name);
  return client->Call(&v1::Holdfast::Stub::CancelBatch, cancel).status();
}

absl::StatusOr<RestoredBatch::End> RestoredBatch::Finish(Client* client) const {
  if (found_ == Found::kOriginal) return End::kUnchanged;
  const End untouched = has_added_ ? End::kLeftAlone : End::kUnchanged;
  // An open batch without any of these jobs is another one of the same name.
  if (found_ == Found::kClosed || (found_ == Found::kOpen && !has_known_)) return untouched;
  if (found_ == Found::kNothing && has_known_) {
    // The cluster had these jobs but no longer has their batch, so its follow-ups have been sent.
    // Free the name that this run has taken.
    v1::EnqueueRequest request = Request();
    request.mutable_batch()->set_close(true);
    *request.mutable_batch()->mutable_keep() = ToProto(absl::Seconds(1));
    RETURN_IF_ERROR(client->Call(&v1::Holdfast::Stub::Enqueue, request).status());
    return untouched;
  }
  RETURN_IF_ERROR(Complete(client));
  return End::kRestored;
}

}  // namespace holdfast
