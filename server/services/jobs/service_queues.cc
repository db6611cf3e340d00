#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/unary.h"

namespace holdfast {
namespace {

// PurgeQueue and DeleteQueue.
template <class Request, class Response>
void EndJobs(Engine* engine, rpc::Call* call, const Request& request, Response* response) {
  Command command;
  if (const Violation violation = ToCommand(request, &command)) return Refuse(call, *violation);
  return ExecuteUnary(engine, call, command, 0, [response](const Outcome& outcome) {
    response->set_deleted_jobs(outcome.count);
    response->set_replayed(outcome.replayed);
  });
}

// Kicks in steps of kKickMax until nothing is left to kick or to ask for.
void KickOn(Engine* engine, rpc::Call* call, const v1::KickRequest* request,
            v1::KickResponse* response, const Command& command) {
  auto go_on = [engine, call, request, response](ExecuteResult result) {
    if (const auto failure = WholeFailure(result, 0)) {
      call->Finish(failure->ToGrpc());
      return;
    }
    response->set_kicked_jobs(response->kicked_jobs() + result.outcome.count);
    response->set_replayed(result.outcome.replayed);
    const uint64_t left = request->max_jobs() - response->kicked_jobs();
    if (left == 0 || result.outcome.count < kKickMax) {
      call->Finish(grpc::Status::OK);
      return;
    }
    Command next;
    CHECK(ToCommand(*request, &next) == nullptr);
    std::get<KickCommand>(next.body).bound =
        static_cast<uint32_t>(std::min<uint64_t>(left, kKickMax));
    KickOn(engine, call, request, response, next);
  };
  engine->Execute(command, go_on, ClientOf(call));
}

// Answers with the defaults as they are now.
void TellDefaults(Engine* engine, bool stale, rpc::Call* call, v1::QueueDefaults* response) {
  engine->Ask(TotalsQuery{.stale = stale}, [call, response](const TotalsResult& result) {
    if (!result.status.ok()) return call->Finish(FailureOf(result.status).ToGrpc());
    FillRetryPolicy(result.default_retry, response->mutable_retry_policy());
    response->set_mixed(result.defaults_differ);
    call->Finish(grpc::Status::OK);
  });
}

}  // namespace

void HoldfastService::Kick(rpc::Call* call, const v1::KickRequest* request,
                           v1::KickResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(call, *violation);
  }
  KickOn(EngineOf(call), call, request, response, command);
}

void HoldfastService::PurgeQueue(rpc::Call* call, const v1::PurgeQueueRequest* request,
                                 v1::PurgeQueueResponse* response) {
  return EndJobs(EngineOf(call), call, *request, response);
}

void HoldfastService::DeleteQueue(rpc::Call* call, const v1::DeleteQueueRequest* request,
                                  v1::DeleteQueueResponse* response) {
  return EndJobs(EngineOf(call), call, *request, response);
}

void HoldfastService::PauseQueue(rpc::Call* call, const v1::PauseQueueRequest* request,
                                 v1::PauseQueueResponse*) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(call, *violation);
  }
  return ExecuteUnary(EngineOf(call), call, command, 0, [](const Outcome&) {});
}

void HoldfastService::ResumeQueue(rpc::Call* call, const v1::ResumeQueueRequest* request,
                                  v1::ResumeQueueResponse*) {
  if (const Violation violation = CheckQueueName("queue", request->queue())) {
    return Refuse(call, *violation);
  }
  Command command;
  command.body.emplace<PauseQueueCommand>().queue = request->queue();  // duration 0: resume
  return ExecuteUnary(EngineOf(call), call, command, 0, [](const Outcome&) {});
}

void HoldfastService::UpdateGroup(rpc::Call* call, const v1::UpdateGroupRequest* request,
                                  v1::JobGroup* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  // A group ends with its last override unless it has jobs, and its queue may be missing then.
  const auto tell = [call, request, response,
                     shift = environment_.wall_shift.Now()](const GroupListResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    response->set_name(request->group());
    if (!found.groups.empty()) FillGroup(found.groups.front(), shift, response);
    call->Finish(grpc::Status::OK);
  };
  Engine* const engine = EngineOf(call);
  const auto read = [engine, call, request, tell](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    engine->Ask(GroupListQuery{.queue = request->queue(), .name = request->group()}, tell);
  };
  engine->Execute(command, read, ClientOf(call));
}

void HoldfastService::GetQueueDefaults(rpc::Call* call, const v1::GetQueueDefaultsRequest* request,
                                       v1::QueueDefaults* response) {
  TellDefaults(EngineOf(call), request->stale(), call, response);
}

void HoldfastService::UpdateQueueDefaults(rpc::Call* call,
                                          const v1::UpdateQueueDefaultsRequest* request,
                                          v1::QueueDefaults* response) {
  Engine* engine = EngineOf(call);
  if (!request->has_retry_policy()) {
    TellDefaults(engine, false, call, response);
    return;
  }
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(call, *violation);
  }
  auto tell = [engine, call, response](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) {
      return call->Finish(failure->ToGrpc());
    }
    TellDefaults(engine, false, call, response);
  };
  engine->Execute(command, tell, ClientOf(call));
}

}  // namespace holdfast
