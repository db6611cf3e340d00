#include "client/joint_calls.h"

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/doubt.h"
#include "client/failure_reason.h"
#include "client/id_slot.h"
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

template <class Response, class Request>
std::optional<absl::StatusOr<Response>> JointCalls::CallFor(size_t callers, Request request) {
  bool is_in_doubt = false;
  absl::StatusOr<Response> answer = client_->Invoke<Response>(
      &request, [&](const Node& node, grpc::ClientContext* context, Response* response) {
        // The wait on a silent kept stream counts towards the first copy.
        const MonotonicTime begin = MonotonicTime::Now();
        const auto call = [&] {
          if constexpr (std::is_same_v<Request, v1::ReserveRequest>) {
            return node.holdfast()->Reserve(context, request, response);
          } else {
            return client_->SendOverlapped(OverlapPathOf(request), begin, node, context, request,
                                           response);
          }
        };
        if constexpr (std::is_same_v<Request, v1::EnqueueRequest>) {
          if (callers == 1) return lone_.Send(node, context, request, response, call);
        }
        grpc::Status last = call();
        is_in_doubt |= LeavesDoubt(FromGrpc(last));
        if (last.ok() || callers == 1 || is_in_doubt) return last;
        // The jobs may fit one by one, but never together. This code ends the retries.
        if (DetailsOf(FromGrpc(last)).reason != "IDENTITY_LIMIT") return last;
        return grpc::Status(grpc::INVALID_ARGUMENT, last.error_message(), last.error_details());
      });
  if (callers == 1 || !RefusesContent(answer.status())) return answer;
  // Invoke gives back the jobs of a Reserve that is in doubt.
  if (std::is_same_v<Request, v1::ReserveRequest>) return std::nullopt;
  // Calls with new request ids could do the work twice.
  if (LeavesDoubt(answer.status())) return answer;
  return std::nullopt;
}

std::optional<absl::StatusOr<EnqueuedJob>> JointCalls::Enqueue(const std::string& queue,
                                                               const v1::JobSpec& spec) {
  // One caller's warning would reject the jobs of all.
  if (client_->warnings()->rejects()) return std::nullopt;
  if (spec.ByteSizeLong() > kJobBytesMax) return std::nullopt;
  return enqueues_.Run(queue, spec, [&](const std::vector<const v1::JobSpec*>& specs) {
    v1::EnqueueRequest request;
    request.set_queue(queue);
    request.set_per_job_results(true);  // One caller's refused job must not fail the others.
    for (const v1::JobSpec* const each : specs) *request.add_jobs() = *each;
    const auto answer = CallFor<v1::EnqueueResponse>(specs.size(), std::move(request));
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
  if (has_seen_group_) return std::nullopt;
  return reserves_.Run(queue, {}, [&](const std::vector<const std::monostate*>& callers) {
    std::vector<std::optional<Reserved>> jobs = ReserveFor(callers.size(), queue);
    // An answer with fewer jobs may have reached its size limit, so the others must ask again.
    jobs.resize(callers.size());
    return jobs;
  });
}

std::vector<std::optional<JointCalls::Reserved>> JointCalls::ReserveFor(size_t callers,
                                                                        const std::string& queue) {
  const auto for_all = [callers](const Reserved& result) {
    return std::vector<std::optional<Reserved>>(callers, result);
  };
  v1::ReserveRequest request;
  request.add_queues(queue);
  request.set_max_jobs(static_cast<uint32_t>(callers));
  *request.mutable_worker() = DescribeThisWorker("");
  IdSlot slot;  // It is kept for the give-back below.
  slot.Identify(&request);
  *request.mutable_request_id_lifetime() = ToProto(RequestIdLifetime(client_->options().timeout));
  auto answer = CallFor<v1::ReserveResponse>(callers, request);
  if (!answer.has_value()) return {};
  if (!answer->ok()) return for_all(answer->status());
  auto& leased = *(*answer)->mutable_jobs();
  if (leased.empty()) return for_all(std::optional<v1::Job>());

  const auto grouped = std::count_if(leased.begin(), leased.end(),
                                     [](const v1::Job& job) { return !job.group().empty(); });
  if (grouped > 0) has_seen_group_ = true;
  if (grouped > 1) {
    request.set_give_back(true);
    const auto given = client_->Call(&v1::Holdfast::Stub::Reserve, std::move(request));
    if (given.ok()) return {};
    return for_all(given.status());
  }
  std::vector<std::optional<Reserved>> jobs;
  for (v1::Job& job : leased) jobs.emplace_back(Reserved(std::make_optional(std::move(job))));
  return jobs;
}

std::optional<absl::Status> JointCalls::Delete(const v1::Job& job) {
  // By queue, so that the call has one shard and goes straight to its leader.
  return deletes_.Run(job.queue(), job.lease(), [&](const std::vector<const v1::Lease*>& leases) {
    v1::DeleteRequest request;
    for (const v1::Lease* const lease : leases) *request.add_leases() = *lease;
    const auto answer = CallFor<v1::DeleteResponse>(leases.size(), std::move(request));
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
