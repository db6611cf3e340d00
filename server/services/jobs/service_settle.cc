#include <utility>
#include <variant>

#include "server/api/call_warnings.h"
#include "server/api/child_search.h"
#include "server/api/message_complete.h"
#include "server/api/message_key.h"
#include "server/api/message_queue.h"
#include "server/api/message_settle.h"
#include "server/api/message_step.h"
#include "server/services/calls/unary.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/complete.h"
#include "server/services/jobs/key_delete.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/settle_warnings.h"

namespace holdfast {
namespace {

template <SettleKind kKind, class Request, class Response>
void Settle(const CallEnvironment& environment, rpc::Call* call, const Request& request,
            Response* response) {
  Command command;
  if (const Violation violation = ToCommand(request, &command)) return Refuse(call, *violation);
  // The result of a delete has no times.
  const LogDuration shift =
      kKind == SettleKind::kDelete ? LogDuration() : environment.wall_shift.Now();
  const auto answer = [call, response, shift, leases = static_cast<size_t>(request.leases_size())](
                          const ExecuteResult& result, const SettleWarning& warning) {
    if (const auto failure = WholeFailure(result, leases)) return call->Finish(failure->ToGrpc());
    FillLeaseResults(kKind, result, shift, response->mutable_results());
    if constexpr (kKind != SettleKind::kTouch) response->set_replayed(result.outcome.replayed);
    if (warning != nullptr) AppendWarning(*warning, response->mutable_warnings());
    call->Finish(grpc::Status::OK);
  };
  ExecuteDone done = WatchSettlement(environment.engine, call, command, answer);
  if constexpr (kKind == SettleKind::kTouch) {
    if (!request.log().empty() && environment.workers != nullptr) {
      done = environment.workers->logs().Watch(environment.engine, request, MonotonicTime::Now(),
                                               std::move(done));
    }
  }
  environment.engine->Execute(command, std::move(done), ClientOf(call));
}

void FillDeletedJobs(const v1::DeleteJobsRequest& request, Outcome outcome,
                     v1::DeleteJobsResponse* response) {
  const auto job_at = [&](size_t place) { return JobId(request.job_ids(static_cast<int>(place))); };
  RefuseItemsOfOtherJobs(outcome.items.size(), job_at, &outcome);
  for (const ItemOutcome& item : outcome.items) {
    v1::JobResult* const result = response->add_results();
    if (item.code == OutcomeCode::kOk) {
      result->set_lease_continues(item.is_cancelled);
    } else {
      ItemFailure(outcome, item).Fill(result->mutable_error());
    }
  }
  response->set_replayed(outcome.replayed);
  FillWarnings(outcome.warnings, response->mutable_warnings());
}

template <class Response>
void CompleteUnary(const CallEnvironment& environment, rpc::Call* call, const Command& command,
                   SettleKind kind, Response* response) {
  auto answer = [call, response, kind, shift = environment.wall_shift.Now(),
                 count = std::get<CompleteCommand>(command.body).follow_ups.size()](
                    ExecuteResult result, const SettleWarning& warning) {
    if (const auto failure = ReduceToLease(count, &result)) return call->Finish(failure->ToGrpc());
    FillLeaseResults(kind, result, shift, response->mutable_results());
    if constexpr (std::is_same_v<Response, v1::CompleteResponse>) {
      FillWarnings(result.outcome.warnings, response->mutable_warnings());
    } else {
      response->set_step_count(result.outcome.number.steps());
    }
    if (warning != nullptr) AppendWarning(*warning, response->mutable_warnings());
    response->set_replayed(result.outcome.replayed);
    call->Finish(grpc::Status::OK);
  };
  ExecuteComplete(environment, call, command,
                  WatchSettlement(environment.engine, call, command, answer));
}

void FinishKeyDelete(rpc::Call* call, const v1::JobKey& key, const ExecuteResult& result,
                     v1::DeleteJobsResponse* response) {
  if (const auto failure = WholeFailure(result, 1)) return call->Finish(failure->ToGrpc());
  const ItemOutcome& item = result.outcome.items.front();
  v1::JobResult* const told = response->add_results();
  if (item.code == OutcomeCode::kJobNotFound) {
    UnknownKeyFailure(key).Fill(told->mutable_error());
  } else {
    told->set_job_id(item.job.value());
    told->set_lease_continues(item.is_cancelled);
    if (item.code != OutcomeCode::kOk) FailureOf(item.code).Fill(told->mutable_error());
  }
  FillWarnings(result.outcome.warnings, response->mutable_warnings());
  response->set_replayed(result.outcome.replayed);
  call->Finish(grpc::Status::OK);
}

}  // namespace

void HoldfastService::Delete(rpc::Call* call, const v1::DeleteRequest* request,
                             v1::DeleteResponse* response) {
  return Settle<SettleKind::kDelete>(EnvironmentOf(call), call, *request, response);
}

void HoldfastService::Release(rpc::Call* call, const v1::ReleaseRequest* request,
                              v1::ReleaseResponse* response) {
  return Settle<SettleKind::kRelease>(EnvironmentOf(call), call, *request, response);
}

void HoldfastService::Touch(rpc::Call* call, const v1::TouchRequest* request,
                            v1::TouchResponse* response) {
  return Settle<SettleKind::kTouch>(EnvironmentOf(call), call, *request, response);
}

void HoldfastService::Bury(rpc::Call* call, const v1::BuryRequest* request,
                           v1::BuryResponse* response) {
  return Settle<SettleKind::kBury>(EnvironmentOf(call), call, *request, response);
}

void HoldfastService::Complete(rpc::Call* call, const v1::CompleteRequest* request,
                               v1::CompleteResponse* response) {
  Command command;
  EncodedParts parts;
  if (const Violation violation =
          ToCommand(*request, environment_.body_bytes_max, &parts, &command)) {
    return Refuse(call, *violation);
  }
  CompleteUnary(EnvironmentOf(call), call, command, SettleKindOf(request->mode()), response);
}

void HoldfastService::AddSteps(rpc::Call* call, const v1::AddStepsRequest* request,
                               v1::AddStepsResponse* response) {
  Command command;
  EncodedParts parts;
  if (const Violation violation =
          ToCommand(*request, environment_.body_bytes_max, &parts, &command)) {
    return Refuse(call, *violation);
  }
  CompleteUnary(EnvironmentOf(call), call, command, SettleKind::kTouch, response);
}

void HoldfastService::DeleteJobs(rpc::Call* call, const v1::DeleteJobsRequest* request,
                                 v1::DeleteJobsResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  command.rejects = RejectionsOf(call);
  if (!request->has_key()) {
    return ExecuteUnary(EngineOf(call), call, command, static_cast<size_t>(request->job_ids_size()),
                        [request, response](const Outcome& outcome) {
                          FillDeletedJobs(*request, outcome, response);
                        });
  }
  const auto child = std::make_shared<SoughtChild>(SoughtChild{.key = request->key()});
  const auto answer = [call, request, response, child](const ExecuteResult& result) {
    FinishKeyDelete(call, request->key(), result, response);
  };
  const auto cancel = [engine = EngineOf(call), request, child, command, answer,
                       client = ClientOf(call)] {
    DeleteByKey(engine, {"DeleteJobs", &child->key, request->request_id()}, command, answer,
                client);
  };
  if (request->key().parent_id() == 0) return cancel();
  AwaitChild(environment_.engine, call->loop(), child.get(), cancel);
}

}  // namespace holdfast
