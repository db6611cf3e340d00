#include "server/services/basic/basic_service.h"

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "server/api/call_warnings.h"
#include "server/api/message_enqueue.h"
#include "server/auth/caller.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/basic/reserve_stream.h"
#include "server/services/basic/settle_call.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

std::optional<Failure> BasicEnqueueFailure(const basic::v1::EnqueueRequest& request,
                                           const ExecuteResult& result) {
  const Outcome& outcome = result.outcome;
  if (result.status.ok() && outcome.code == OutcomeCode::kWarningRejected &&
      outcome.number.cause() == WarningCause::kDelayBeyondTtl) {
    return FailureOf(FieldError{
        .field = "delay_seconds",
        .description = absl::StrCat("is ", request.delay_seconds(),
                                    ", so the job would reach the queue's ttl before it can run. "
                                    "Nothing was added. Shorten the delay, or raise the ttl")});
  }
  return WholeEnqueueFailure(result, 1,
                             [&](size_t) -> std::string_view { return request.group(); });
}

}  // namespace

BasicService::BasicService(const CallEnvironment* environment)
    : Service("holdfast.basic.v1.JobQueue", rpc::Audience::kClients), environment_(environment) {
  Serve("Enqueue", &BasicService::Enqueue);
  ServeStream("Reserve", [this](rpc::Call* call) { ReserveStream::Start(environment_, call); });
  Serve("Delete", &BasicService::Delete);
  Serve("Fail", &BasicService::Fail);
}

void BasicService::Enqueue(rpc::Call* call, const basic::v1::EnqueueRequest* request,
                           basic::v1::EnqueueResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation = EncodeEnqueue(*request, environment_->body_bytes_max, &command)) {
    return Refuse(call, *violation);
  }
  Rejections rejects = GuardsOfEnqueue(call);
  rejects.is_whole = true;
  // This caller never sees a warning, so the guard also applies below its feature level.
  if (request->delay_seconds() != 0 && rejects.Guards(WarningCause::kDelayBeyondTtl)) {
    rejects.Add(WarningCause::kDelayBeyondTtl);
  }
  command->Reject(rejects);
  const auto respond = [call, request, response](const ExecuteResult& result) {
    NoteGuardsOfEnqueue(result.outcome, request->queue());
    if (const auto failure = BasicEnqueueFailure(*request, result)) {
      return call->Finish(failure->ToGrpc());
    }
    const ItemOutcome& item = result.outcome.items.front();
    response->set_id(absl::StrCat(item.job.value()));
    response->set_duplicate(item.deduplicated);
    call->Finish(grpc::Status::OK);
  };
  auth::EngineOf(call, environment_->engine)
      ->Enqueue(request->queue(), *std::move(command), respond, ClientOf(call));
}

void BasicService::Delete(rpc::Call* call, const basic::v1::DeleteRequest* request,
                          basic::v1::DeleteResponse*) {
  BasicSettlement settlement;
  if (const Violation violation = ToSettlement(*request, &settlement)) {
    return Refuse(call, *violation);
  }
  SettleCall::Start(*environment_, call, std::move(settlement));
}

void BasicService::Fail(rpc::Call* call, const basic::v1::FailRequest* request,
                        basic::v1::FailResponse*) {
  BasicSettlement settlement;
  if (const Violation violation = ToSettlement(*request, call->connection().peer, &settlement)) {
    return Refuse(call, *violation);
  }
  SettleCall::Start(*environment_, call, std::move(settlement));
}

}  // namespace holdfast
