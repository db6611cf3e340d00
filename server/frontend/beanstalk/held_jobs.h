// The jobs that one connection has reserved, with their leases.
//
// Invariant: each lease that has not run out has its deadline in the set.
// Thread-safety: thread-compatible; owned by one Session.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_HELD_JOBS_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_HELD_JOBS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "server/engine/engine.h"

namespace holdfast::beanstalk {

class HeldJobs {
 public:
  struct Lease {
    LeaseToken token;
    int64_t length_micros = 0;
    int64_t due_micros = 0;  // by the connection's monotonic clock, so about
  };

  void Add(JobId job, const Lease& lease);
  // nullopt: the connection does not hold the job.
  std::optional<Lease> Find(JobId job) const;
  // The same, and takes the job out.
  std::optional<Lease> Take(JobId job);
  // The engine has ended this lease. Another lease of the same job stays.
  void Drop(JobId job, LeaseToken token);

  size_t size() const { return leases_.size(); }
  bool empty() const { return leases_.empty(); }
  // When the next lease runs out; INT64_MAX: no lease is left. Forgets deadlines that have passed,
  // though the engine may not have reported their end yet.
  int64_t NextDueMicros(int64_t now);

 private:
  absl::flat_hash_map<JobId, Lease> leases_;
  absl::btree_set<std::pair<int64_t, JobId>> deadlines_;
};

}  // namespace holdfast::beanstalk

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_HELD_JOBS_H_
