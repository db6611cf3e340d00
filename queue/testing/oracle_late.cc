// The oracle's late leases.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "queue/testing/oracle.h"

namespace holdfast {

Job* Oracle::LeasedUnder(LeaseRule rule, const LeaseRef& lease, OutcomeCode* why) {
  Job* job = Leased(lease, why);
  if (rule == LeaseRule::kValid || *why != OutcomeCode::kLeaseInvalid) return job;
  if (rule == LeaseRule::kIssued) return IssuedTo(lease, why);
  job = Refreshed(lease.job);
  if (job == nullptr) {
    *why = OutcomeCode::kJobNotFound;
    return nullptr;
  }
  if (job->state == JobState::kReserved || job->state == JobState::kBuried) return nullptr;
  if (job->attempts == 0 || job->undelivered > 6) return nullptr;
  if (lease.token.value() + job->undelivered != job->token.value()) return nullptr;
  job->holder = Holder();
  *why = OutcomeCode::kOk;
  return job;
}

LeaseToken Oracle::LapsedTokenOf(const Job& job) const {
  const auto lapsed = lapsed_.find(job.id);
  if (lapsed == lapsed_.end() || job.state == JobState::kReserved) return {};
  // The job counts only so many undelivered hand-outs.
  return job.token.value() - lapsed->second.value() < 7 ? lapsed->second : LeaseToken();
}

Job* Oracle::LeasedOrLapsed(const LeaseRef& lease, OutcomeCode* why) {
  Job* job = Leased(lease, why);
  if (*why != OutcomeCode::kLeaseInvalid || level_ < FeatureLevel(10)) return job;
  job = Refreshed(lease.job);
  if (job == nullptr) *why = OutcomeCode::kJobNotFound;
  if (job == nullptr || lease.token == LeaseToken() || LapsedTokenOf(*job) != lease.token) {
    return nullptr;
  }
  Use(job->token == lease.token ? "lapsed lease counts" : "lapsed lease outlasts a hand-out");
  job->holder = Holder();
  *why = OutcomeCode::kOk;
  return job;
}

void Oracle::Disown(const LeaseRef& lease) {
  OutcomeCode why = OutcomeCode::kOk;
  Leased(lease, &why);
  if (why != OutcomeCode::kLeaseInvalid || level_ < FeatureLevel(10)) return;
  Refreshed(lease.job);
  const auto lapsed = lapsed_.find(lease.job);
  if (lapsed == lapsed_.end() || lapsed->second != lease.token) return;
  Use("worker disowns its lapsed lease");
  lapsed_.erase(lapsed);
}

bool Oracle::AwaitsReserve(const Job& job) {
  const uint32_t most = RetryOf(job).max_attempts;
  return job.defers_letter && most != 0 && job.failures + job.losses >= most &&
         !QueueOf(job)->options.dead_letter_queue.empty();
}

OutcomeCode Oracle::Resume(Job* job, LogDuration lease) {
  const QueueOptions& options = QueueOf(*job)->options;
  if (job->undelivered > 0) return OutcomeCode::kLeaseInvalid;
  if (HasGroup(*job) && options.group_runs) return OutcomeCode::kLeaseInvalid;
  uint64_t in_queue = 0;
  uint64_t in_group = 0;
  for (const Job& other : Range(job->queue, JobState::kReserved)) {
    ++in_queue;
    if (HasGroup(other) && other.group == job->group) ++in_group;
  }
  const uint64_t group_limit = HasGroup(*job) ? GroupsOf(job->queue)->LimitOf(job->group) : 0;
  if ((options.max_reserved != 0 && in_queue >= options.max_reserved) ||
      (group_limit != 0 && in_group >= group_limit)) {
    return OutcomeCode::kReservedCap;
  }
  if (job->failures > 0 && job->failures + job->losses >= job->attempts) --job->failures;
  job->state = JobState::kReserved;
  job->current_lease = lease > LogDuration() ? lease : job->lease;
  job->due = now_ + job->current_lease;
  job->charged = LogTime();
  awaited_.erase(job->id);
  lapsed_.erase(job->id);
  attempt_starts_[job->id] = job->started == LogTime() ? now_ : job->started;
  return OutcomeCode::kOk;
}

void Oracle::GiveBack(Job* job) {
  const int before = job->undelivered;
  auto lapsed = lapsed_.extract(job->id);
  Refund(job);
  MakeReadyOrDelayed(job, LogDuration(), /*may_go_back=*/false);
  lapsed_.insert(std::move(lapsed));
  if (level_ < FeatureLevel(6) || (job->attempts == 0 && !lapsed_.contains(job->id))) return;
  job->undelivered = static_cast<uint8_t>(std::min(before + 1, 7));
}

}  // namespace holdfast
