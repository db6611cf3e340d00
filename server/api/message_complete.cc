#include "server/api/message_complete.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "queue/model/workflow.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_failure.h"
#include "server/api/message_note.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/engine/codec/addressed_job_codec.h"

namespace holdfast {
namespace {

template <class Request>
Violation ReadCompletedLease(const Request& request, CompleteCommand* out) {
  if (!request.has_lease()) return MakeViolation("lease", "is required");
  const v1::Lease& lease = request.lease();
  if (Violation violation = CheckJobId("lease.job_id", lease.job_id())) return violation;
  if (lease.token() == 0) return MakeViolation("lease.token", "must not be 0");
  out->held = {JobId(lease.job_id()), LeaseToken(lease.token())};
  return nullptr;
}

Violation ReadCompleteMode(const v1::CompleteRequest& request, CompleteCommand* out) {
  if (!v1::CompleteMode_IsValid(request.mode())) {
    return MakeViolation("mode",
                         absl::StrCat(static_cast<int>(request.mode()),
                                      " is not a CompleteMode (DELETE, FAIL, BURY, SUSPEND)"));
  }
  if (request.mode() == v1::COMPLETE_MODE_FAIL) out->mode = CompleteMode::kFail;
  if (request.mode() == v1::COMPLETE_MODE_BURY) out->mode = CompleteMode::kBury;
  const bool suspends = request.mode() == v1::COMPLETE_MODE_SUSPEND;
  if (suspends) out->mode = CompleteMode::kSuspend;
  out->is_exhausted = request.attempts_exhausted();
  if (out->is_exhausted && out->mode != CompleteMode::kBury) {
    return MakeViolation("attempts_exhausted", "requires the mode COMPLETE_MODE_BURY");
  }
  out->failure = ToFailureText(request.failure(), 1);
  if (!out->failure.empty() && (out->mode == CompleteMode::kDelete || suspends)) {
    return MakeViolation("failure", "requires the mode COMPLETE_MODE_FAIL or COMPLETE_MODE_BURY");
  }
  if (out->mode == CompleteMode::kDelete) {
    if (request.has_result()) out->result = ToResultView(request.result());
    out->worker = ToWorkerName(request.worker());
  } else if (request.has_result()) {
    return MakeViolation("result", "requires the mode COMPLETE_MODE_DELETE");
  }
  if (!request.has_delay()) return nullptr;
  if (out->mode != CompleteMode::kFail && !(suspends && request.children().empty())) {
    return MakeViolation(
        "delay", "requires the mode COMPLETE_MODE_FAIL, or COMPLETE_MODE_SUSPEND without children");
  }
  return CheckSpan("delay", request.delay(), kDelayRange, &out->delay.emplace());
}

// REQUIRES: `out` has its mode.
Violation ReadWaitAndProgress(const v1::CompleteRequest& request, CompleteCommand* out) {
  if (out->mode != CompleteMode::kSuspend && (request.has_wait() || request.has_progress())) {
    return MakeViolation(request.has_wait() ? "wait" : "progress",
                         "requires the mode COMPLETE_MODE_SUSPEND");
  }
  if (request.has_progress()) {
    if (auto violation = CheckProgress(request.progress(), &out->progress.emplace()))
      return violation;
  }
  if (!request.has_wait()) {
    if (request.cancel().empty()) return nullptr;
    return MakeViolation("cancel", "requires a wait");
  }
  if (request.has_delay()) return MakeViolation("delay", "cannot be combined with a wait");
  const v1::Wait& wait = request.wait();
  out->wait = SuspensionWait{.open_children = wait.open_children(),
                             .wake_after = wait.wake_after(),
                             .wake_at = LogTime::FromMicros(wait.wake_at_micros())};
  if (auto violation = CheckAtMost("wait.open_children", wait.open_children(), kChildrenMax)) {
    return violation;
  }
  return CheckAtMost("wait.wake_after", wait.wake_after(), kStepRowsMax);
}

// REQUIRES: `out` has its mode and its steps.
Violation ReadUnreadRows(const v1::CompleteRequest& request, CompleteCommand* out) {
  const auto& rows = request.unread_rows();
  if (rows.empty()) return nullptr;
  if (out->mode != CompleteMode::kDelete && !IsRestart(*out)) {
    return MakeViolation("unread_rows", "requires a restart, or the mode COMPLETE_MODE_DELETE");
  }
  if (std::ranges::count(out->steps, StepKind::kMessage, KindOfStep) != 0) {
    return MakeViolation("unread_rows", "cannot be combined with steps of the kind MESSAGE");
  }
  if (std::ranges::adjacent_find(rows, std::greater_equal<>()) != rows.end() ||
      rows[rows.size() - 1] >= std::min(request.seen_steps(), kArrivedStepRowsMax)) {
    return MakeViolation("unread_rows", "must be ascending, and below seen_steps");
  }
  out->unread_rows.assign(rows.begin(), rows.end());
  out->unread = static_cast<uint32_t>(rows.size());
  out->seen_steps = request.seen_steps();
  return nullptr;
}

// REQUIRES: `out` has its lease and its mode.
Violation ReadStepsAndChildren(const v1::CompleteRequest& request, size_t body_bytes_max,
                               EncodedParts* parts, CompleteCommand* out) {
  if (out->mode == CompleteMode::kDelete && !request.steps().empty()) {
    return MakeViolation("steps", "cannot be combined with the mode COMPLETE_MODE_DELETE");
  }
  if (Violation violation = ReadSteps(request.steps(), parts, out)) return violation;
  if (IsRestart(*out) && (request.has_wait() || !request.children().empty())) {
    return MakeViolation("steps", "begins with a restart, which excludes wait and children");
  }
  if (request.has_unread_messages()) {
    if (out->mode != CompleteMode::kDelete && out->mode != CompleteMode::kSuspend) {
      return MakeViolation("unread_messages",
                           "requires the mode COMPLETE_MODE_DELETE or COMPLETE_MODE_SUSPEND");
    }
    out->unread = request.unread_messages();
    out->seen_steps = request.seen_steps();
  }
  if (Violation violation = ReadUnreadRows(request, out)) return violation;
  if (out->mode != CompleteMode::kSuspend) {
    if (request.children().empty()) return nullptr;
    return MakeViolation("children", "requires the mode COMPLETE_MODE_SUSPEND");
  }
  if (!request.follow_ups().empty()) {
    return MakeViolation("follow_ups", "cannot be combined with the mode COMPLETE_MODE_SUSPEND");
  }
  out->seen_steps = request.seen_steps();
  if (Violation violation = ReadChildren(request.children(), body_bytes_max, parts, out)) {
    return violation;
  }
  return ReadCancels(request.cancel(), parts, out);
}

}  // namespace

Violation ToCommand(const v1::CompleteRequest& request, size_t body_bytes_max, EncodedParts* parts,
                    Command* out) {
  auto& command = out->body.emplace<CompleteCommand>();
  if (Violation violation = ReadRequestIdentity("Complete", "", request, &out->request)) {
    return violation;
  }
  if (Violation violation = ReadCompletedLease(request, &command)) return violation;
  if (Violation violation = ReadCompleteMode(request, &command)) return violation;
  if (Violation violation = ReadWaitAndProgress(request, &command)) return violation;
  if (Violation violation = ReadStepsAndChildren(request, body_bytes_max, parts, &command)) {
    return violation;
  }
  const auto count = static_cast<size_t>(request.follow_ups_size());
  if (count > kFollowUpsMax) {
    return MakeViolation("follow_ups",
                         absl::StrCat("has ", count, " items, more than ", kFollowUpsMax));
  }
  command.follow_ups.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    std::string& bytes = parts->emplace_back();
    if (Violation violation =
            EncodeFollowUp(request.follow_ups(static_cast<int>(i)), body_bytes_max, &bytes)) {
      violation->field = absl::StrCat("follow_ups[", i, "].", violation->field);
      return violation;
    }
    const absl::StatusOr<AddressedJob> job = DecodeAddressedJob(bytes);
    CHECK(job.ok());
    command.follow_ups.push_back(*job);
  }
  return nullptr;
}

