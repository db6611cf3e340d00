#include "tests/sim/takeovers/takeover_judge.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/lost_jobs.h"

namespace holdfast::sim {
namespace {

constexpr char kOneLeaseRule[] = "a job has one valid lease";
constexpr char kNamedLeaseRule[] = "a worker keeps the leases that it names";
constexpr char kClosedCallRule[] = "a reported call gets no job";

}  // namespace

void TakeoverJudge::Judge(const AppliedCommand& command) {
  now_ = command.now;
  const CommandBody& body = command.decoded.command.body;
  const Outcome& outcome = command.outcome;
  if (const auto* const adopt = std::get_if<AdoptCommand>(&body)) {
    for (size_t i = 0; i < adopt->leases.size(); ++i) {
      JudgeAdoption(*adopt, adopt->leases[i],
                    i < outcome.items.size() && outcome.items[i].code == OutcomeCode::kOk);
    }
  } else if (const auto* const abandon = std::get_if<AbandonCommand>(&body)) {
    for (const LeaseRef& ref : abandon->leases) JudgeAbandonment(*abandon, ref);
  } else if (const auto* const report = std::get_if<ReportCommand>(&body)) {
    JudgeReport(*report);
  } else if (const auto* const done = std::get_if<DeleteCommand>(&body)) {
    JudgeSettlements(done->leases, outcome);
  } else if (const auto* const failed = std::get_if<ReleaseCommand>(&body)) {
    JudgeSettlements(failed->leases, outcome);
  } else if (const auto* const back = std::get_if<ReturnUndeliveredCommand>(&body)) {
    JudgeSettlements(back->leases, outcome);
  }
  JudgeReturns();
  for (const Grant& grant : outcome.grants) JudgeHandOut(grant.job);
  CompareRows();
}

void TakeoverJudge::JudgeHandOut(const Job& job) {
  Lease& lease = leases_[job.id];
  queued_.Expect(!IsValid(lease) && job.token > lease.token, kOneLeaseRule, job.id,
                 "was handed out beside a valid lease, or with an old token");
  queued_.Expect(!reported_.contains(job.holder), kClosedCallRule, job.id, "was handed out");
  lease = {.token = job.token,
           .call = job.holder,
           .start = now_,
           .granted = job.due - now_,
           .end = job.due};
}

void TakeoverJudge::JudgeAdoption(const AdoptCommand& adopt, const LeaseRef& ref,
                                  bool is_accepted) {
  RunStats& stats = queued_.stats();
  Lease* const lease = Find(ref);
  if (lease == nullptr || lease->is_over) {
    ++stats.refused_tokens;
    queued_.Expect(!is_accepted, kOneLeaseRule, ref.job, "was adopted with an old token");
    return;
  }
  if (reported_.contains(adopt.holder)) {
    ++stats.late_commands;
    queued_.Expect(!is_accepted, kClosedCallRule, ref.job, "was adopted");
    return;
  }
  const bool is_valid = IsValid(*lease);
  const bool is_own = lease->call == adopt.holder && !lease->is_abandoned;
  if (is_valid && adopt.only_own && !is_own) {
    ++stats.late_commands;
    queued_.Expect(!is_accepted, kNamedLeaseRule, ref.job, "was extended by a call that had ended");
    return;
  }
  const LogTime end =
      lease->start + (adopt.or_lease ? std::max(adopt.run, lease->granted) : adopt.run);
  queued_.Expect(is_accepted || end <= now_, kNamedLeaseRule, ref.job,
                 is_valid ? "was not adopted" : "was not resumed");
  if (!is_accepted) return;
  const Job row = RowOf(ref.job);
  if (end > now_) {
    queued_.Expect(row.holder == adopt.holder, "an adopted lease belongs to its new call", ref.job,
                   row.holder.is_abandoned() ? "is still abandoned" : "has another holder");
  }
  queued_.Expect(std::max(row.due, now_) == std::max(end, now_) && (is_valid || end > now_),
                 "the run time counts from the hand-out", ref.job,
                 absl::StrCat("runs until ", row.due.micros(), " instead of ", end.micros()));
  stats.resumed_leases += is_valid ? 0 : 1;
  if (is_valid && !is_own) {
    ++(lease->is_abandoned               ? stats.adoptions_after_cancel
       : reported_.contains(lease->call) ? stats.adoptions_after_report
                                         : stats.adoptions_first);
  }
  lease->call = adopt.holder;
  lease->is_abandoned = false;
  lease->end = end;
}

void TakeoverJudge::JudgeAbandonment(const AbandonCommand& abandon, const LeaseRef& ref) {
  Lease* const lease = Find(ref);
  if (lease == nullptr || !IsValid(*lease)) return;
  if (lease->call != abandon.holder || lease->is_abandoned) {
    ++queued_.stats().late_commands;
    return;
  }
  lease->is_abandoned = true;
  lease->end = now_ + abandon.grace;
}

void TakeoverJudge::JudgeReport(const ReportCommand& report) {
  if (!reported_.insert(report.holder).second) return;
  for (auto& [id, lease] : leases_) {
    if (lease.call != report.holder || lease.is_over) continue;
    const auto is_this = [id = id, token = lease.token](const LeaseRef& ref) {
      return ref.job == id && ref.token == token;
    };
    if (std::any_of(report.received.begin(), report.received.end(), is_this)) {
      queued_.stats().reports_after_cancel += lease.is_abandoned ? 1 : 0;
      continue;
    }
    queued_.Expect(!is_held_({id, lease.token}), kNamedLeaseRule, id,
                   "is running, but its worker has not named it");
    const Job row = queued_.ChangeOf(id)->before.value();
    if (row.state != JobState::kReserved) continue;  // it has expired
    if (IsValid(lease) && !NeverArrives(row, LeaseToken())) lease.unnamed = row;
    lease.is_over = true;
  }
}

void TakeoverJudge::JudgeSettlements(const LeaseRefs& refs, const Outcome& outcome) {
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const auto found = leases_.find(refs[i].job);
    if (found == leases_.end()) continue;
    Lease& lease = found->second;
    const bool is_accepted = outcome.items[i].code == OutcomeCode::kOk;
    if (IsValid(lease)) {
      queued_.Expect(is_accepted == (lease.token == refs[i].token),
                     is_accepted ? kOneLeaseRule : kNamedLeaseRule, refs[i].job,
                     is_accepted ? "was settled with an old token" : "could not be settled");
    }
    if (is_accepted) lease.is_over = true;
    // A late Fail is refused, but gives up the right to resume the lease.
    if (!IsValid(lease) && lease.token == refs[i].token) lease.is_over = true;
    if (RowOf(refs[i].job).id == JobId()) leases_.erase(found);
  }
}

