// The oracle's abandoned and reported leases, and the notices that a holder gets through the log.

#include <algorithm>
#include <set>
#include <utility>

#include "queue/testing/oracle.h"

namespace holdfast {

Outcome Oracle::Do(const AbandonCommand& command) {
  if (command.grace < LogDuration()) return Just(OutcomeCode::kInvalidArgument);
  Outcome outcome;
  std::set<Holder> takers;
  for (const LeaseRef& lease : command.leases) {
    OutcomeCode why;
    Job* const job = Leased(lease, &why);
    if (job == nullptr || job->holder.none()) {
      outcome.items.push_back(
          Refused(lease.job, job == nullptr ? why : OutcomeCode::kLeaseInvalid));
      continue;
    }
    outcome.items.push_back({.job = lease.job, .due = {}});
    if (job->holder.is_abandoned()) continue;
    const Holder taker = job->holder.Abandoned();
    if (HeldBy(taker).empty()) left_holders_.erase(taker);
    job->holder = taker;
    job->started = attempt_starts_.at(job->id);
    job->due = std::min(job->due, now_ + command.grace);
    takers.insert(taker);
  }
  for (const Holder& taker : takers) Do(CloseHolderCommand{taker, HolderEnd::kLeft});
  return Summed(std::move(outcome));
}

Outcome Oracle::Do(const NotifyHolderCommand& command) {
  using Why = Machine::EndedLease::Why;
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    outcome.items.push_back({.job = lease.job, .due = {}});
    OutcomeCode why;
    if (command.holder.none()) {
      if (const Job* const job = Leased(lease, &why)) EndLease(*job, Why::kLast);
      continue;
    }
    const Job* const job = Find(lease.job);
    if (job == nullptr || job->state != JobState::kReserved || job->token != lease.token ||
        job->due <= now_) {
      ended_.push_back({lease.job, lease.token, command.holder, Why::kSettledLate});
    }
  }
  return outcome;
}

Outcome Oracle::Do(const ReportCommand& command) {
  if (command.holder.none() || !command.holder.is_reportable()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  if (HolderGone(command.holder)) return {};
  const Holder kept = command.holder.Kept();
  if (HeldBy(kept).empty()) left_holders_.erase(kept);
  for (const LeaseRef& lease : command.received) {
    Job* const job = Find(lease.job);
    if (job != nullptr && job->state == JobState::kReserved && job->token == lease.token &&
        job->holder == command.holder) {
      Use("reported lease is kept");
      job->holder = kept;
    }
  }
  Do(CloseHolderCommand{kept, HolderEnd::kLeft});
  return Do(CloseHolderCommand{command.holder, HolderEnd::kOrderly});
}

}  // namespace holdfast
