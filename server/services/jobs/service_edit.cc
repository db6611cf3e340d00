// HoldfastService: replacing a failed job by a changed copy (queue/commands/edit.h).

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/command_warning.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/api/message_attributes.h"
#include "server/api/message_view.h"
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

Violation CheckEdit(const v1::EditJobRequest& request, RequestIdentity* identity) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (Violation violation = CheckJobId("job_id", request.job_id())) return violation;
  const auto removed = static_cast<uint64_t>(request.remove_attributes_size());
  if (Violation violation = CheckAtMost("remove_attributes", removed, kAttributesMax)) {
    return violation;
  }
  // Permissions are checked for the queue, so no other queue may get the remembered outcome.
  return ReadRequestIdentity(absl::StrCat("EditJob ", request.job_id()), request.queue(), request,
                             identity);
}

// `job`: as it was read just before the rejection.
Failure NotEditable(const Job& job) {
  Failure failure = FailureOf(OutcomeCode::kNotKickable);
  if (IsInWorkflow(job)) {
    failure.message =
        "The job is part of a workflow, whose steps belong to its present data. Retry it "
        "unchanged, or cancel it and start a new one.";
  } else if (job.state == JobState::kReserved) {
    failure.message = "The job is running. Edit it after it has failed.";
  } else if (IsEditable(job)) {
    failure.message = "The job has just been retried or cancelled.";
  } else {
    failure.message =
        "The job has not failed. Only a job that is buried, is a dead letter or waits for a retry "
        "can be edited.";
  }
  return failure;
}

// The payload then points into `request`.
Violation ApplyEdit(const v1::EditJobRequest& request, size_t body_bytes_max,
                    PayloadView* payload) {
  v1::JobSpec added;
  *added.mutable_attributes() = request.set_attributes();
  PayloadView checked;
  if (Violation violation = ReadJobAttributes(added, body_bytes_max, &checked)) {
    violation->field.insert(0, "set_");
    return violation;
  }
  auto& attributes = payload->attributes;
  const auto goes = [&request](const Attribute& attribute) {
    const auto& removed = request.remove_attributes();
    return request.set_attributes().count(std::string(attribute.name)) > 0 ||
           std::find(removed.begin(), removed.end(), attribute.name) != removed.end();
  };
  attributes.erase(std::remove_if(attributes.begin(), attributes.end(), goes), attributes.end());
  for (const auto& [name, value] : request.set_attributes()) attributes.push_back({name, value});
  if (request.has_body()) payload->body = request.body();
  if (const size_t bytes = payload->body.size() + TypedBytesOf(*payload); bytes > body_bytes_max) {
    return MakeViolation("body", absl::StrCat("has ", bytes, " bytes, more than ", body_bytes_max));
  }
  const absl::Status fits = CheckPayload(*payload);
  return fits.ok() ? nullptr : MakeViolation("set_attributes", std::string(fits.message()));
}

// As after a kick, a ttl of the job's own goes on, unless it has ended.
LogDuration TtlOfCopy(const Job& job, LogTime now) {
  if (!job.has_own_ttl) return {};
  const bool is_running = job.expires > now && job.expires != LogTime::Never();
  return is_running ? job.expires - now : LogDuration::Max();
}

std::optional<Failure> AddCopy(const v1::EditJobRequest& request, const JobView& old, LogTime now,
                               size_t body_bytes_max, EnqueueEncoder* command) {
  absl::StatusOr<PayloadView> payload = DecodePayload(old.payload.bytes);
  if (!payload.ok()) return FailureOf(payload.status());
  if (const Violation violation = ApplyEdit(request, body_bytes_max, &*payload)) {
    return FailureOf(*violation);
  }
  Provenance provenance = DecodeProvenance(payload->provenance).value();
  provenance.receipts.clear();
  provenance.envelope.sender = {};
  const std::string encoded = EncodeProvenance(provenance);
  payload->provenance = encoded;
  JobSpec spec;
  spec.priority = request.has_priority() ? request.priority() : old.job.priority;
  spec.lease = old.job.lease;
  spec.ttl = TtlOfCopy(old.job, now);
  spec.keep_seconds = old.job.keep_seconds;
  spec.group = payload->group;
  command->Add(spec, *payload);
  return std::nullopt;
}

