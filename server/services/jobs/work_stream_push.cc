// WorkStreamCall: jobs for the worker.

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/work_stream.h"

namespace holdfast {
namespace {

constexpr size_t kEarlyEndsMax = 256;
// A reserve waits for long and is then sent again.
constexpr absl::Duration kReserveWait = absl::Hours(1);
// Between a reserve that ended with nothing by itself and the next.
constexpr absl::Duration kReservePause = absl::Milliseconds(10);
// How often leases that have outlived their length are looked for, and how many at once.
constexpr absl::Duration kLookEvery = absl::Seconds(5);
constexpr size_t kLooksMax = 100;

v1::CancelReason ReasonOf(EndedLease::Why why) {
  using Why = EndedLease::Why;
  switch (why) {
    case Why::kExpired:
      return v1::CANCEL_REASON_EXPIRED;
    case Why::kDeleted:
    case Why::kCancelling:
      return v1::CANCEL_REASON_DELETED;
    case Why::kPurged:
      return v1::CANCEL_REASON_PURGED;
    case Why::kHolderClosed:
      return v1::CANCEL_REASON_HOLDER_CLOSED;
    case Why::kSettled:
    case Why::kLast:
    case Why::kSettledLate:
      break;
  }
  return v1::CANCEL_REASON_UNSPECIFIED;
}

}  // namespace

void WorkStreamCall::DecideReserve(Next* next) {
  const uint32_t free = budget_.free();
  if (phase_ != Phase::kRunning || !pushing_ || pause_.set || free == 0 || skips_all_) return;
  if (waiting_.size() >= (plenty_ ? kReservesMax : 1) || outbox_.jobs.size() >= kReserveJobsMax) {
    return;
  }
  size_t unsent_bytes = 0;
  for (const WorkOutbox::GrantedJob& job : outbox_.jobs) unsent_bytes += job.payload.bytes.size();
  if (unsent_bytes >= WorkOutbox::kPayloadBytesMax) return;
  next->reserve_number = next_number_++;
  next->reserve_max = std::min(free, kReserveJobsMax);
  budget_.Reserve(next->reserve_max);
  waiting_.push_back({.number = next->reserve_number, .jobs = next->reserve_max, .id = {}});
}

void WorkStreamCall::Reserve(uint64_t number, uint32_t max) {
  ReserveRequest request{.queues = {},
                         .max = max,
                         .wait = kReserveWait,
                         .holder = holder_,
                         .lease = lease_,
                         .request = {},
                         .client = ClientOf(call_),
                         .knows_waits = knows_waits_};
  {
    absl::MutexLock lock(&mutex_);
    request.queues = wanted_queues_;
  }
  const ReserveId id =
      environment_.engine->Reserve(std::move(request), [this, number](ExecuteResult&& result) {
        if (knows_waits_) {
          for (Grant& grant : result.outcome.grants) {
            grant.allows_waits = true;
            grant.allows_unread_rows = true;
          }
        }
        if (!HasStepsToSend(result)) return Reserved(number, std::move(result), {});
        ReadGrantSteps(environment_.engine, std::move(result),
                       [this, number](ExecuteResult&& same, GrantSteps steps) {
                         Reserved(number, std::move(same), std::move(steps));
                       });
      });
  bool cancel = false;
  {
    absl::MutexLock lock(&mutex_);
    for (Waiting& waiting : waiting_) {
      if (waiting.number != number) continue;
      waiting.id = id;
      cancel = waiting.cancel;
    }
  }
  if (cancel) environment_.engine->CancelReserve(id);
}

void WorkStreamCall::Reserved(uint64_t number, ExecuteResult&& result, GrantSteps steps) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    const auto waiting = std::find_if(waiting_.begin(), waiting_.end(),
                                      [&](const Waiting& w) { return w.number == number; });
    CHECK(waiting != waiting_.end());
    const auto granted = static_cast<uint32_t>(result.outcome.grants.size());
    budget_.Reserved(waiting->jobs, granted);
    plenty_ = granted == waiting->jobs;
    waiting_.erase(waiting);
    TakeGrants(std::move(result), std::move(steps), &next);
    Decide(&next);
  }
  Act(&next);
}

