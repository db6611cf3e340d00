#include <algorithm>
#include <optional>
#include <utility>

#include "base/executor.h"
#include "server/api/call_warnings.h"
#include "server/api/message_batch.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_job.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/enqueue_stream.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

bool HasIdempotencyKey(const rpc::Call* call, const v1::EnqueueRequest& request) {
  return !request.request_id().empty() && !request.request_id_in_slot() &&
         request.request_sequence() == 0 &&
         call->Metadata(kIdempotencyKeyHeader) == request.request_id();
}

std::optional<Failure> FailureOfEnqueue(const v1::EnqueueRequest& request,
                                        const ExecuteResult& result) {
  if (IsWholeEnqueue(request)) return WholeEnqueueFailure(result, request.jobs());
  const auto jobs = static_cast<size_t>(request.jobs_size());
  if (request.request_sequence() == 0) return WholeFailure(result, jobs);
  // In a series, a call without jobs asks for the earlier response, whatever its size.
  return SeriesFailure(result, jobs == 0 ? result.outcome.items.size() : jobs);
}

}  // namespace

void HoldfastService::Enqueue(rpc::Call* call, const v1::EnqueueRequest* request,
                              v1::EnqueueResponse* response) {
  if (!HasIdempotencyKey(call, *request) || !environment_.Has(kLevelOfGuards)) {
    return EnqueueFor(LogDuration(), call, request, response);
  }
  if (request->has_request_id_lifetime()) {
    *response->mutable_request_id_lifetime() = request->request_id_lifetime();
    return EnqueueFor(LogDuration(), call, request, response);
  }
  if (const Violation violation = CheckQueueName("queue", request->queue())) {
    return Refuse(call, *violation);
  }
  const auto enqueue = [this, call, request, response](const QueueResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const LogDuration window =
        found.queues.empty() ? LogDuration() : found.queues.front().options.dedup_window;
    const LogDuration lifetime = std::clamp(window, kRequestLifetimeMax, kSeriesLifetimeMax);
    FillSpan(lifetime, response->mutable_request_id_lifetime());
    call->loop()->Post([=, this] { EnqueueFor(lifetime, call, request, response); });
  };
  EngineOf(call)->Ask(QueueQuery{.queue = request->queue()}, enqueue);
}

void HoldfastService::EnqueueFor(LogDuration id_lifetime, rpc::Call* call,
                                 const v1::EnqueueRequest* request, v1::EnqueueResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation =
          EncodeEnqueue(*request, environment_.body_bytes_max, &command, id_lifetime)) {
    return Refuse(call, *violation);
  }
  if (const grpc::Status denied = CheckRestoredJobs(call, request->queue(), request->jobs());
      !denied.ok()) {
    return call->Finish(denied);
  }
  // The sender of a series has committed its jobs already, so no guard may stop them.
  Rejections rejects =
      request->request_sequence() == 0 ? GuardsOfEnqueue(call) : RejectionsOf(call);
  rejects.is_whole = IsWholeEnqueue(*request);
  command->Reject(rejects);
  const auto respond = [call, request, response, id_lifetime](const ExecuteResult& result) {
    NoteGuardsOfEnqueue(result.outcome, request->queue());
    if (id_lifetime > kRequestLifetimeMax && result.status.ok() &&
        result.outcome.code == OutcomeCode::kRequestTableFull) {
      return call->Finish(TooManyIdempotencyKeys(request->queue(), id_lifetime).ToGrpc());
    }
    if (const auto failure = FailureOfEnqueue(*request, result)) {
      return call->Finish(failure->ToGrpc());
    }
    FillEnqueueResults(result.outcome, request->jobs(), response->mutable_results());
    response->set_replayed(result.outcome.replayed);
    if (!result.outcome.warnings.empty()) {
      FillWarnings(result.outcome.warnings, response->mutable_warnings());
    }
    if (request->has_batch()) response->set_batch_state(BatchStateAfter(result.outcome));
    call->Finish(grpc::Status::OK);
  };
  EngineOf(call)->Enqueue(request->queue(), *std::move(command), respond, ClientOf(call));
}

}  // namespace holdfast
