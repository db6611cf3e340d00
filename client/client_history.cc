// The calls of Client that wait for a job's end, cancel a job or run it again.

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/client.h"
#include "client/duration.h"
#include "client/handler_warnings.h"
#include "client/hook.h"
#include "client/job_result.h"
#include "client/status.h"

namespace holdfast {
namespace {

// Below the minute after which many proxies end a silent request.
constexpr absl::Duration kJobWaitPerCall = absl::Seconds(50);

}  // namespace

absl::StatusOr<v1::Job> Client::WaitForJob(uint64_t id, const WaitOptions& options) {
  const MonotonicTime deadline = MonotonicTime::Now() + options.timeout;
  v1::WaitForJobRequest request;
  request.set_job_id(id);
  request.set_until_progress(static_cast<bool>(options.on_progress));
  for (;;) {
    *request.mutable_wait() =
        ToProto(std::clamp(deadline - MonotonicTime::Now(), absl::ZeroDuration(), kJobWaitPerCall));
    auto response = Call(&v1::Holdfast::Stub::WaitForJob, request);
    if (!response.ok()) return response.status();
    v1::Job& job = *response->mutable_job();
    if (job.end().outcome() == v1::JOB_OUTCOME_REPLACED && job.end().successor_job_id() != 0) {
      request.set_job_id(job.end().successor_job_id());
      request.clear_known_progress();
      continue;
    }
    if (job.has_end() || job.state() == v1::JOB_STATE_BURIED) return std::move(job);
    if (job.has_progress() && job.progress().version() != request.known_progress()) {
      request.set_known_progress(job.progress().version());
      CallHook(options.on_progress, job);
    }
    if (MonotonicTime::Now() >= deadline) return std::move(job);
  }
}

absl::StatusOr<std::string> Client::EnqueueAndWait(const std::string& queue, std::string body,
                                                   EnqueueOptions options,
                                                   const WaitOptions& wait) {
  WarnOfWaitForOwnWorker(queue, &warnings_);
  options.keep_finished = KeepFinishedForWait(options.keep_finished, wait.timeout);
  const absl::StatusOr<uint64_t> id = Enqueue(queue, std::move(body), options);
  if (!id.ok()) return id.status();
  const absl::StatusOr<v1::Job> job = WaitForJob(*id, wait);
  if (!job.ok()) return job.status();
  return ResultOf(*job);
}

absl::Status Client::CancelJob(uint64_t id) {
  v1::DeleteJobsRequest request;
  request.add_job_ids(id);
  request.set_cancel_reserved(true);
  *request.mutable_keep_finished() = ToProto(kShortKeepFinished);
  const auto response = Call(&v1::Holdfast::Stub::DeleteJobs, std::move(request));
  if (!response.ok()) return response.status();
  if (response->results_size() != 1) return absl::InternalError("the answer has no result");
  return FromRpcStatus(response->results(0).error());
}

absl::StatusOr<uint64_t> Client::RerunJob(uint64_t id) {
  v1::RerunJobRequest request;
  request.set_job_id(id);
  const auto response = Call(&v1::Holdfast::Stub::RerunJob, std::move(request));
  if (!response.ok()) return response.status();
  return response->job_id();
}

}  // namespace holdfast
