#include <optional>
#include <utility>

#include "server/api/call_warnings.h"
#include "server/api/message_batch.h"
#include "server/api/message_enqueue.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {

void HoldfastService::Enqueue(rpc::Call* call, const v1::EnqueueRequest* request,
                              v1::EnqueueResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation = EncodeEnqueue(*request, environment_.body_bytes_max, &command)) {
    return Refuse(call, *violation);
  }
  command->Reject(RejectionsOf(call));
  EngineOf(call)->Enqueue(
      request->queue(), *std::move(command),
      [this, call, request, response](const ExecuteResult& result) {
        // In a series, a call without jobs asks for the earlier answer, whatever its size.
        const bool asks = request->jobs().empty() && request->request_sequence() != 0;
        const size_t items =
            asks ? result.outcome.items.size() : static_cast<size_t>(request->jobs_size());
        if (const auto failure = request->request_sequence() == 0 ? WholeFailure(result, items)
                                                                  : SeriesFailure(result, items)) {
          call->Finish(failure->ToGrpc());
          return;
        }
        FillEnqueueResults(result.outcome, request->jobs(), response->mutable_results());
        response->set_replayed(result.outcome.replayed);
        if (!result.outcome.warnings.empty()) {
          FillWarnings(result.outcome.warnings, response->mutable_warnings());
        }
        if (const auto warnings = cancels_.WarningsOf(result.outcome, request->queue())) {
          warnings->Report(response->mutable_warnings());
        }
        if (request->has_batch()) response->set_batch_state(BatchStateAfter(result.outcome));
        call->Finish(grpc::Status::OK);
      },
      ClientOf(call));
}

}  // namespace holdfast
