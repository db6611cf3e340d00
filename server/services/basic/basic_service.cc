#include "server/services/basic/basic_service.h"

#include <utility>
#include <variant>

#include "proto/holdfast/basic/v1/basic.pb.h"
#include "server/api/message_note.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/basic/enqueue_call.h"
#include "server/services/basic/reserve_stream.h"
#include "server/services/basic/result_wait.h"
#include "server/services/basic/settle_call.h"
#include "server/services/calls/unary.h"

namespace holdfast {

BasicService::BasicService(const CallEnvironment* environment)
    : Service("holdfast.basic.v1.JobQueue", rpc::Audience::kClients), environment_(environment) {
  Serve("Enqueue", &BasicService::Enqueue);
  Serve("EnqueueMany", &BasicService::EnqueueMany);
  Serve("Wait", &BasicService::Wait);
  ServeStream("Reserve", [this](rpc::Call* call) { ReserveStream::Start(environment_, call); });
  Serve("Delete", &BasicService::Delete);
  MayDropField(basic::v1::DeleteRequest::kResultFieldNumber);
  Serve("Fail", &BasicService::Fail);
}

void BasicService::Enqueue(rpc::Call* call, const basic::v1::EnqueueRequest* request,
                           basic::v1::EnqueueResponse* response) {
  StartBasicEnqueue(*environment_, call, request, response);
}

void BasicService::EnqueueMany(rpc::Call* call, const basic::v1::EnqueueManyRequest* request,
                               basic::v1::EnqueueManyResponse* response) {
  StartBasicEnqueue(*environment_, call, request, response);
}

void BasicService::Wait(rpc::Call* call, const basic::v1::WaitRequest* request,
                        basic::v1::WaitResponse* response) {
  StartResultWait(*environment_, call, *request, response);
}

void BasicService::Delete(rpc::Call* call, const basic::v1::DeleteRequest* request,
                          basic::v1::DeleteResponse*) {
  BasicSettlement settlement;
  if (const Violation violation = ToSettlement(*request, &settlement)) {
    return Refuse(call, *violation);
  }
  if (call->is_request_cut()) {
    std::get<DeleteCommand>(settlement.body).results = {OversizedResultView()};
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
