// HoldfastService: running a finished job again.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_filter.h"
#include "server/api/outcome_table.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

std::optional<Failure> CheckMayRerun(const auth::Caller& caller, const JobResult& found) {
  if (auto failure = QueryFailure(found)) return failure;
  if (found.jobs.empty()) return FailureOf(OutcomeCode::kJobNotFound);
  const JobView& view = found.jobs.front();
  if (auto failure = caller.CheckTarget(view.queue)) return failure;
  if (view.job.ending != Ending::kNone) return std::nullopt;
  return Failure{.answer = &AnswerFor(Trouble::kJobNotFinished)};
}

std::optional<Failure> EncodeRerun(const JobView& record, const RequestIdentity& identity,
                                   size_t body_bytes_max, std::optional<EnqueueEncoder>* out) {
  absl::StatusOr<PayloadView> payload = DecodePayload(record.payload.bytes);
  if (!payload.ok()) return FailureOf(payload.status());
  if (const size_t bytes = payload->body.size() + TypedBytesOf(*payload); bytes > body_bytes_max) {
    return FailureOf(FieldError{.field = "job_id",
                                .description = absl::StrCat("names a job whose body has ", bytes,
                                                            " bytes, more than ", body_bytes_max)});
  }
  payload->dedup_key = {};
  // A rerun is a new event for the queue's subscribers, even if the job had been sent back.
  Provenance provenance = DecodeProvenance(payload->provenance).value();
  std::erase_if(provenance.receipts,
                [&record](const PushReceipt& receipt) { return receipt.queue == record.queue; });
  const std::string encoded = EncodeProvenance(provenance);
  payload->provenance = encoded;
  JobSpec spec;
  spec.priority = record.job.priority;
  spec.lease = record.job.lease;
  spec.keep_seconds = record.job.keep_seconds;
  spec.group = payload->group;
  out->emplace(identity, record.queue, record.payload.bytes.size()).Add(spec, *payload);
  return std::nullopt;
}

void FinishRerun(rpc::Call* call, const ExecuteResult& result, v1::RerunJobResponse* response) {
  NoteGuardsOfEnqueue(result.outcome, response->queue());
  if (auto failure = WholeEnqueueFailure(result, 1, [](size_t) { return std::string_view(); })) {
    // Below kLevelOfGuards, a retry under the same request id only replays this refusal.
    if (!result.outcome.items.empty()) failure->retry_after = {};
    return call->Finish(failure->ToGrpc());
  }
  response->set_job_id(result.outcome.items.front().job.value());
  response->set_replayed(result.outcome.replayed);
  FillWarnings(result.outcome.warnings, response->mutable_warnings());
  call->Finish(grpc::Status::OK);
}

}  // namespace

void HoldfastService::RerunJob(rpc::Call* call, const v1::RerunJobRequest* request,
                               v1::RerunJobResponse* response) {
  RequestIdentity identity;
  Violation violation = CheckJobId("job_id", request->job_id());
  if (violation == nullptr) {
    violation =
        ReadRequestIdentity(absl::StrCat("RerunJob ", request->job_id()), "", *request, &identity);
  }
  if (violation != nullptr) return Refuse(call, *violation);
  auto enqueue = [this, call, identity, response](const JobResult& found) {
    std::optional<EnqueueEncoder> command;
    std::optional<Failure> failure = CheckMayRerun(auth::CallerOf(call), found);
    if (!failure.has_value()) {
      failure = EncodeRerun(found.jobs.front(), identity, environment_.body_bytes_max, &command);
    }
    if (failure.has_value()) return call->Finish(failure->ToGrpc());
    response->set_queue(found.jobs.front().queue);
    Rejections rejects = GuardsOfEnqueue(call);
    rejects.is_whole = true;
    command->Reject(rejects);
    EngineOf(call)->Enqueue(
        found.jobs.front().queue, *std::move(command),
        [call, response](const ExecuteResult& result) { FinishRerun(call, result, response); },
        ClientOf(call));
  };
  EngineOf(call)->Ask(JobQuery{.job = JobId(request->job_id()), .with_finished = true}, enqueue);
}

}  // namespace holdfast
