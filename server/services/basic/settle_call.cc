#include "server/services/basic/settle_call.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "server/auth/caller.h"
#include "server/engine/warning_log.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

// The full API has FAILED_PRECONDITION for this reason, which callers take for their own bug.
constexpr Answer kSettledTooLate = {absl::StatusCode::kAborted, "LEASE_INVALID", "-", 409, ""};

// A job keeps its first failure record and its last four.
constexpr uint32_t kKeptFailureRecords = 5;

// How this attempt has ended. nullopt: it has no failure record.
std::optional<FailureCause> EndOfAttempt(const JobView& view, uint64_t attempt) {
  std::optional<FailureCause> end;
  for (const FailureRecord& record : view.failures) {
    if (record.attempt == attempt) end = record.cause;
  }
  return end;
}

constexpr char kSettledByFail[] = "Fail has settled it already. Call only one of Delete and Fail";

std::string ObstacleOfLateSettlement(const Job& job) {
  if (job.state == JobState::kBuried) {
    return absl::StrCat("it is buried. See holdfast why ", job.id.value());
  }
  return "it was handed out again, so its work may be done twice";
}

Failure LateSettlementFailure(const LeaseRef& lease, const std::string& obstacle) {
  return {.answer = &kSettledTooLate,
          .message = absl::StrCat("This call came too late to count. The lease of job ",
                                  lease.job.value(), " has ended, and ", obstacle, ".")};
}

}  // namespace

void SettleCall::Start(const CallEnvironment& environment, rpc::Call* call,
                       BasicSettlement settlement) {
  // The caller's scope would make the job look gone, and the call would succeed.
  if (const auto refusal =
          auth::CallerOf(call).Check(auth::Permission::kWork, settlement.lease.queue)) {
    return call->Finish(refusal->ToGrpc());
  }
  auto* const self =
      new SettleCall(auth::EngineOf(call, environment.engine).get(), call, std::move(settlement));
  self->knows_lapses_ = environment.Has(kLevelOfLapsedLeases);
  if (!self->settlement_.is_last) return self->Settle();
  self->Execute(NotifyHolderCommand{.leases = {self->settlement_.lease.ref}}, &SettleCall::Settle);
}

void SettleCall::Execute(const CommandBody& body, Step next) {
  const auto done = [this, next](const ExecuteResult& result) {
    std::optional<Failure> failure = WholeFailure(result, 1);
    if (!failure.has_value()) return (this->*next)(result.outcome.items.front().code);
    failure_ = std::move(failure);
    Finish();
  };
  engine_->Execute({.request = {}, .body = body}, done, ClientOf(call_));
}

void SettleCall::Settle(OutcomeCode) { Execute(settlement_.body, &SettleCall::Settled); }

void SettleCall::Settled(OutcomeCode code) {
  if (code == OutcomeCode::kOk) return Finish();
  if (code != OutcomeCode::kLeaseInvalid) return LookForLetter();
  engine_->Ask(JobQuery{.job = settlement_.lease.ref.job,
                        .failures_max = kKeptFailureRecords,
                        .with_payload = false},
               [this](const JobResult& found) { SettleLate(found); });
}

void SettleCall::SettleLate(const JobResult& found) {
  if (!found.status.ok()) {
    failure_ = FailureOf(found.status);
    return Finish();
  }
  if (found.jobs.empty()) return LookForLetter();
  const LeaseRef& lease = settlement_.lease.ref;
  const JobView& view = found.jobs.front();
  const std::optional<FailureCause> end = EndOfAttempt(view, settlement_.lease.attempt);
  // A job can still be reserved for a moment after its lease has ended.
  has_expired_ = (view.job.state == JobState::kReserved && view.job.token == lease.token) ||
                 end == FailureCause::kLeaseExpired || end == FailureCause::kWorkerLost;
  obstacle_ = ObstacleOfLateSettlement(view.job);
  // A Fail with no_fault leaves no record.
  const bool was_failed = end == FailureCause::kFailed || end == FailureCause::kBuried ||
                          (!has_expired_ && view.job.token == lease.token);
  CommandBody& body = settlement_.body;
  if (auto* const deletion = std::get_if<DeleteCommand>(&body)) {
    // A Delete in a finally block would drop the retry.
    const bool was_failed_late = knows_lapses_ && view.job.state != JobState::kReserved &&
                                 !view.job.has_lapsed && IsLatestToken(view.job, lease.token);
    if (was_failed || was_failed_late) obstacle_ = kSettledByFail;
    if (was_failed && !knows_lapses_) return SettledLate(OutcomeCode::kLeaseInvalid);
    deletion->accepts_lapsed = knows_lapses_;
    if (!knows_lapses_) deletion->rule = LeaseRule::kLatest;
  } else if (auto* const release = std::get_if<ReleaseCommand>(&body)) {
    if (was_failed) return FreeSlot();  // a repeat
    release->rule = LeaseRule::kLatest;
  } else {
    if (end == FailureCause::kBuried) return FreeSlot();  // a repeat
    std::get<BuryCommand>(body).rule = LeaseRule::kLatest;
  }
  Execute(body, &SettleCall::SettledLate);
}

void SettleCall::SettledLate(OutcomeCode code) {
  if (has_expired_) NoteWarning(kWarnSettledLate, settlement_.lease.queue);
  if (code == OutcomeCode::kJobNotFound) return LookForLetter();
  if (code != OutcomeCode::kOk) failure_ = LateSettlementFailure(settlement_.lease.ref, obstacle_);
  FreeSlot();
}

// A job that is gone is usually done, and this call is a repeat. See kLapsedLetterKeepSeconds.
void SettleCall::LookForLetter() {
  if (!std::holds_alternative<DeleteCommand>(settlement_.body)) return FreeSlot();
  const auto judge = [this](const JobResult& found) {
    if (!found.status.ok()) {
      failure_ = FailureOf(found.status);
      return Finish();
    }
    if (!found.jobs.empty() && found.jobs.front().job.ending == Ending::kLetter) {
      failure_ = LateSettlementFailure(
          settlement_.lease.ref, "it has become a dead letter, so a redrive would run it again");
    }
    FreeSlot();
  };
  engine_->Ask(
      JobQuery{.job = settlement_.lease.ref.job, .with_finished = true, .with_payload = false},
      judge);
}

void SettleCall::FreeSlot() {
  if (settlement_.is_last) return Finish();
  const BasicLease& lease = settlement_.lease;
  Execute(NotifyHolderCommand{.leases = {lease.ref}, .holder = lease.holder}, &SettleCall::Finish);
}

void SettleCall::Finish(OutcomeCode) {
  call_->Finish(failure_.has_value() ? failure_->ToGrpc() : grpc::Status::OK);
  delete this;
}

}  // namespace holdfast
