#include "server/services/basic/settle_call.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "server/auth/caller.h"
#include "server/engine/warning_log.h"
#include "server/services/basic/settle_batches.h"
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

// The token of the job's last hand-out that was not given back.
uint64_t LastDeliveredToken(const Job& job) {
  return job.token.value() - (job.state == JobState::kReserved ? 0 : job.undelivered);
}

// Why the shard has rejected a late settlement. The recovery of a shard leaves no mark on a job, so
// it is the cause that remains.
std::string ObstacleOfLateSettlement(const JobView& view, const BasicSettlement& settlement) {
  constexpr char kByFail[] = "Fail has settled it already. Call only one of Delete and Fail";
  constexpr char kRestored[] =
      "the job was restored from a backup or replica, so its work may be done twice";
  const Job& job = view.job;
  const BasicLease& lease = settlement.lease;
  // A restore raises tokens by far more than hand-outs can. An older backup has a lower one.
  if (job.token.value() - lease.ref.token.value() >= uint64_t{1} << 31) return kRestored;
  const std::optional<FailureCause> end = EndOfAttempt(view, lease.attempt);
  // A job without attempts does not count the hand-outs that were given back.
  const bool has_never_arrived = job.attempts == 0 && !job.has_lapsed && !end.has_value();
  if (has_never_arrived || LastDeliveredToken(job) < lease.ref.token.value()) {
    return "the job was given back as never received, so its work may be done twice. A call with "
           "previous_call must name every job of that call in leases";
  }
  const bool is_delete = std::holds_alternative<DeleteCommand>(settlement.body);
  if (is_delete && (end == FailureCause::kFailed || end == FailureCause::kBuried)) return kByFail;
  if (job.state == JobState::kBuried) {
    return absl::StrCat("it is buried. See holdfast why ", job.id.value());
  }
  if (LastDeliveredToken(job) > lease.ref.token.value()) {
    return "it was handed out again, so its work may be done twice";
  }
  if (job.attempts == 0) return "it was buried and then kicked, so its work may be done twice";
  if (!is_delete || job.has_lapsed) return kRestored;
  // A late Fail, and one with no_fault, leave no record.
  if (end.has_value() || job.state == JobState::kDelayed) return kByFail;
  return job.releases == 0 ? kRestored : "Fail has settled it already, or its shard was recovered";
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
  const BasicLease& lease = self->settlement_.lease;
  if (self->settlement_.is_last) {
    return self->Execute(NotifyHolderCommand{.leases = {lease.ref}}, &SettleCall::Settle);
  }
  SettleInBatch(self->engine_, call, &self->settlement_,
                [self](const std::optional<Failure>& failure, OutcomeCode code) {
                  self->failure_ = failure;
                  failure.has_value() ? self->Finish() : self->Settled(code);
                });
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
  ReadJob(&SettleCall::SettleLate);
}

void SettleCall::ReadJob(void (SettleCall::*next)(const JobView&)) {
  const auto done = [this, next](const JobResult& found) {
    if (!found.status.ok()) {
      failure_ = FailureOf(found.status);
      return Finish();
    }
    found.jobs.empty() ? LookForLetter() : (this->*next)(found.jobs.front());
  };
  engine_->Ask(JobQuery{.job = settlement_.lease.ref.job,
                        .failures_max = kKeptFailureRecords,
                        .with_payload = false},
               done);
}

void SettleCall::SettleLate(const JobView& view) {
  const LeaseRef& lease = settlement_.lease.ref;
  const std::optional<FailureCause> end = EndOfAttempt(view, settlement_.lease.attempt);
  // A job can still be reserved for a moment after its lease has ended.
  has_expired_ = (view.job.state == JobState::kReserved && view.job.token == lease.token) ||
                 end == FailureCause::kLeaseExpired || end == FailureCause::kWorkerLost;
  // A Fail with no_fault leaves no record.
  const bool was_failed =
      end == FailureCause::kFailed || end == FailureCause::kBuried ||
      (!has_expired_ && !view.job.has_lapsed && IsLatestToken(view.job, lease.token));
  CommandBody& body = settlement_.body;
  if (auto* const deletion = std::get_if<DeleteCommand>(&body)) {
    // A Delete in a finally block would drop the retry.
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
  // The job may have changed since the first read.
  code == OutcomeCode::kOk ? FreeSlot() : ReadJob(&SettleCall::Reject);
}

void SettleCall::Reject(const JobView& view) {
  failure_ =
      LateSettlementFailure(settlement_.lease.ref, ObstacleOfLateSettlement(view, settlement_));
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
