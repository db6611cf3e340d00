// The calls that reach into a workflow from outside: messages and answers.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/warnings/warning_table.h"
#include "server/api/call_warnings.h"
#include "server/api/child_search.h"
#include "server/api/message_key.h"
#include "server/api/message_queue.h"
#include "server/api/message_send.h"
#include "server/api/message_step.h"
#include "server/engine/warning_log.h"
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

// Calls `then` with the guard that stops the job of or_enqueue, or nullptr. A SendCommand cannot
// carry guards, so this reads the queue, but only for a job that a guard could apply to.
void FindGuardOfSend(Engine* engine, rpc::Call* call, const AddressedJob& job,
                     const std::function<void(const WarningKind*)>& then) {
  const Rejections guards = GuardsOfEnqueue(call);
  const bool checks_ttl =
      job.spec.delay != LogDuration() && guards.Guards(WarningCause::kDelayBeyondTtl);
  const bool checks_group = job.spec.group.empty() && job.queue.ends_with(".fifo") &&
                            guards.Guards(WarningCause::kFifoJobWithoutGroup);
  if (!checks_ttl && !checks_group) return then(nullptr);
  const std::string queue(job.queue);
  const auto judge = [=, wait = FirstWaitOf(job.spec)](const QueueResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const QueueOptions options =
        found.queues.empty() ? QueueOptions() : found.queues.front().options;
    if (checks_ttl && wait.OutlastsTtl(options.ttl)) return then(&kWarnDelayBeyondTtl);
    then(checks_group && RequiresGroups(queue, options) ? &kWarnJobWithoutGroup : nullptr);
  };
  engine->Ask(QueueQuery{.queue = queue}, judge);
}

// For a message whose or_enqueue a guard has stopped. A job that exists still gets it.
ExecuteDone RejectMissingJob(rpc::Call* call, const WarningKind* guard, const std::string& queue,
                             ExecuteDone done) {
  return [=, done = std::move(done)](ExecuteResult result) mutable {
    if (!result.status.ok() || result.outcome.code != OutcomeCode::kWarningRejected) {
      return std::move(done)(std::move(result));
    }
    NoteWarning(*guard, queue);
    call->Finish(GuardFailure(*guard, queue, guard->Message("")).ToGrpc());
  };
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
  if (request->has_or_enqueue() && request->key().parent_id() == 0 &&
      environment_.Has(kLevelOfGuards)) {
    const auto start = [engine, call, request, command, parts, answer](const WarningKind* guard) {
      if (guard == nullptr) return engine->Execute(command, answer, ClientOf(call));
      Command plain = command;
      auto& send = std::get<SendCommand>(plain.body);
      send.follow_ups.clear();
      send.rejects_missing = true;
      engine->Execute(plain, RejectMissingJob(call, guard, request->key().queue(), answer),
                      ClientOf(call));
    };
    return FindGuardOfSend(engine, call, std::get<SendCommand>(command.body).follow_ups.front(),
                           start);
  }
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

}  // namespace holdfast