void TakeoverJudge::JudgeReturns() {
  for (auto& [id, lease] : leases_) {
    if (!lease.unnamed.has_value()) continue;
    const Job row = RowOf(id);
    const bool is_reserved = row.state == JobState::kReserved;
    if (is_reserved && row.token == lease.token) continue;
    const Job& before = *lease.unnamed;
    // One command may take it back and hand it out again.
    queued_.Expect(row.attempts + (is_reserved ? 0 : 1) == before.attempts &&
                       row.failures == before.failures && row.losses == before.losses,
                   "a job that never arrived leaves no trace", id,
                   "has an attempt, a failure or a loss more");
    ++queued_.stats().unnamed_returns;
    lease.unnamed.reset();
  }
}

void TakeoverJudge::CompareRows() const {
  for (const auto& [id, lease] : leases_) {
    if (!IsValid(lease)) continue;
    const Job row = RowOf(id);
    const bool is_reserved = row.state == JobState::kReserved && row.token == lease.token;
    queued_.Expect(is_reserved && row.due == lease.end, kNamedLeaseRule, id,
                   is_reserved ? absl::StrCat("is leased until ", row.due.micros(), " instead of ",
                                              lease.end.micros())
                               : "has lost its lease");
  }
}

TakeoverJudge::Lease* TakeoverJudge::Find(const LeaseRef& ref) {
  const auto found = leases_.find(ref.job);
  return found != leases_.end() && found->second.token == ref.token ? &found->second : nullptr;
}

Job TakeoverJudge::RowOf(JobId id) const {
  return queued_.ChangeOf(id).value_or(QueuedJobs::Change()).after.value_or(Job());
}

}  // namespace holdfast::sim
