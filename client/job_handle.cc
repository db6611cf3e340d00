#include "client/job_handle.h"

#include <utility>

#include "client/client.h"
#include "client/duration.h"
#include "client/failure_reason.h"
#include "client/handler_warnings.h"
#include "client/job_result.h"
#include "client/joint_calls.h"
#include "client/status.h"

namespace holdfast {
namespace {

template <class Response>
absl::Status OnlyLeaseStatus(const absl::StatusOr<Response>& response) {
  if (!response.ok()) return response.status();
  if (response->results_size() != 1) return absl::InternalError("the answer has no result");
  return FromRpcStatus(response->results(0).error());
}

absl::Status HandleIsEmpty() {
  return absl::FailedPreconditionError("the handle holds no lease: it was settled or moved");
}

}  // namespace

JobHandle::JobHandle(Client* client, v1::Job job) : client_(client), job_(std::move(job)) {}

JobHandle::JobHandle(JobHandle&& other) noexcept
    : client_(std::exchange(other.client_, nullptr)), job_(std::move(other.job_)) {}

JobHandle& JobHandle::operator=(JobHandle&& other) noexcept {
  if (this == &other) return *this;
  GiveBack();
  client_ = std::exchange(other.client_, nullptr);
  job_ = std::move(other.job_);
  return *this;
}

JobHandle::~JobHandle() { GiveBack(); }

void JobHandle::GiveBack() {
  if (client_ == nullptr) return;
  const bool unwinding = std::uncaught_exceptions() > exceptions_at_start_;
  Settle(unwinding ? Verdict::Failed().Because({.message = "an exception interrupted the job"})
                   : Verdict::Snooze())
      .IgnoreError();
}

absl::Status JobHandle::Settle(const Verdict& verdict) {
  Client* const client = std::exchange(client_, nullptr);
  if (client == nullptr) return HandleIsEmpty();
  WarnOfLostResult(job_, verdict, client->warnings());
  v1::Settlement action = ToJobSettlement(verdict, job_);
  if (verdict.kind == Verdict::Kind::kDelete && WantsResult(job_)) {
    *(action.has_complete_job() ? action.mutable_complete_job()->mutable_worker()
                                : action.mutable_delete_jobs()->mutable_worker()) =
        DescribeThisWorker("").name();
  }
  if (action.has_complete_job()) {
    absl::StatusOr<v1::CompleteResponse> response;
    if (absl::Status text = CheckFollowUpText(action.complete_job()); text.ok()) {
      response = client->Call(&v1::Holdfast::Stub::Complete, action.complete_job());
    } else {
      response = std::move(text);
    }
    // Even after a lost answer: if the lease has ended, a further settlement changes nothing.
    if (!response.ok()) client_ = client;
    return OnlyLeaseStatus(response);
  }
  if (action.has_delete_jobs()) {
    // A shared call carries nothing but leases.
    if (client->joint_ != nullptr && !WantsResult(job_)) {
      if (const auto status = client->joint_->Delete(job_)) return *status;
    }
    return OnlyLeaseStatus(client->Call(&v1::Holdfast::Stub::Delete, action.delete_jobs()));
  }
  if (action.has_bury_jobs()) {
    return OnlyLeaseStatus(client->Call(&v1::Holdfast::Stub::Bury, action.bury_jobs()));
  }
  return OnlyLeaseStatus(client->Call(&v1::Holdfast::Stub::Release, action.release_jobs()));
}

absl::Status JobHandle::Touch(absl::Duration length) {
  if (client_ == nullptr) return HandleIsEmpty();
  v1::TouchRequest request;
  *request.add_leases() = job_.lease();
  *request.mutable_lease() = ToProto(length);
  return OnlyLeaseStatus(client_->Call(&v1::Holdfast::Stub::Touch, std::move(request)));
}

absl::Status JobHandle::SetProgress(std::optional<double> fraction, std::string_view text) {
  if (client_ == nullptr) return HandleIsEmpty();
  v1::TouchRequest request;
  *request.add_leases() = job_.lease();
  *request.mutable_progress() = MakeProgress(fraction, text);
  return OnlyLeaseStatus(client_->Call(&v1::Holdfast::Stub::Touch, std::move(request)));
}

}  // namespace holdfast
