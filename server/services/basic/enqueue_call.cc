#include "server/services/basic/enqueue_call.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/api/call_warnings.h"
#include "server/api/message_enqueue.h"
#include "server/auth/caller.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

using BasicJobs = std::span<const basic::v1::EnqueueRequest* const>;

BasicJobs BasicJobsOf(const basic::v1::EnqueueManyRequest& request) {
  return {request.jobs().data(), static_cast<size_t>(request.jobs_size())};
}

uint32_t BasicDelayOf(const basic::v1::EnqueueRequest* job) { return job->delay_seconds(); }

BasicEnqueueTerms BasicTermsOf(const CallEnvironment& environment) {
  return {.body_bytes_max = environment.body_bytes_max,
          .has_least_windows = environment.Has(kLevelOfLeastWindows)};
}

Rejections BasicRejectionsOf(const rpc::Call* call, BasicJobs jobs) {
  Rejections rejects = GuardsOfEnqueue(call);
  rejects.is_whole = true;
  // This caller never sees a warning, so the guard also applies below its feature level.
  if (std::ranges::any_of(jobs, BasicDelayOf) && rejects.Guards(WarningCause::kDelayBeyondTtl)) {
    rejects.Add(WarningCause::kDelayBeyondTtl);
  }
  // A leader that has not yet heard of the cluster's upgrade drops is_whole, but knows this.
  if (jobs.size() > 1) rejects.Add(WarningCause::kJobRefused);
  return rejects;
}

// The token's quota would reject such a command with a temporary error, however often it is sent.
Violation CheckFitsQuota(const rpc::Call* call, const EnqueueEncoder& command,
                         std::string_view field) {
  const auth::Limits& limits = auth::CallerOf(call).limits();
  const bool has_too_many = limits.stored_jobs != 0 && command.jobs() > limits.stored_jobs;
  if (!has_too_many && (limits.stored_bytes == 0 || command.bytes() <= limits.stored_bytes)) {
    return nullptr;
  }
  return MakeViolation(
      std::string(field),
      absl::StrCat("can never fit into the token's limit of ",
                   has_too_many ? limits.stored_jobs : limits.stored_bytes, " stored ",
                   has_too_many ? "jobs" : "bytes", ". Send less in one call, or raise the limit"));
}

// A guard's own error would look temporary to this API's callers. So this finds a job that the
// guard applies to, and the field that it must change.
std::optional<std::pair<size_t, FieldError>> FindGuardedJob(BasicJobs jobs,
                                                            const ExecuteResult& result) {
  const Outcome& outcome = result.outcome;
  if (!result.status.ok() || outcome.code != OutcomeCode::kWarningRejected) return std::nullopt;
  if (outcome.number.cause() == WarningCause::kDelayBeyondTtl) {
    const auto job = std::ranges::max_element(jobs, {}, BasicDelayOf);
    return std::pair(
        static_cast<size_t>(job - jobs.begin()),
        FieldError{"delay_seconds",
                   absl::StrCat("is ", BasicDelayOf(*job),
                                ", so the job would reach the queue's ttl before it can run. "
                                "Nothing was added. Shorten the delay, or raise the ttl")});
  }
  if (outcome.number.cause() != WarningCause::kFifoJobWithoutGroup) return std::nullopt;
  const auto job = std::ranges::find_if(jobs, [](const auto* one) { return one->group().empty(); });
  return std::pair(static_cast<size_t>(job - jobs.begin()),
                   FieldError{"group", "is required in a FIFO queue. Nothing was added"});
}

void FillEnqueued(const ItemOutcome& item, basic::v1::EnqueueResponse* out) {
  const absl::AlphaNum id(item.job.value());
  out->set_id(id.data(), id.size());
  out->set_duplicate(item.deduplicated);
}

enum class NamesPlace : bool { kNo, kYes };

// nullopt if the outcome has an id for each job.
std::optional<Failure> BasicEnqueueFailure(BasicJobs jobs, const ExecuteResult& result,
                                           NamesPlace names_place) {
  if (auto guarded = FindGuardedJob(jobs, result)) {
    auto& [place, error] = *guarded;
    if (names_place == NamesPlace::kYes)
      error.field = absl::StrCat("jobs[", place, "].", error.field);
    return FailureOf(error);
  }
  const auto group_at = [jobs](size_t place) -> std::string_view { return jobs[place]->group(); };
  if (auto failure = WholeEnqueueFailure(result, jobs.size(), group_at)) return failure;
  if (result.outcome.code == OutcomeCode::kOk) return std::nullopt;
  return FailureOf(
      absl::UnknownError("The cluster was being upgraded, and has added only some of the jobs."));
}

}  // namespace

void StartBasicEnqueue(const CallEnvironment& environment, rpc::Call* call,
                       const basic::v1::EnqueueRequest* request,
                       basic::v1::EnqueueResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation = EncodeEnqueue(*request, BasicTermsOf(environment), &command)) {
    return Refuse(call, *violation);
  }
  if (auto violation = CheckFitsQuota(call, *command, "body")) return Refuse(call, *violation);
  command->Reject(BasicRejectionsOf(call, {&request, 1}));
  const auto respond = [call, request, response](const ExecuteResult& result) {
    NoteGuardsOfEnqueue(result.outcome, request->queue());
    if (const auto failure = BasicEnqueueFailure({&request, 1}, result, NamesPlace::kNo)) {
      return call->Finish(failure->ToGrpc());
    }
    FillEnqueued(result.outcome.items.front(), response);
    call->Finish(grpc::Status::OK);
  };
  auth::EngineOf(call, environment.engine)
      ->Enqueue(request->queue(), *std::move(command), respond, ClientOf(call));
}

void StartBasicEnqueue(const CallEnvironment& environment, rpc::Call* call,
                       const basic::v1::EnqueueManyRequest* request,
                       basic::v1::EnqueueManyResponse* response) {
  std::optional<EnqueueEncoder> command;
  if (const Violation violation = EncodeEnqueue(*request, BasicTermsOf(environment), &command)) {
    return Refuse(call, *violation);
  }
  if (auto violation = CheckFitsQuota(call, *command, "jobs")) return Refuse(call, *violation);
  if (!environment.Has(kLevelOfGuards)) {
    const absl::Status status = absl::UnimplementedError(
        absl::StrCat("EnqueueMany needs feature level ", kLevelOfGuards.value(),
                     ", but the cluster has ", environment.level->load(),
                     ". Nothing was added. Use Enqueue, or upgrade all nodes and run: "
                     "holdfast cluster upgrade"));
    return call->Finish(FailureOf(status).ToGrpc());
  }
  command->Reject(BasicRejectionsOf(call, BasicJobsOf(*request)));
  const auto respond = [call, request, response](const ExecuteResult& result) {
    NoteGuardsOfEnqueue(result.outcome, request->queue());
    if (const auto failure = BasicEnqueueFailure(BasicJobsOf(*request), result, NamesPlace::kYes)) {
      return call->Finish(failure->ToGrpc());
    }
    response->mutable_jobs()->Reserve(request->jobs_size());
    for (const ItemOutcome& item : result.outcome.items) FillEnqueued(item, response->add_jobs());
    call->Finish(grpc::Status::OK);
  };
  auth::EngineOf(call, environment.engine)
      ->Enqueue(request->queue(), *std::move(command), respond, ClientOf(call));
}

}  // namespace holdfast
