#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "server/frontend/grpc/message_job.h"
#include "server/frontend/grpc/message_queue.h"
#include "server/frontend/grpc/service.h"
#include "server/frontend/grpc/unary.h"
#include "server/frontend/grpc/validation.h"

namespace holdfast {
namespace {

// PurgeQueue and DeleteQueue.
template <class Request, class Response>
grpc::ServerUnaryReactor* EndJobs(Engine* engine, grpc::ServerUnaryReactor* reactor,
                                  const Request& request, Response* response) {
  Command command;
  if (const Violation violation = ToCommand(request, &command)) return Refuse(reactor, *violation);
  return ExecuteUnary(engine, reactor, command, 0, [response](const Outcome& outcome) {
    response->set_deleted_jobs(outcome.count);
    response->set_replayed(outcome.replayed);
  });
}

// Kicks in steps of kKickMax until nothing is left to kick or to ask for.
void KickOn(Engine* engine, grpc::ServerUnaryReactor* reactor, const v1::KickRequest* request,
            v1::KickResponse* response, const Command& command) {
  engine->Execute(command, [engine, reactor, request, response](ExecuteResult result) {
    if (const auto failure = WholeFailure(result, 0)) {
      reactor->Finish(failure->ToGrpc());
      return;
    }
    response->set_kicked_jobs(response->kicked_jobs() + result.outcome.count);
    response->set_replayed(result.outcome.replayed);
    const uint64_t left = request->max_jobs() - response->kicked_jobs();
    if (left == 0 || result.outcome.count < kKickMax) {
      reactor->Finish(grpc::Status::OK);
      return;
    }
    Command next;
    CHECK(ToCommand(*request, &next) == nullptr);
    std::get<KickCommand>(next.body).bound =
        static_cast<uint32_t>(std::min<uint64_t>(left, kKickMax));
    KickOn(engine, reactor, request, response, next);
  });
}

// Answers with the defaults as they are now.
void TellDefaults(Engine* engine, bool stale, grpc::ServerUnaryReactor* reactor,
                  v1::QueueDefaults* response) {
  engine->Ask(TotalsQuery{.stale = stale}, [reactor, response](const QueryResult& result) {
    if (!result.status.ok()) return reactor->Finish(FailureOf(result.status).ToGrpc());
    FillRetryPolicy(result.default_retry, response->mutable_retry_policy());
    response->set_mixed(result.defaults_differ);
    reactor->Finish(grpc::Status::OK);
  });
}

}  // namespace

grpc::ServerUnaryReactor* HoldfastService::Kick(Context* context, const v1::KickRequest* request,
                                                v1::KickResponse* response) {
  auto* reactor = context->DefaultReactor();
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(reactor, *violation);
  }
  KickOn(environment_.engine, reactor, request, response, command);
  return reactor;
}

grpc::ServerUnaryReactor* HoldfastService::PurgeQueue(Context* context,
                                                      const v1::PurgeQueueRequest* request,
                                                      v1::PurgeQueueResponse* response) {
  return EndJobs(environment_.engine, context->DefaultReactor(), *request, response);
}

grpc::ServerUnaryReactor* HoldfastService::DeleteQueue(Context* context,
                                                       const v1::DeleteQueueRequest* request,
                                                       v1::DeleteQueueResponse* response) {
  return EndJobs(environment_.engine, context->DefaultReactor(), *request, response);
}

grpc::ServerUnaryReactor* HoldfastService::PauseQueue(Context* context,
                                                      const v1::PauseQueueRequest* request,
                                                      v1::PauseQueueResponse*) {
  auto* reactor = context->DefaultReactor();
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(reactor, *violation);
  }
  return ExecuteUnary(environment_.engine, reactor, command, 0, [](const Outcome&) {});
}

grpc::ServerUnaryReactor* HoldfastService::ResumeQueue(Context* context,
                                                       const v1::ResumeQueueRequest* request,
                                                       v1::ResumeQueueResponse*) {
  auto* reactor = context->DefaultReactor();
  if (const Violation violation = CheckQueueName("queue", request->queue())) {
    return Refuse(reactor, *violation);
  }
  Command command;
  command.body.emplace<PauseQueueCommand>().queue = request->queue();  // duration 0: resume
  return ExecuteUnary(environment_.engine, reactor, command, 0, [](const Outcome&) {});
}

grpc::ServerUnaryReactor* HoldfastService::UpdateQueue(Context* context,
                                                       const v1::UpdateQueueRequest* request,
                                                       v1::Queue* response) {
  auto* reactor = context->DefaultReactor();
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(reactor, *violation);
  }
  Engine* engine = environment_.engine;
  const LogDuration shift = environment_.wall_shift.Now();
  engine->Execute(command, [engine, reactor, request, response, shift](ExecuteResult executed) {
    if (const auto failure = WholeFailure(executed, 0)) {
      reactor->Finish(failure->ToGrpc());
      return;
    }
    engine->Ask(
        QueueQuery{request->queue().name()}, [reactor, response, shift](QueryResult result) {
          if (!result.status.ok()) {
            reactor->Finish(FailureOf(result.status).ToGrpc());
          } else if (result.queues.empty()) {
            // Deleted by somebody else in between.
            reactor->Finish(FailureOf(OutcomeCode::kQueueNotFound).ToGrpc());
          } else {
            FillQueue(result.queues.front(), result.default_retry, result.now, shift, response);
            reactor->Finish(grpc::Status::OK);
          }
        });
  });
  return reactor;
}

grpc::ServerUnaryReactor* HoldfastService::GetQueueDefaults(
    Context* context, const v1::GetQueueDefaultsRequest* request, v1::QueueDefaults* response) {
  auto* reactor = context->DefaultReactor();
  TellDefaults(environment_.engine, request->stale(), reactor, response);
  return reactor;
}

grpc::ServerUnaryReactor* HoldfastService::UpdateQueueDefaults(
    Context* context, const v1::UpdateQueueDefaultsRequest* request, v1::QueueDefaults* response) {
  auto* reactor = context->DefaultReactor();
  Engine* engine = environment_.engine;
  if (!request->has_retry_policy()) {
    TellDefaults(engine, false, reactor, response);
    return reactor;
  }
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) {
    return Refuse(reactor, *violation);
  }
  engine->Execute(command, [engine, reactor, response](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) {
      return reactor->Finish(failure->ToGrpc());
    }
    TellDefaults(engine, false, reactor, response);
  });
  return reactor;
}

}  // namespace holdfast
