// The calls that reach into a workflow from outside: messages, answers and kicks of steps.

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "server/api/call_warnings.h"
#include "server/api/child_search.h"
#include "server/api/kicked_steps.h"
#include "server/api/message_key.h"
#include "server/api/message_queue.h"
#include "server/api/message_send.h"
#include "server/api/message_step.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/key_delete.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

// For a call that names one job, by id or by key. nullopt if it has succeeded.
template <class Request>
std::optional<Failure> FailureOfNamedJob(const Request& request, const ExecuteResult& result) {
  if (auto failure = WholeFailure(result, 1)) return failure;
  const OutcomeCode code = result.outcome.items.front().code;
  if (code == OutcomeCode::kOk) return std::nullopt;
  const bool lacks_key = code == OutcomeCode::kJobNotFound && request.has_key();
  Failure failure = lacks_key ? UnknownKeyFailure(request.key()) : FailureOf(code);
  failure.replayed = result.outcome.replayed;
  return failure;
}

void ExplainMissingChild(ChildCall state, Failure* failure) {
  if (failure->answer != &AnswerFor(OutcomeCode::kJobNotFound)) return;
  if (state == ChildCall::kOpen) {
    failure->message =
        "The parent has made this call, but the child or its end is still in "
        "transit. Try again. `holdfast why` shows what the parent waits for.";
  } else if (state == ChildCall::kEnded) {
    failure->message =
        "The queue has no such child, because it has already ended. "
        "`holdfast jobs tree` shows the parent's steps.";
  }
}

}  // namespace

void HoldfastService::SendMessage(rpc::Call* call, const v1::SendMessageRequest* request,
                                  v1::SendMessageResponse* response) {
  Command command;
  const auto parts = std::make_shared<EncodedParts>();
  if (const Violation violation =
          ToCommand(*request, environment_.body_bytes_max, parts.get(), &command)) {
    return Refuse(call, *violation);
  }
  const auto child = std::make_shared<SoughtChild>(SoughtChild{.key = request->key()});
  const auto answer = [call, request, response, child](const ExecuteResult& result) {
    if (auto failure = FailureOfNamedJob(*request, result)) {
      ExplainMissingChild(child->call, &*failure);
      if (failure->answer == &AnswerFor(OutcomeCode::kGroupFull)) {
        failure = ItemFailure(result.outcome, result.outcome.items.front(),
                              request->or_enqueue().group());
      }
      return call->Finish(failure->ToGrpc());
    }
    response->set_job_id(result.outcome.items.front().job.value());
    response->set_enqueued(!result.outcome.items.front().deduplicated);
    response->set_replayed(result.outcome.replayed);
    call->Finish(grpc::Status::OK);
  };
  Engine* const engine = EngineOf(call);
  if (request->key().parent_id() == 0) return engine->Execute(command, answer, ClientOf(call));
  const auto send = [engine, command, parts, child, answer, client = ClientOf(call)] {
    const std::string key = DedupKeyOf(child->key);
    Command to_child = command;
    std::get<SendCommand>(to_child.body).key = key;
    engine->Execute(to_child, answer, client);
  };
  AwaitChild(environment_.engine, call->loop(), child.get(), send);
}

void HoldfastService::FinishJob(rpc::Call* call, const v1::FinishJobRequest* request,
                                v1::FinishJobResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  const auto child = std::make_shared<SoughtChild>(SoughtChild{.key = request->key()});
  const auto answer = [call, request, response, child](const ExecuteResult& result) {
    if (auto failure = FailureOfNamedJob(*request, result)) {
      ExplainMissingChild(child->call, &*failure);
      return call->Finish(failure->ToGrpc());
    }
    response->set_job_id(result.outcome.items.front().job.value());
    response->set_replayed(result.outcome.replayed);
    call->Finish(grpc::Status::OK);
  };
  Engine* const engine = EngineOf(call);
  if (!request->has_key()) return engine->Execute(command, answer, ClientOf(call));
  const auto finish = [engine, request, child, command, answer, client = ClientOf(call)] {
    DeleteByKey(engine, {"FinishJob", &child->key, request->request_id()}, command, answer, client);
  };
  if (request->key().parent_id() == 0) return finish();
  // The caller need not see the parent, and learns only of calls to its own queue.
  AwaitChild(environment_.engine, call->loop(), child.get(), finish);
}

void HoldfastService::KickSteps(rpc::Call* call, const v1::KickJobsRequest* request,
                                v1::KickJobsResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  if (const Violation violation = CheckKickedSteps(*request)) return Refuse(call, *violation);
  command.rejects = RejectionsOf(call);
  const auto execute = [call, response, command, engine = EngineOf(call)](
                           const std::optional<Failure>& failure, const KickJobsCommand& kick) {
    if (failure.has_value()) return call->Finish(failure->ToGrpc());
    Command whole = command;
    whole.body = kick;
    ExecuteUnary(engine, call, whole, 1, [response](const Outcome& outcome) {
      v1::JobResult* const result = response->add_results();
      const OutcomeCode code = outcome.items.front().code;
      if (code != OutcomeCode::kOk) FailureOf(code).Fill(result->mutable_error());
      response->set_replayed(outcome.replayed);
      FillWarnings(outcome.warnings, response->mutable_warnings());
    });
  };
  const JobId id(request->job_ids(0));
  const auto read = [call, request, id, execute,
                     engine = environment_.engine](const JobResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    // Without a job, the shard reports that, or replays its answer.
    if (found.jobs.empty()) return execute(std::nullopt, KickJobsCommand{.jobs = {id}});
    // The permission to kick is enough, so this engine is not confined.
    ReadKickedSteps(engine, call->loop(), request, execute);
  };
  EngineOf(call)->Ask(JobQuery{.job = id, .with_payload = false}, read);
}

}  // namespace holdfast