// Calls `then` unless the copy would lose its place in an ordered group. Else finishes the call.
void UnlessReordered(Engine* engine, rpc::Call* call, const JobView& old,
                     const std::function<void()>& then) {
  const auto count_jobs = [call, then, job = old.job](const GroupListResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    for (const JobGroupView& group : found.groups) {
      if (std::accumulate(group.counts.begin(), group.counts.end(), uint64_t{0}) <= 1) continue;
      if (!IsEditable(job)) return call->Finish(NotEditable(job).ToGrpc());
      return Refuse(call, {.field = "allow_reordering",
                           .description = "is required, because the job's group is kept in order, "
                                          "and the edited job would go behind the others"});
    }
    then();
  };
  const GroupListQuery group = {.queue = old.queue, .name = old.group};
  const auto check = [=](const std::string& queue, const std::function<void()>& if_unordered) {
    engine->Ask(QueueQuery{.queue = queue}, [=](const QueueResult& found) {
      if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
      if (found.queues.empty() || !IsOrdered(found.queues.front().options)) return if_unordered();
      engine->Ask(group, count_jobs);
    });
  };
  // Dead letters are sent back in the order that they have here.
  const std::string origin(OriginOfLetter(old));
  check(old.queue, [=] { origin.empty() ? then() : check(origin, then); });
}

void FinishEdit(rpc::Call* call, const Job& old, const ExecuteResult& result,
                v1::EditJobResponse* response) {
  if (std::optional<Failure> failure = WholeFailure(result, 1)) {
    if (!result.status.ok()) return call->Finish(failure->ToGrpc());
    if (result.outcome.code == OutcomeCode::kNotKickable) failure = NotEditable(old);
    // Below kLevelOfGuards, a retry under the same request id only replays this rejection.
    failure->retry_after = {};
    return call->Finish(failure->ToGrpc());
  }
  response->set_job_id(result.outcome.items.front().job.value());
  response->set_replayed(result.outcome.replayed);
  FillWarnings(result.outcome.warnings, response->mutable_warnings());
  call->Finish(grpc::Status::OK);
}

}  // namespace

void HoldfastService::EditJob(rpc::Call* call, const v1::EditJobRequest* request,
                              v1::EditJobResponse* response) {
  RequestIdentity identity;
  if (const Violation violation = CheckEdit(*request, &identity)) return Refuse(call, *violation);
  if (const auto failure = auth::CallerOf(call).CheckTarget(request->queue())) {
    return call->Finish(failure->ToGrpc());
  }
  const JobId id(request->job_id());
  EngineOf(call)->Ask(JobQuery{.job = id}, [=, this](const JobResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const bool exists = !found.jobs.empty() && found.jobs.front().queue == request->queue();
    const JobView old = exists ? found.jobs.front() : JobView();
    const auto command = std::make_shared<EnqueueEncoder>(identity, request->queue(), 0);
    command->MakeEdit(id);
    command->Reject(RejectionsOf(call));
    const auto execute = [this, call, request, response, command, job = old.job] {
      EngineOf(call)->Enqueue(
          request->queue(), std::move(*command),
          [=](const ExecuteResult& result) { FinishEdit(call, job, result, response); },
          ClientOf(call));
    };
    // If this call has replaced the job already, the shard remembers that.
    if (!exists) return execute();
    const size_t body_bytes_max = environment_.body_bytes_max;
    if (const auto failure = AddCopy(*request, old, found.now, body_bytes_max, command.get())) {
      return call->Finish(failure->ToGrpc());
    }
    if (old.group.empty() || request->allow_reordering()) return execute();
    // Also for a job that is not editable yet, because it may fail before the command runs.
    UnlessReordered(EngineOf(call), call, old, execute);
  });
}

}  // namespace holdfast
