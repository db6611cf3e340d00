// Judges what clients are told about their jobs. A job's body is its key.
//
//   each job exists once         a key has one id, and comes from a command that was accepted
//   one valid lease              a job is not leased again while an earlier lease holds
//   each job is done once        one delete succeeds
//   a delete is final            nothing that begins after it finds the job
//   no acknowledged job is lost  all that begins after the acknowledgement finds the job, until
//                                somebody tries to delete it
//
// Thread-safety: thread-compatible. Ownership: the cluster outlives it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_JOB_JUDGE_H_
#define HOLDFAST_TESTS_SIM_SCALE_JOB_JUDGE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "tests/sim/scale/cluster.h"

namespace holdfast::sim::scale {

// A lease as its worker has it.
struct HeldLease {
  size_t key = 0;
  Job job = {};
  NodeId node = {};      // of its holder
  int64_t asked_at = 0;  // when the reserve began
};

class JobJudge {
 public:
  struct Story {
    std::string queue = {};
    JobId id = {};
    int64_t acknowledged_at = INT64_MAX;
    int64_t done_at = INT64_MAX;
    bool is_refused = false;
    bool may_be_done = false;       // a delete has begun
    bool may_be_cancelled = false;  // one that needs no lease
    std::vector<HeldLease> leases = {};

    bool is_over() const { return is_refused || done_at != INT64_MAX; }
  };

  explicit JobJudge(Cluster* cluster) : cluster_(cluster) {}

  // Returns the key of a new job.
  size_t Add(const std::string& queue);
  const Story& story(size_t key) const { return stories_.at(key); }
  size_t size() const { return stories_.size(); }

  // `id`: 0 if the answer has none.
  void OnAcknowledged(size_t key, JobId id);
  void OnRefused(size_t key);
  void OnLeased(const HeldLease& lease);
  void OnDeleteBegins(size_t key) { stories_[key].may_be_done = true; }
  void OnCancelBegins(size_t key) {
    stories_[key].may_be_done = stories_[key].may_be_cancelled = true;
  }
  // `now`: the log time of the answer.
  void OnSettled(const HeldLease& lease, OutcomeCode code, LogTime now);
  void OnDone(size_t key);
  // The answer to a linearizable call that began at `began`.
  enum class Presence : uint8_t { kPresent, kGone };
  void OnLookedUp(size_t key, int64_t began, Presence presence);

 private:
  void Identify(size_t key, JobId id);
  // Whether the lease's node was declared lost since.
  bool IsForfeit(const HeldLease& lease) const;
  void Fail(const char* rule, size_t key, const std::string& what);

  Cluster* const cluster_;
  std::vector<Story> stories_;  // by key
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_JOB_JUDGE_H_
