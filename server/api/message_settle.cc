#include "server/api/message_settle.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/api/message_failure.h"
#include "server/api/message_job.h"
#include "server/api/message_note.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

// Older libraries give jobs back without a mode too, for example at a stop, but always in a slot.
bool IsPlainRelease(const v1::ReleaseRequest& request, const ReleaseCommand& command) {
  return request.mode() == v1::RELEASE_MODE_UNSPECIFIED && !request.request_id_in_slot() &&
         !request.has_delay() && !request.has_priority() && command.hold == LogDuration() &&
         command.hold_group == LogDuration();
}

}  // namespace

Violation ToCommand(const v1::DeleteRequest& request, Command* out) {
  auto& command = out->body.emplace<DeleteCommand>();
  command.accepts_lapsed = true;
  if (request.allow_late()) command.rule = LeaseRule::kLatest;
  if (Violation violation = ReadRequestIdentity("Delete", "", request, &out->request)) {
    return violation;
  }
  if (Violation violation = CheckLeases(request.leases(), &command.leases)) return violation;
  if (!request.worker().empty()) command.worker = ToWorkerName(request.worker());
  if (request.results().empty()) return nullptr;
  if (request.results_size() != request.leases_size()) {
    return MakeViolation("results", absl::StrCat("has ", request.results_size(),
                                                 " items, but leases has ", request.leases_size()));
  }
  command.results.reserve(command.leases.size());
  for (const v1::WorkResult& result : request.results()) {
    command.results.push_back(ToResultView(result));
  }
  return nullptr;
}

Violation ToCommand(const v1::ReleaseRequest& request, Command* out) {
  auto& command = out->body.emplace<ReleaseCommand>();
  if (request.allow_late()) command.rule = LeaseRule::kLatest;
  if (Violation violation = ReadRequestIdentity("Release", "", request, &out->request)) {
    return violation;
  }
  switch (request.mode()) {
    case v1::RELEASE_MODE_UNSPECIFIED:
    case v1::RELEASE_MODE_RETURN:
      command.mode = ReleaseMode::kReturn;
      break;
    case v1::RELEASE_MODE_FAIL:
      command.mode = ReleaseMode::kFail;
      break;
    default:
      return MakeViolation("mode", absl::StrCat(static_cast<int>(request.mode()),
                                                " is not a ReleaseMode (RETURN, FAIL)"));
  }
  if (request.has_priority()) command.priority = request.priority();
  command.failure = ToFailureText(request.failure(), static_cast<size_t>(request.leases_size()));
  if (!command.failure.empty() && command.mode != ReleaseMode::kFail) {
    return MakeViolation("failure", "requires the mode RELEASE_MODE_FAIL");
  }
  if (request.has_hold_queue()) {
    if (Violation violation = CheckSpan("hold_queue", request.hold_queue(),
                                        {LogDuration(), kHoldMax}, &command.hold)) {
      return violation;
    }
  }
  if (request.has_hold_group()) {
    if (Violation violation = CheckSpan("hold_group", request.hold_group(),
                                        {LogDuration(), kHoldMax}, &command.hold_group)) {
      return violation;
    }
  }
  if (request.has_delay()) {
    LogDuration delay;
    if (Violation violation = CheckSpan("delay", request.delay(), kDelayRange, &delay)) {
      return violation;
    }
    command.delay = delay;
  }
  command.backs_off = IsPlainRelease(request, command);
  return CheckLeases(request.leases(), &command.leases);
}

Violation ToCommand(const v1::TouchRequest& request, Command* out) {
  auto& command = out->body.emplace<TouchCommand>();
  if (request.allow_late()) command.rule = LeaseRule::kLatest;
  out->request = RequestIdentity();
  if (Violation violation = CheckSpan("lease", request.lease(), kLeaseRange, &command.lease)) {
    return violation;
  }
  if (!request.log().empty() && request.leases_size() != 1) {
    return MakeViolation("log", "requires exactly one lease");
  }
  if (request.has_progress()) {
    if (Violation violation = CheckProgress(request.progress(), &command.progress.emplace())) {
      return violation;
    }
  }
  return CheckLeases(request.leases(), &command.leases);
}

Violation ToCommand(const v1::BuryRequest& request, Command* out) {
  auto& command = out->body.emplace<BuryCommand>();
  command.is_exhausted = request.attempts_exhausted();
  if (Violation violation = ReadRequestIdentity("Bury", "", request, &out->request)) {
    return violation;
  }
  if (request.has_priority()) command.priority = request.priority();
  command.failure = ToFailureText(request.failure(), static_cast<size_t>(request.leases_size()));
  return CheckLeases(request.leases(), &command.leases);
}

Violation ToCommand(const v1::Settlement& settlement, Command* out, SettleKind* kind,
                    size_t* leases) {
  const auto count = [](const auto& request) { return static_cast<size_t>(request.leases_size()); };
  // The stream has stopped counting such a job, and would not hold its new lease.
  const auto refuse_late = [] { return MakeViolation("allow_late", "works only in unary calls"); };
  switch (settlement.action_case()) {
    case v1::Settlement::kDeleteJobs:
      *kind = SettleKind::kDelete;
      *leases = count(settlement.delete_jobs());
      if (settlement.delete_jobs().allow_late()) return refuse_late();
      return ToCommand(settlement.delete_jobs(), out);
    case v1::Settlement::kReleaseJobs:
      *kind = SettleKind::kRelease;
      *leases = count(settlement.release_jobs());
      if (settlement.release_jobs().allow_late()) return refuse_late();
      return ToCommand(settlement.release_jobs(), out);
    case v1::Settlement::kTouchJobs:
      *kind = SettleKind::kTouch;
      *leases = count(settlement.touch_jobs());
      if (settlement.touch_jobs().allow_late()) return refuse_late();
      return ToCommand(settlement.touch_jobs(), out);
    case v1::Settlement::kBuryJobs:
      *kind = SettleKind::kBury;
      *leases = count(settlement.bury_jobs());
      return ToCommand(settlement.bury_jobs(), out);
    case v1::Settlement::kCompleteJob:
    case v1::Settlement::kAddSteps:
    case v1::Settlement::ACTION_NOT_SET:
      break;
  }
  return MakeViolation("action", "is required");
}

void FillLeaseResults(SettleKind kind, const ExecuteResult& result, LogDuration shift,
                      google::protobuf::RepeatedPtrField<v1::LeaseResult>* out) {
  const auto& items = result.outcome.items;
  out->Reserve(static_cast<int>(items.size()));
  for (size_t i = 0; i < items.size(); ++i) {
    const ItemOutcome& item = items[i];
    v1::LeaseResult* told = out->Add();
    if (item.code != OutcomeCode::kOk) {
      ItemFailure(result.outcome, item).Fill(told->mutable_error());
      continue;
    }
    // See CompleteCommand::unread.
    if (kind == SettleKind::kDelete && !item.deduplicated) continue;
    told->set_state(ToMessage(item.state));
    if (kind == SettleKind::kTouch) {
      FillTime(item.due, shift, told->mutable_lease_expire_time());
      FillRemaining(item.due, result.TimeOf(i), told->mutable_lease_remaining());
      told->set_cancel_requested(item.is_cancelled);
    } else if (item.state == JobState::kDelayed && item.due != LogTime::Never()) {
      FillTime(item.due, shift, told->mutable_ready_time());
    }
  }
}

}  // namespace holdfast
