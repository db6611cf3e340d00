#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "server/api/call_warnings.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/message_options.h"
#include "server/api/message_queue.h"
#include "server/api/setting_warnings.h"
#include "server/api/validation.h"
#include "server/engine/warning_log.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

void ExecuteThen(Engine* engine, rpc::Call* call, const Command& command,
                 const std::function<void()>& then) {
  const auto written = [call, then](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    then();
  };
  engine->Execute(command, written, ClientOf(call));
}

// The read only finds the text, and the warning below kLevelOfGuards. The machine decides the
// guard, so that a change of the queue cannot come in between, and a call that changes nothing
// passes.
void UpdateGroupLimit(Engine* engine, rpc::Call* call, const Command& command, WarningMessages* out,
                      const std::function<void()>& then) {
  const auto judge = [=](const QueueResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    Command checked = command;
    auto& update = std::get<UpdateGroupCommand>(checked.body);
    CallWarnings warnings(call, engine->Info().level);
    for (const QueueRecord& queue : found.queues) {
      AddSettingWarnings(GroupLimitWarnings(queue.options, update.group, update.overrides),
                         queue.name, &warnings);
    }
    const bool is_guarded = warnings.Guards(kWarnGroupLimitBreaksOrder);
    if (const auto rejection = is_guarded ? std::nullopt : warnings.Rejection()) {
      return call->Finish(rejection->ToGrpc());
    }
    update.keeps_order = is_guarded;
    const auto written = [=](const ExecuteResult& result) {
      if (result.status.ok() && result.outcome.code == OutcomeCode::kQueueChanged) {
        // Without a rejection, the queue has become ordered since the read.
        const Failure changed = FailureOf(
            absl::UnavailableError("the queue's options have just changed; nothing was done"));
        return call->Finish(warnings.Rejection().value_or(changed).ToGrpc());
      }
      if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
      if (!is_guarded) warnings.Report(out);
      then();
    };
    engine->Execute(checked, written, ClientOf(call));
  };
  engine->Ask(QueueQuery{.queue = std::string(std::get<UpdateGroupCommand>(command.body).queue)},
              judge);
}

// `outcome`: of a purge that has failed.
void ExplainPurgeFailure(const Outcome& outcome, const std::string& queue, Failure* failure) {
  if (outcome.code == OutcomeCode::kWarningRejected) {
    NoteWarning(kWarnPurgeRemovesMore, queue);
    *failure = GuardFailure(kWarnPurgeRemovesMore, queue, kWarnPurgeRemovesMore.Message(""));
  } else if (outcome.code == OutcomeCode::kReserved) {
    failure->message = absl::StrCat(
        "Nothing was purged. The queue's running jobs must keep their places until their "
        "handlers stop, and a purge can wait for only ",
        kPurgedLeasesMax,
        " of them. Purge the other states first, or set the queue's cancel_mode to now.");
  }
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

void HoldfastService::PurgeQueue(rpc::Call* call, const v1::PurgeQueueRequest* request,
                                 v1::PurgeQueueResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  auto& purge = std::get<PurgeQueueCommand>(command.body);
  // A purge of all states names every job.
  constexpr uint8_t kEveryState = PurgeQueueCommand().states;
  purge.rejects_waiting = (purge.states & kEveryState) != kEveryState &&
                          !ListsWarning(call->Metadata(kAcceptHeader), kWarnPurgeRemovesMore);
  const auto respond = [call, request, response](const ExecuteResult& result) {
    if (auto failure = WholeFailure(result, 0)) {
      if (result.status.ok()) ExplainPurgeFailure(result.outcome, request->queue(), &*failure);
      return call->Finish(failure->ToGrpc());
    }
    response->set_deleted_jobs(result.outcome.number.jobs());
    response->set_replayed(result.outcome.replayed);
    call->Finish(grpc::Status::OK);
  };
  EngineOf(call)->Execute(command, respond, ClientOf(call));
}

void HoldfastService::DeleteQueue(rpc::Call* call, const v1::DeleteQueueRequest* request,
                                  v1::DeleteQueueResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  ExecuteUnary(EngineOf(call), call, command, 0, [response](const Outcome& outcome) {
    response->set_deleted_jobs(outcome.number.jobs());
    response->set_replayed(outcome.replayed);
  });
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
  auto& resume = command.body.emplace<PauseQueueCommand>();  // with the duration 0
  resume.queue = request->queue();
  resume.ends_only_holds = request->only_holds();
  ExecuteUnary(EngineOf(call), call, command, 0, [](const Outcome&) {});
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
  const auto& update = std::get<UpdateGroupCommand>(command.body);
  if ((update.fields & kOverrideMaxReserved) == 0 ||
      update.overrides.max_reserved.value_or(1) == 1) {
    return ExecuteThen(engine, call, command, read);
  }
  UpdateGroupLimit(engine, call, command, response->mutable_warnings(), read);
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
  if (request->retry_policy().has_backoff_min()) return ExecuteThen(engine, call, command, tell);
  engine->Ask(TotalsQuery(), [engine, call, request, tell](const TotalsResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const RetryPolicy policy = WithInheritedBackoff(request->retry_policy(), found.default_retry);
    ExecuteThen(engine, call,
                {.request = {}, .body = PutDefaultRetryCommand{.retry = AsDefaultPolicy(policy)}},
                tell);
  });
}

}  // namespace holdfast
