// How many more jobs a Work stream may push to its worker, and what the worker holds.
//
// Two ways, as the worker subscribed:
//   credits     the worker gives them, each job uses one; what it holds is only counted
//   held jobs   another job whenever the worker holds fewer than a bound; each lease is known
//
//   free ──Reserve──▶ out with a reserve ──Reserved──▶ held ──LetGo──▶ free (credits: gone)
//                            │
//                            └── what was not granted is free again
//
// The end of a lease may be told twice (by its settlement and by the engine), late, or before the
// lease itself is known. So with a bound each lease counts by its token, and one that seems to have
// outlived its length is named by Doubtful: the caller looks, then says Renew or LetGo. No place is
// lost for longer than that.
//
// Bounds: with held jobs, one entry for each, kCreditsMax at most. Thread-safety:
// thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_PUSH_BUDGET_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_PUSH_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "queue/model/command.h"
#include "queue/model/job.h"

namespace holdfast {

class PushBudget {
 public:
  // How long after its length a lease is doubted: its end should have been told by then.
  static constexpr absl::Duration kPatience = absl::Seconds(5);

  // Nothing may be pushed.
  PushBudget() = default;
  static PushBudget OfCredits(uint32_t credits);
  static PushBudget OfHeldJobs(uint32_t jobs_max);

  bool knows_leases() const { return held_max_ > 0; }
  // Unused ones are at most kCreditsMax in all; more are cut to that. REQUIRES: !knows_leases().
  void AddCredits(uint32_t credits);
  // For good: nothing is free from now on.
  void Stop() { stopped_ = true; }

  // How many jobs may be reserved now.
  uint32_t free() const;
  // REQUIRES: jobs <= free().
  void Reserve(uint32_t jobs);
  // A reserve of so many jobs was answered with so many grants; Hold follows for each.
  void Reserved(uint32_t jobs, uint32_t granted);

  void Hold(const Job& job, MonotonicTime now);
  // The worker does not hold it (any more).
  void LetGo(const LeaseRef& lease);
  // As LetGo, for a lease that has expired. Its worker may still finish the job.
  void Expired(const LeaseRef& lease);
  // As LetGo, for a successful settlement whose token is not known. A job counts once, even if its
  // lease had expired.
  void Settled(JobId job);
  // As LetGo, for a job that was never sent, so its credit is free again.
  void Refund(const LeaseRef& lease);
  // It still holds it, for so much longer.
  void Renew(const LeaseRef& lease, absl::Duration remaining, MonotonicTime now);
  // At most `max` leases whose ends may have been missed. Empty with credits.
  LeaseRefs Doubtful(size_t max, MonotonicTime now) const;

  // With credits not exact: a job that was reserved elsewhere may be settled here.
  int64_t held() const {
    return knows_leases() ? static_cast<int64_t>(leases_.size()) : held_count_;
  }

 private:
  struct Held {
    LeaseToken token;
    MonotonicTime doubtful_from;
  };

  bool stopped_ = false;
  uint32_t out_ = 0;  // with reserves
  // With credits.
  uint32_t credits_ = 0;  // free
  int64_t held_count_ = 0;
  std::vector<JobId> expired_;  // the latest ones, oldest first
  // With held jobs.
  uint32_t held_max_ = 0;  // 0: credits
  absl::flat_hash_map<JobId, Held> leases_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_PUSH_BUDGET_H_
