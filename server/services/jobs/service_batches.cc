// HoldfastService: reading and cancelling batches.

#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/api/message_batch.h"
#include "server/api/message_filter.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

void AnswerWithBatch(const CallEnvironment& environment, rpc::Call* call, BatchListQuery query,
                     v1::Batch* response) {
  const LogDuration shift = environment.wall_shift.Now();
  environment.engine->Ask(std::move(query), [call, shift, response](const BatchListResult& result) {
    if (const auto failure = QueryFailure(result)) return call->Finish(failure->ToGrpc());
    if (result.batches.empty()) {
      return call->Finish(FailureOf(OutcomeCode::kBatchNotFound).ToGrpc());
    }
    FillBatch(result.batches.front(), shift, response);
    call->Finish(grpc::Status::OK);
  });
}

}  // namespace

void HoldfastService::GetBatch(rpc::Call* call, const v1::GetBatchRequest* request,
                               v1::Batch* response) {
  BatchListQuery query;
  if (const Violation violation = ToBatchQuery(*request, &query)) return Refuse(call, *violation);
  AnswerWithBatch(EnvironmentOf(call), call, std::move(query), response);
}

void HoldfastService::ListBatches(rpc::Call* call, const v1::ListBatchesRequest* request,
                                  v1::ListBatchesResponse* response) {
  BatchListQuery query;
  if (const Violation violation = ToBatchQuery(*request, &query)) return Refuse(call, *violation);
  const LogDuration shift = environment_.wall_shift.Now();
  auto answer = [call, request, shift, response](const BatchListResult& result) {
    if (const auto failure = QueryFailure(result)) return call->Finish(failure->ToGrpc());
    FillBatches(*request, result, shift, response);
    call->Finish(grpc::Status::OK);
  };
  EngineOf(call)->Ask(std::move(query), answer);
}

void HoldfastService::CancelBatch(rpc::Call* call, const v1::CancelBatchRequest* request,
                                  v1::Batch* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  auto answer = [this, call, request, response](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    AnswerWithBatch(EnvironmentOf(call), call, {.queue = request->queue(), .name = request->name()},
                    response);
  };
  EngineOf(call)->Execute(command, answer, ClientOf(call));
}

}  // namespace holdfast
