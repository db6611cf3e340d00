// The everyday calls of Client, on top of Client::Call.

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/failure_reason.h"
#include "client/hook.h"

namespace holdfast {
namespace {

v1::JobSpec SpecWithoutBody(const EnqueueOptions& options) {
  constexpr absl::Duration kUnset = absl::ZeroDuration();
  v1::JobSpec spec;
  if (options.delay != kUnset) *spec.mutable_delay() = ToProto(options.delay);
  if (options.priority.has_value()) spec.set_priority(*options.priority);
  if (options.lease != kUnset) *spec.mutable_lease() = ToProto(options.lease);
  if (options.ttl != kUnset) *spec.mutable_ttl() = ToProto(options.ttl);
  spec.mutable_attributes()->insert(options.attributes.begin(), options.attributes.end());
  spec.set_dedup_key(options.dedup_key);
  if (options.dedup_window != kUnset) *spec.mutable_dedup_window() = ToProto(options.dedup_window);
  spec.set_dedup_scope(options.dedup_scope);
  spec.set_on_repeat(options.on_repeat);
  return spec;
}

}  // namespace

absl::StatusOr<uint64_t> Client::Enqueue(const std::string& queue, std::string body,
                                         const EnqueueOptions& options) {
  std::vector<std::string> bodies;
  bodies.push_back(std::move(body));
  return EnqueueMany(queue, std::move(bodies), options).front();
}

std::vector<absl::StatusOr<uint64_t>> Client::EnqueueMany(const std::string& queue,
                                                          std::vector<std::string> bodies,
                                                          EnqueueOptions options) {
  constexpr int kJobsPerCall = 1000;
  constexpr size_t kBytesPerCall = 3 << 20;
  CallHook(options_.inject, &options.attributes);
  const v1::JobSpec spec = SpecWithoutBody(options);
  const size_t spec_bytes = spec.ByteSizeLong();
  std::vector<absl::StatusOr<uint64_t>> ids;
  while (ids.size() < bodies.size()) {
    v1::EnqueueRequest request;
    request.set_queue(queue);
    size_t end = ids.size();
    for (size_t bytes = 0; end < bodies.size() && request.jobs_size() < kJobsPerCall; ++end) {
      bytes += spec_bytes + bodies[end].size();
      if (bytes > kBytesPerCall && request.jobs_size() > 0) break;
      (*request.add_jobs() = spec).set_body(std::move(bodies[end]));
    }
    const auto response = Call(&v1::Holdfast::Stub::Enqueue, std::move(request));
    if (!response.ok()) {
      ids.resize(end, response.status());
      ids.resize(bodies.size(), absl::AbortedError(absl::StrCat("not sent after an earlier error: ",
                                                                response.status().message())));
      break;
    }
    for (const v1::EnqueueResult& result : response->results()) {
      ids.emplace_back(result.job_id());
      if (result.has_error()) ids.back() = FromRpcStatus(result.error());
    }
    ids.resize(end, absl::InternalError("the answer has no result for this job"));
  }
  return ids;
}

absl::StatusOr<std::optional<JobHandle>> Client::Reserve(const std::string& queue,
                                                         absl::Duration wait) {
  v1::ReserveRequest request;
  request.add_queues(queue);
  *request.mutable_wait() = ToProto(wait);
  *request.mutable_worker() = DescribeThisWorker("");
  auto response = Call(&v1::Holdfast::Stub::Reserve, std::move(request));
  if (!response.ok()) return response.status();
  if (response->jobs().empty()) return std::optional<JobHandle>();
  return std::make_optional<JobHandle>(this, std::move(*response->mutable_jobs(0)));
}

absl::StatusOr<v1::Job> Client::GetJob(uint64_t id) {
  v1::PeekRequest request;
  request.set_job_id(id);
  auto response = Call(&v1::Holdfast::Stub::Peek, std::move(request));
  if (!response.ok()) return response.status();
  return std::move(*response->mutable_job());
}

absl::StatusOr<v1::Queue> Client::GetQueue(const std::string& name) {
  v1::GetQueueRequest request;
  request.set_name(name);
  return Call(&v1::Holdfast::Stub::GetQueue, std::move(request));
}

}  // namespace holdfast
