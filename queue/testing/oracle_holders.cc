// The oracle's abandoned, reported and adopted leases, and the notices that a holder gets through
// the log.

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
    const bool names_holder = !command.holder.none();
    if (job == nullptr || job->holder.none() ||
        (names_holder && job->holder.Original() != command.holder)) {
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
    if (names_holder || now_ + command.grace < job->due) job->due = now_ + command.grace;
    job->has_arrived = job->has_arrived || command.has_arrived;
    takers.insert(taker);
  }
  for (const Holder& taker : takers) Do(CloseHolderCommand{taker, HolderEnd::kLeft});
  return Summed(std::move(outcome));
}

OutcomeCode Oracle::AdoptLease(const AdoptCommand& command, Job* job) {
  const bool is_valid = job->state == JobState::kReserved;
  const LogTime start = is_valid ? attempt_starts_.at(job->id) : job->started;
  LogTime end = start + command.run;
  if (command.or_lease) end = std::max(end, start + (is_valid ? job->current_lease : job->lease));
  if (is_valid) {
    const bool is_own = job->holder == command.holder;
    if (!job->holder.has_slots() || (command.only_own && !is_own)) {
      return OutcomeCode::kLeaseInvalid;
    }
    end = std::max(end, now_);
    if (is_own && job->due == end) return OutcomeCode::kOk;
    Use(job->holder.is_abandoned() ? "abandoned lease is adopted" : "lease is adopted");
    if (job->holder.Original() != command.holder) {
      ended_.push_back(
          {job->id, job->token, job->holder.Original(), Machine::EndedLease::Why::kHolderClosed});
    }
  } else {
    if (job->state == JobState::kBuried || start == LogTime() || end <= now_) {
      return OutcomeCode::kLeaseInvalid;
    }
    const uint32_t failures = job->failures;
    if (const OutcomeCode code = Resume(job, LogDuration()); code != OutcomeCode::kOk) return code;
    Use("adoption resumes a lease");
    job->failures = failures;
    const bool was_timeout = job->timeouts > 0 && failures > 0;
    uint32_t& counted = was_timeout || job->losses == 0 ? job->failures : job->losses;
    if (counted > 0) --counted;
    const uint32_t most = RetryOf(*job).max_attempts;
    job->last_try = most != 0 && job->failures + job->losses + 1 >= most;
  }
  job->holder = Holder();
  if (HeldBy(command.holder).empty()) left_holders_.erase(command.holder);
  job->holder = command.holder;
  job->started = start;
  job->due = end;
  return OutcomeCode::kOk;
}

Outcome Oracle::Do(const AdoptCommand& command) {
  const Holder& holder = command.holder;
  if (holder.none() || !holder.has_slots() || holder.is_abandoned() || holder == holder.Kept() ||
      command.run <= LogDuration()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    OutcomeCode why = OutcomeCode::kLeaseInvalid;
    Job* const job = HolderGone(holder) ? nullptr : LeasedOrLapsed(lease, &why);
    if (job != nullptr) why = AdoptLease(command, job);
    if (why == OutcomeCode::kOk) {
      outcome.items.emplace_back(Done(*job)).is_cancelled = job->is_cancelled;
    } else {
      outcome.items.push_back(Refused(lease.job, why));
    }
  }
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

bool Oracle::IsReported(const Holder& holder) const {
  return HolderGone(holder) &&
         (holder.is_reportable() || (level_ >= FeatureLevel(10) && holder.can_be_taken_over()));
}

Outcome Oracle::Do(const ReportCommand& command) {
  const bool is_takeover = level_ >= FeatureLevel(10) && command.holder.can_be_taken_over() &&
                           !command.holder.is_abandoned();
  if (command.holder.none() || (!command.holder.is_reportable() && !is_takeover)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  if (HolderGone(command.holder)) return {};
  const auto keep_received = [&](const Holder& holder) {
    const Holder kept = holder.Kept();
    if (HeldBy(kept).empty()) left_holders_.erase(kept);
    for (const LeaseRef& lease : command.received) {
      Job* const job = Find(lease.job);
      if (job != nullptr && job->state == JobState::kReserved && job->token == lease.token &&
          job->holder == holder) {
        Use(is_takeover ? "takeover keeps a job" : "reported lease is kept");
        job->holder = kept;
        job->has_arrived = is_takeover;
      }
    }
    Do(CloseHolderCommand{kept, HolderEnd::kLeft});
  };
  keep_received(command.holder);
  if (is_takeover) {
    const Holder abandoned = command.holder.Abandoned();
    keep_received(abandoned);
    if (!HeldBy(abandoned).empty()) Do(CloseHolderCommand{abandoned, HolderEnd::kOrderly});
  }
  return Do(CloseHolderCommand{command.holder, HolderEnd::kOrderly});
}

}  // namespace holdfast
