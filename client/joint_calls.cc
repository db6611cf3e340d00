#include "client/joint_calls.h"

#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/client.h"
#include "client/failure_reason.h"
#include "client/status.h"

namespace holdfast {
namespace {

// Whether the error may come from one item of the request, or from the number of its items.
bool RefusesContent(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsUnimplemented(status) ||
         absl::IsFailedPrecondition(status) || absl::IsOutOfRange(status) ||
         (absl::IsResourceExhausted(status) && !IsPassing(status));
}

absl::Status AnswerLacksResult() { return absl::InternalError("the answer has no result"); }

}  // namespace

absl::StatusOr<EnqueuedJob> EnqueuedJobOf(const v1::EnqueueResult& result) {
  if (result.has_error()) return FromRpcStatus(result.error());
  return EnqueuedJob{
      .id = result.job_id(), .duplicate = result.deduplicated(), .replaced = result.replaced()};
}

template <class Response, class Request, class Method>
std::optional<absl::StatusOr<Response>> JointCalls::CallFor(size_t callers, Method method,
                                                            Request request) {
  bool is_in_doubt = false;  // about an attempt before the last
  grpc::Status last;
  absl::StatusOr<Response> answer = client_->Invoke<Response>(
      &request, [&](const Node& node, grpc::ClientContext* context, Response* response) {
        is_in_doubt |= !last.ok() && !NothingWasDone(FromGrpc(last));
        last = (node.holdfast()->*method)(context, request, response);
        return last;
      });
  if (callers == 1 || !RefusesContent(answer.status())) return answer;
  // Invoke gives back the jobs of a Reserve that is in doubt.
  if (!is_in_doubt || std::is_same_v<Request, v1::ReserveRequest>) return std::nullopt;
  // Calls with new request ids could do the work twice.
  return absl::UnknownError(
      absl::StrCat("the answer to a call that several threads shared was lost, and its retry was "
                   "refused: ",
                   answer.status().message()));
}

std::optional<absl::StatusOr<EnqueuedJob>> JointCalls::Enqueue(const std::string& queue,
                                                               const v1::JobSpec& spec) {
  if (spec.ByteSizeLong() > kJobBytesMax) return std::nullopt;
  return enqueues_.Run(queue, spec, [&](const std::vector<const v1::JobSpec*>& specs) {
    v1::EnqueueRequest request;
    request.set_queue(queue);
    for (const v1::JobSpec* const each : specs) *request.add_jobs() = *each;
    const auto answer = CallFor<v1::EnqueueResponse>(specs.size(), &v1::Holdfast::Stub::Enqueue,
                                                     std::move(request));
    std::vector<std::optional<absl::StatusOr<EnqueuedJob>>> jobs;
    if (!answer.has_value()) {
      jobs.resize(specs.size());
    } else if (!answer->ok()) {
      jobs.resize(specs.size(), answer->status());
    } else {
      for (const auto& result : (*answer)->results()) jobs.emplace_back(EnqueuedJobOf(result));
      jobs.resize(specs.size(), AnswerLacksResult());
    }
    return jobs;
  });
}

std::optional<absl::StatusOr<std::optional<v1::Job>>> JointCalls::Reserve(
    const std::string& queue) {
  using Reserved = absl::StatusOr<std::optional<v1::Job>>;
  return reserves_.Run(queue, {}, [&](const std::vector<const std::monostate*>& callers) {
    v1::ReserveRequest request;
    request.add_queues(queue);
    request.set_max_jobs(static_cast<uint32_t>(callers.size()));
    *request.mutable_worker() = DescribeThisWorker("");
    auto answer = CallFor<v1::ReserveResponse>(callers.size(), &v1::Holdfast::Stub::Reserve,
                                               std::move(request));
    std::vector<std::optional<Reserved>> jobs;
    if (answer.has_value() && !answer->ok()) {
      jobs.resize(callers.size(), Reserved(answer->status()));
    } else if (answer.has_value() && (*answer)->jobs().empty()) {
      jobs.resize(callers.size(), Reserved(std::optional<v1::Job>()));
    } else if (answer.has_value()) {
      for (v1::Job& job : *(*answer)->mutable_jobs())
        jobs.emplace_back(Reserved(std::make_optional(std::move(job))));
    }
    // An answer with fewer jobs may have reached its size limit, so the others must ask again.
    jobs.resize(callers.size());
    return jobs;
  });
}

std::optional<absl::Status> JointCalls::Delete(const v1::Job& job) {
  // By queue, so that the call has one shard and goes straight to its leader.
  return deletes_.Run(job.queue(), job.lease(), [&](const std::vector<const v1::Lease*>& leases) {
    v1::DeleteRequest request;
    for (const v1::Lease* const lease : leases) *request.add_leases() = *lease;
    const auto answer =
        CallFor<v1::DeleteResponse>(leases.size(), &v1::Holdfast::Stub::Delete, std::move(request));
    std::vector<std::optional<absl::Status>> results;
    if (!answer.has_value()) {
      results.resize(leases.size());
    } else if (!answer->ok()) {
      results.resize(leases.size(), answer->status());
    } else {
      for (const auto& each : (*answer)->results())
        results.emplace_back(FromRpcStatus(each.error()));
      results.resize(leases.size(), AnswerLacksResult());
    }
    return results;
  });
}

}  // namespace holdfast