Violation ToCommand(const v1::AddStepsRequest& request, size_t body_bytes_max, EncodedParts* parts,
                    Command* out) {
  auto& command = out->body.emplace<CompleteCommand>();
  command.mode = CompleteMode::kContinue;
  if (Violation violation = ReadRequestIdentity("AddSteps", "", request, &out->request)) {
    return violation;
  }
  if (Violation violation = ReadCompletedLease(request, &command)) return violation;
  if (request.steps().empty() && request.children().empty() && request.cancel().empty()) {
    return MakeViolation("steps", "must not be empty");
  }
  if (Violation violation = ReadSteps(request.steps(), parts, &command)) return violation;
  if (Violation violation = ReadChildren(request.children(), body_bytes_max, parts, &command)) {
    return violation;
  }
  return ReadCancels(request.cancel(), parts, &command);
}

SettleKind SettleKindOf(v1::CompleteMode mode) {
  if (mode == v1::COMPLETE_MODE_FAIL || mode == v1::COMPLETE_MODE_SUSPEND) {
    return SettleKind::kRelease;
  }
  return mode == v1::COMPLETE_MODE_BURY ? SettleKind::kBury : SettleKind::kDelete;
}

std::optional<Failure> ReduceToLease(size_t follow_ups, ExecuteResult* result) {
  Outcome& outcome = result->outcome;
  // ToCommand has checked everything else. Only the shard knows the job's queue.
  if (result->status.ok() && outcome.items.empty() &&
      outcome.code == OutcomeCode::kInvalidArgument) {
    Failure failure = FailureOf(FieldError{
        .field = "follow_ups",
        .description = "has a job with join_batch for another queue than the completed job's"});
    failure.replayed = outcome.replayed;
    return failure;
  }
  // A lease's error needs no count: no follow-up was added.
  if (result->status.ok() && !outcome.items.empty() &&
      outcome.items.front().code != OutcomeCode::kOk) {
    outcome.items.resize(1);
    return std::nullopt;
  }
  if (outcome.items.size() == 2 + follow_ups) outcome.items.pop_back();  // a successor
  std::optional<Failure> failure = WholeFailure(*result, 1 + follow_ups);
  if (!failure.has_value()) outcome.items.resize(1);
  return failure;
}

}  // namespace holdfast
