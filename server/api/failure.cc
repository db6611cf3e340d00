#include "server/api/failure.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/warnings/warning_table.h"
#include "proto/google/rpc/error_details.pb.h"
#include "server/engine/warning_log.h"

namespace holdfast {
namespace {

constexpr char kDomain[] = "holdfast";

Failure MakeFailure(const Answer& answer, std::string message, absl::Duration retry_after) {
  CHECK(!answer.ok());
  Failure failure{.answer = &answer, .message = std::move(message)};
  if (answer.retry_after_ms > 0) {
    failure.retry_after = retry_after > absl::ZeroDuration()
                              ? retry_after
                              : absl::Milliseconds(answer.retry_after_ms);
  }
  return failure;
}

// `use`: what the id was used for, and what became of this request.
Failure ReusedRequestId(const std::string& use) {
  return FailureOf(
      FieldError{.field = "request_id",
                 .description = absl::StrCat("was used before, for ", use,
                                             " Use a new request_id for each new request")});
}

std::string Items(size_t count) { return absl::StrCat(count, count == 1 ? " item" : " items"); }

// `first`: the first job that the id has added, or 0.
Failure RequestIdOfOtherJobs(JobId first) {
  const std::string added = first == JobId()
                                ? ""
                                : absl::StrCat(" The first call has enqueued job ", first.value(),
                                               ", so do not enqueue that job again.");
  return ReusedRequestId(absl::StrCat("other jobs; nothing was done.", added));
}

Failure GuardOfJob(const WarningKind& kind, const std::string& detail, bool replayed) {
  Failure failure = GuardFailure(kind, "", kind.Message(detail));
  failure.replayed = replayed;
  return failure;
}

// A forwarded command that was repeated has lost its warnings, but its number names the cause.
Failure FailureOfRejected(const Outcome& outcome) {
  const std::optional<WarningCause> cause = outcome.number.cause();
  if (outcome.warnings.empty() && !cause.has_value()) return FailureOf(outcome.code);
  const CommandWarning first =
      outcome.warnings.empty() ? CommandWarning{cause.value()} : outcome.warnings.front();
  const WarningKind* const kind = WarningKindOf(first.cause);
  if (kind == nullptr) return FailureOf(outcome.code);
  const bool is_guard = kind->is_guard || first.cause == WarningCause::kFifoJobWithoutGroup;
  return (is_guard ? GuardFailure : RejectionFailure)(*kind, first.queue, kind->Message(""));
}

}  // namespace

void Failure::Fill(google::rpc::Status* out) const {
  out->set_code(static_cast<int>(answer->status));
  if (message.empty()) {
    out->set_message(answer->sentence.data(), answer->sentence.size());
  } else {
    out->set_message(message);
  }
  google::rpc::ErrorInfo info;
  info.set_reason(answer->reason.data(), answer->reason.size());
  info.set_domain(kDomain);
  if (!field.empty()) (*info.mutable_metadata())["field"] = field;
  if (!full_group.empty()) (*info.mutable_metadata())["group"] = full_group;
  if (replayed) (*info.mutable_metadata())["replayed"] = "true";
  if (warning != nullptr) (*info.mutable_metadata())["warning"] = warning->code;
  out->add_details()->PackFrom(info);
  if (retry_after > absl::ZeroDuration()) {
    google::rpc::RetryInfo retry;
    const int64_t nanos = absl::ToInt64Nanoseconds(retry_after);
    retry.mutable_retry_delay()->set_seconds(nanos / 1'000'000'000);
    retry.mutable_retry_delay()->set_nanos(static_cast<int32_t>(nanos % 1'000'000'000));
    out->add_details()->PackFrom(retry);
  }
  if (!field.empty()) {
    google::rpc::BadRequest bad;
    auto* violation = bad.add_field_violations();
    violation->set_field(field);
    violation->set_description(out->message());
    out->add_details()->PackFrom(bad);
  }
}

grpc::Status Failure::ToGrpc() const {
  google::rpc::Status status;
  Fill(&status);
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()), status.message(),
                      status.SerializeAsString());
}

Failure FailureOf(const FieldError& error) {
  Failure failure = MakeFailure(AnswerFor(Trouble::kInvalidField),
                                absl::StrCat(error.field, ": ", error.description, "."), {});
  failure.field = error.field;
  return failure;
}

Failure FailureOf(OutcomeCode code) {
  const Answer& answer = AnswerFor(code);
  if (!answer.ok()) return MakeFailure(answer, "", {});
  return MakeFailure(AnswerFor(Trouble::kInternal),
                     absl::StrCat("Outcome ", static_cast<int>(code),
                                  " is not an error, but was reported as one."),
                     {});
}

Failure ItemFailure(const Outcome& outcome, const ItemOutcome& item, std::string_view group) {
  // The frontends have checked the arguments, so only the id can be wrong: the shard remembers it
  // for another request, which had other items there.
  if (outcome.replayed && item.code == OutcomeCode::kInvalidArgument) {
    return ReusedRequestId("a request with other items; nothing was done for this item.");
  }
  if (item.code == OutcomeCode::kWarningRejected) {
    const std::string detail =
        item.job == JobId() ? "" : absl::StrCat("Job ", item.job.value(), " had this key.");
    return GuardOfJob(*WarningKindOf(GuardOfItem(item)), detail, outcome.replayed);
  }
  Failure failure = FailureOf(item.code);
  failure.replayed = outcome.replayed;
  if (item.code == OutcomeCode::kGroupFull) {
    failure.full_group = group;
    failure.message = absl::StrCat(
        group.empty() ? "The job's group" : absl::StrCat("The group '", failure.full_group, "'"),
        " is full: its limit is ", LimitOfFullGroup(item),
        LimitOfFullGroup(item) == 1 ? " job" : " jobs",
        " (group_max_jobs, or the group's own max_jobs). Other groups are not affected.");
  }
  return failure;
}

Failure KickItemFailure(const Outcome& outcome, const ItemOutcome& item) {
  if (item.code != OutcomeCode::kWarningRejected) return ItemFailure(outcome, item);
  return GuardOfJob(kWarnKickDoublesJob,
                    absl::StrCat("Job ", item.job.value(), " has the same key."), outcome.replayed);
}

Failure FailureOf(const absl::Status& status, absl::Duration retry_after) {
  return MakeFailure(AnswerFor(TroubleOf(status)), std::string(status.message()), retry_after);
}

Failure RejectionFailure(const WarningKind& kind, std::string_view queue,
                         const std::string& message) {
  const std::string place = queue.empty() ? "" : absl::StrCat(" about queue ", std::string(queue));
  return {.answer = &AnswerFor(OutcomeCode::kWarningRejected),
          .message = absl::StrCat("Nothing was done, because the client rejects this warning",
                                  place, ": ", message, " [", std::string(kind.code), "]"),
          .warning = &kind};
}

Failure GuardFailure(const WarningKind& kind, std::string_view queue, const std::string& message) {
  const std::string code(kind.code);
  return {.answer = &AnswerFor(OutcomeCode::kWarningRejected),
          .message =
              absl::StrCat("Nothing was done", queue.empty() ? "" : " in queue ",
                           std::string(queue), ". ", message, " To go ahead anyway, use --accept ",
                           code, ", or give that code in the client's option accept or the header ",
                           kAcceptHeader, ". [", code, "]"),
          .warning = &kind};
}

Failure DrainingFailure() {
  return MakeFailure(AnswerFor(Trouble::kUnavailable),
                     "The node is about to stop; nothing was done.", {});
}

// A new request id would add the jobs again, although their sender has gone on without this call.
std::optional<Failure> SeriesFailure(const ExecuteResult& result, size_t items) {
  const Outcome& outcome = result.outcome;
  if (!result.status.ok() || !outcome.replayed || outcome.items.size() == items ||
      (outcome.items.empty() && !AnswerFor(outcome.code).ok())) {
    return WholeFailure(result, items);
  }
  const std::string use =
      outcome.items.empty() ? "has been closed by a call without jobs, so this call came too late"
                            : absl::StrCat("was used for a call with ", Items(outcome.items.size()),
                                           ", but this one has ", items);
  return FailureOf(FieldError{
      .field = "request_id",
      .description = absl::StrCat("this request_sequence of the series ", use,
                                  "; nothing was done. Its sender may have sent the jobs under "
                                  "another number, so check that before you send them again")});
}

std::optional<Failure> WholeFailure(const ExecuteResult& result, size_t items) {
  if (!result.status.ok()) return FailureOf(result.status, result.retry_after);
  const Outcome& outcome = result.outcome;
  if (outcome.items.empty() && !AnswerFor(outcome.code).ok()) {
    if (outcome.code == OutcomeCode::kWarningRejected) return FailureOfRejected(outcome);
    if (outcome.code == OutcomeCode::kRequestIdReused) {
      return RequestIdOfOtherJobs(outcome.number.first_job());
    }
    Failure failure = FailureOf(outcome.code);
    failure.replayed = outcome.replayed;
    return failure;
  }
  if (outcome.items.size() == items) return std::nullopt;
  if (outcome.replayed) {
    return ReusedRequestId(absl::StrCat("a request with ", Items(outcome.items.size()),
                                        ", but this one has ", items, "; nothing was done."));
  }
  return MakeFailure(AnswerFor(Trouble::kInternal),
                     absl::StrCat("The outcome of a request with ", Items(items), " has ",
                                  outcome.items.size(), "."),
                     {});
}

}  // namespace holdfast
