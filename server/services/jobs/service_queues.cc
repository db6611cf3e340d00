#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "server/api/call_warnings.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/queue_warnings.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

// Kicks in steps of kKickMax until nothing is left to kick or to ask for.
void KickOn(Engine* engine, rpc::Call* call, const v1::KickRequest* request,
            v1::KickResponse* response, const Command& command, const CallWarnings& foreseen) {
  auto go_on = [engine, call, request, response, foreseen](ExecuteResult result) {
    if (const auto failure = WholeFailure(result, 0)) {
      call->Finish(failure->ToGrpc());
      return;
    }
    response->set_kicked_jobs(response->kicked_jobs() + result.outcome.number.jobs());
    // Each step passes the sleepers of the steps before it again.
    response->set_skipped_sleeping(result.outcome.number.sleepers());
    response->set_replayed(result.outcome.replayed);
    FillWarnings(result.outcome.warnings, response->mutable_warnings());
    if (!result.outcome.replayed) foreseen.Report(response->mutable_warnings());
    if (response->kicked_jobs() == 0 && request->from() != v1::KICK_FROM_DELAYED) {
      const auto finish = [call, response](const CallWarnings& warnings) {
        warnings.Report(response->mutable_warnings());
        call->Finish(grpc::Status::OK);
      };
      return ReviewEmptyKick(request->queue(), {engine, call, finish});
    }
    const uint64_t left = request->max_jobs() - response->kicked_jobs();
    if (left == 0 || result.outcome.number.jobs() < kKickMax) {
      call->Finish(grpc::Status::OK);
      return;
    }
    Command next;
    CHECK(ToCommand(*request, &next) == nullptr);
    std::get<KickCommand>(next.body).bound =
        static_cast<uint32_t>(std::min<uint64_t>(left, kKickMax));
    KickOn(engine, call, request, response, next, CallWarnings());
  };
  engine->Execute(command, go_on, ClientOf(call));
}

// A ChangeReview that executes the command. On success, it reports the warnings and calls `then`.
ChangeReview ExecutionAfterReview(Engine* engine, rpc::Call* call, const Command& command,
                                  WarningMessages* out, const std::function<void()>& then) {
  const auto write = [engine, call, command, out, then](const CallWarnings& warnings) {
    const auto written = [call, out, then, warnings](const ExecuteResult& result) {
      if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
      warnings.Report(out);
      then();
    };
    engine->Execute(command, written, ClientOf(call));
  };
  return {engine, call, write};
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
  // Later steps only warn, because the first has already changed something.
  command.rejects = RejectionsOf(call);
  Engine* const engine = EngineOf(call);
  const auto write = [engine, call, request, response, command](const CallWarnings& warnings) {
    KickOn(engine, call, request, response, command, warnings);
  };
  ReviewKick(*request, {engine, call, write});
}

void HoldfastService::PurgeQueue(rpc::Call* call, const v1::PurgeQueueRequest* request,
                                 v1::PurgeQueueResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  ExecuteUnary(EngineOf(call), call, command, 0, [this, request, response](const Outcome& outcome) {
    if (outcome.number.jobs() != 0 && !outcome.replayed && !request->forget_dedup_keys()) {
      cancels_.NoteRemoval(request->queue());
    }
    response->set_deleted_jobs(outcome.number.jobs());
    response->set_replayed(outcome.replayed);
  });
}

void HoldfastService::DeleteQueue(rpc::Call* call, const v1::DeleteQueueRequest* request,
                                  v1::DeleteQueueResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  Engine* const engine = EngineOf(call);
  const auto write = [engine, call, command, response](const CallWarnings& warnings) {
    ExecuteUnary(engine, call, command, 0, [response, warnings](const Outcome& outcome) {
      response->set_deleted_jobs(outcome.number.jobs());
      response->set_replayed(outcome.replayed);
      if (!outcome.replayed) warnings.Report(response->mutable_warnings());
    });
  };
  ReviewQueueDelete(request->name(), {engine, call, write});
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
                                  v1::ResumeQueueResponse* response) {
  if (const Violation violation = CheckQueueName("queue", request->queue())) {
    return Refuse(call, *violation);
  }
  Command command;
  command.body.emplace<PauseQueueCommand>().queue = request->queue();  // duration 0: resume
  Engine* const engine = EngineOf(call);
  const auto write = [engine, call, command, response](const CallWarnings& warnings) {
    ExecuteUnary(engine, call, command, 0, [response, warnings](const Outcome&) {
      warnings.Report(response->mutable_warnings());
    });
  };
  ReviewQueueResume(request->queue(), {engine, call, write});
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
    response->set_queue(request->queue());
    if (!found.groups.empty()) FillGroup(found.groups.front(), shift, response);
    call->Finish(grpc::Status::OK);
  };
  Engine* const engine = EngineOf(call);
  const auto read = [engine, request, tell] {
    engine->Ask(GroupListQuery{.queue = request->queue(), .name = request->group()}, tell);
  };
  ReviewGroupUpdate(
      std::get<UpdateGroupCommand>(command.body),
      ExecutionAfterReview(engine, call, command, response->mutable_warnings(), read));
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
  const auto tell = [engine, call, response] { TellDefaults(engine, false, call, response); };
  ReviewDefaultRetry(
      &request->retry_policy(),
      ExecutionAfterReview(engine, call, command, response->mutable_warnings(), tell));
}

}  // namespace holdfast