void WorkStreamCall::TakeGrants(ExecuteResult&& result, GrantSteps steps, Next* next) {
  std::vector<Grant>& grants = result.outcome.grants;
  CHECK_EQ(grants.size(), result.payloads.size());
  HandOut granted(returns_, grants);
  if (MutantIs(Mutant::kStopStrandsHandOuts) && draining_) granted.MarkDelivered();
  if (!pushing_) return next->give_back.Append(std::move(granted));
  if (absl::IsResourceExhausted(result.status) ||
      (!result.status.ok() && result.status == LeasesEndedError())) {
    Set(&pause_, std::max(result.retry_after, kReservePause));
  } else if (!result.status.ok()) {
    End(FailureOf(result.status, result.retry_after).ToGrpc(), next);
  } else if (!AnswerFor(result.outcome.code).ok()) {
    End(FailureOf(result.outcome.code).ToGrpc(), next);
  } else if (grants.empty()) {
    Set(&pause_, kReservePause);
  }
  outbox_.hand_out.Append(std::move(granted));
  const MonotonicTime now = MonotonicTime::Now();
  if (outbox_.jobs.empty()) outbox_.jobs.reserve(grants.size());
  for (size_t i = 0; i < grants.size(); ++i) {
    budget_.Hold(grants[i].job, now);
    if (grants[i].job.started != LogTime()) has_recorded_jobs_ = true;
    outbox_.jobs.emplace_back(std::move(grants[i]), std::move(result.payloads[i]), result.TimeOf(i),
                              now);
    if (!steps.empty()) outbox_.jobs.back().step_rows = std::move(steps[i]);
  }
  for (const LeaseRef& lease : early_ends_) {
    if (outbox_.Withdraw(lease)) budget_.Refund(lease);
  }
  if (waiting_.empty()) early_ends_.clear();
}

void WorkStreamCall::StopPushing(Next* next) {
  if (!pushing_) return;
  pushing_ = false;
  budget_.Stop();
  for (const LeaseRef& lease : outbox_.hand_out.leases()) budget_.LetGo(lease);
  outbox_.jobs.clear();
  if (MutantIs(Mutant::kStopStrandsHandOuts) && draining_) return outbox_.hand_out.MarkDelivered();
  next->give_back.Append(std::move(outbox_.hand_out));
  CancelReserves(next);
}

void WorkStreamCall::CancelReserves(Next* next) {
  for (Waiting& waiting : waiting_) {
    waiting.cancel = true;
    if (waiting.id != ReserveId()) next->cancel.push_back(waiting.id);
  }
}

void WorkStreamCall::LeaseEnded(const EndedLease& lease) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    const LeaseRef ended = {lease.job, lease.token};
    const bool is_news = !broken_ && lease.why != EndedLease::Why::kSettled;
    if (lease.why == EndedLease::Why::kCancelling) {
      // If this overtakes the job, the worker learns of the cancel from its first touch.
      if (is_news) outbox_.cancelled.push_back({lease.job, lease.token, ReasonOf(lease.why), true});
    } else if (is_news && lease.why != EndedLease::Why::kExpired && outbox_.Withdraw(ended)) {
      // TakeEnded judges an expiry, because a very short lease is delivered even so.
      budget_.Refund(ended);
    } else {
      lease.why == EndedLease::Why::kExpired ? budget_.Expired(ended) : budget_.LetGo(ended);
      if (is_news) outbox_.cancelled.push_back({lease.job, lease.token, ReasonOf(lease.why)});
      if (is_news && lease.why != EndedLease::Why::kExpired && !waiting_.empty()) {
        if (early_ends_.size() == kEarlyEndsMax) early_ends_.erase(early_ends_.begin());
        early_ends_.push_back(ended);
      }
    }
    Decide(&next);
  }
  Act(&next);
}

void WorkStreamCall::DecideLook(Next* next) {
  if (look_.set || budget_.held() == 0) return;
  Set(&look_, kLookEvery);
  if (looking_ > 0) return;  // the last ones are not answered
  next->look_at = budget_.Doubtful(kLooksMax, MonotonicTime::Now());
  looking_ = next->look_at.size();
}

void WorkStreamCall::LookAt(const LeaseRef& lease) {
  environment_.engine->Ask(JobQuery{.job = lease.job}, [this, lease](const JobResult& result) {
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      ++acting_;
      --looking_;
      const Job* const job = result.jobs.empty() ? nullptr : &result.jobs.front().job;
      if (!result.status.ok()) {
        // Nobody knows now; it stays doubtful.
      } else if (job != nullptr && job->state == JobState::kReserved && job->token == lease.token) {
        const LogDuration remaining = job->due - result.now;
        budget_.Renew(lease, absl::Microseconds(remaining.micros()), MonotonicTime::Now());
      } else {
        budget_.LetGo(lease);
      }
      Decide(&next);
    }
    Act(&next);
  });
}

}  // namespace holdfast
