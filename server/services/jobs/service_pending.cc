#include <cstddef>
#include <optional>
#include <utility>

#include "server/api/call_warnings.h"
#include "server/api/message_enqueue.h"
#include "server/auth/caller.h"
#include "server/auth/secret.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {

void HoldfastService::EnqueuePending(rpc::Call* call, const v1::EnqueuePendingRequest* request,
                                     v1::EnqueuePendingResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation =
          EncodeEnqueue(*request, environment_.body_bytes_max, auth::CallerOf(call).name(),
                        LeaseToken(auth::NewSecretNumber()), &command)) {
    return Refuse(call, *violation);
  }
  Rejections rejects = GuardsOfEnqueue(call);
  rejects.is_whole = IsWholeEnqueue(*request);
  command->Reject(rejects);
  auto answer = [call, request, response, items = command->jobs()](const ExecuteResult& result) {
    NoteGuardsOfEnqueue(result.outcome, request->queue());
    const std::optional<Failure> failure = IsWholeEnqueue(*request)
                                               ? WholeEnqueueFailure(result, request->jobs())
                                               : WholeFailure(result, items);
    if (failure.has_value()) return call->Finish(failure->ToGrpc());
    FillEnqueueResults(result.outcome, request->jobs(), response->mutable_results());
    FillWarnings(result.outcome.warnings, response->mutable_warnings());
    response->set_replayed(result.outcome.replayed);
    response->set_token(result.outcome.number.pending_token().value());
    call->Finish(grpc::Status::OK);
  };
  EngineOf(call)->Enqueue(request->queue(), *std::move(command), answer, ClientOf(call));
}

void HoldfastService::SettlePending(rpc::Call* call, const v1::SettlePendingRequest* request,
                                    v1::SettlePendingResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  ExecuteUnary(EngineOf(call), call, command, static_cast<size_t>(request->jobs_size()),
               [response](const Outcome& outcome) {
                 FillEnqueueResults(outcome, response->mutable_results());
                 for (v1::EnqueueResult& result : *response->mutable_results()) {
                   if (!result.has_error()) continue;
                   result.mutable_error()->set_message(
                       "No job is pending with this id and token. It may have been released, also "
                       "by its timeout, or deleted.");
                 }
                 response->set_replayed(outcome.replayed);
               });
}

}  // namespace holdfast
