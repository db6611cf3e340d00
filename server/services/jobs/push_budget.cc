#include "server/services/jobs/push_budget.h"

#include <algorithm>

#include "base/check.h"
#include "server/api/validation.h"

namespace holdfast {

PushBudget PushBudget::OfCredits(uint32_t credits) {
  PushBudget budget;
  budget.credits_ = std::min(credits, kCreditsMax);
  return budget;
}

PushBudget PushBudget::OfHeldJobs(uint32_t jobs_max) {
  CHECK_GT(jobs_max, 0u);
  PushBudget budget;
  budget.held_max_ = jobs_max;
  return budget;
}

void PushBudget::AddCredits(uint32_t credits) {
  CHECK(!knows_leases());
  credits_ += std::min(credits, kCreditsMax - std::min(kCreditsMax, credits_ + out_));
}

uint32_t PushBudget::free() const {
  if (stopped_) return 0;
  if (!knows_leases()) return credits_;
  const uint64_t taken = leases_.size() + out_;
  return taken < held_max_ ? held_max_ - static_cast<uint32_t>(taken) : 0;
}

void PushBudget::Reserve(uint32_t jobs) {
  CHECK_LE(jobs, free());
  out_ += jobs;
  if (!knows_leases()) credits_ -= jobs;
}

void PushBudget::Reserved(uint32_t jobs, uint32_t granted) {
  CHECK_LE(jobs, out_);
  CHECK_LE(granted, jobs);
  out_ -= jobs;
  if (!knows_leases()) credits_ += jobs - granted;
}

void PushBudget::Hold(const Job& job, MonotonicTime now) {
  if (!knows_leases()) {
    ++held_count_;
    std::erase(expired_, job.id);
    return;
  }
  const absl::Duration lease = absl::Microseconds(job.current_lease.micros());
  leases_[job.id] = {.token = job.token, .doubtful_from = now + lease + kPatience};
}

void PushBudget::LetGo(const LeaseRef& lease) {
  if (!knows_leases()) {
    --held_count_;
    return;
  }
  const auto it = leases_.find(lease.job);
  if (it != leases_.end() && it->second.token == lease.token) leases_.erase(it);
}

void PushBudget::Expired(const LeaseRef& lease) {
  constexpr size_t kRememberedMax = 256;
  LetGo(lease);
  if (knows_leases()) return;
  if (expired_.size() == kRememberedMax) expired_.erase(expired_.begin());
  expired_.push_back(lease.job);
}

void PushBudget::Settled(JobId job) {
  if (std::erase(expired_, job) == 0) LetGo({job, LeaseToken()});
}

void PushBudget::Refund(const LeaseRef& lease) {
  LetGo(lease);
  if (!knows_leases()) AddCredits(1);
}

void PushBudget::Renew(const LeaseRef& lease, absl::Duration remaining, MonotonicTime now) {
  const auto it = leases_.find(lease.job);
  if (it == leases_.end() || it->second.token != lease.token) return;
  it->second.doubtful_from = now + remaining + kPatience;
}

LeaseRefs PushBudget::Doubtful(size_t max, MonotonicTime now) const {
  LeaseRefs doubtful;
  for (const auto& [job, held] : leases_) {
    if (doubtful.size() == max) break;
    if (held.doubtful_from <= now) doubtful.push_back({job, held.token});
  }
  return doubtful;
}

}  // namespace holdfast
