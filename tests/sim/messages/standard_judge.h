// Judges the hand-outs of a standard queue, which has back_after_attempts and group_balance.
//
//   - Within a group, jobs go in the order of their places. A job's place is that of its enqueue.
//   - A job that returns with enough attempts goes behind all jobs, and stays ahead of later ones.
//     An undelivered hand-out puts it at the place of its enqueue.
//   - A group with group_balance reserved jobs or more is busy, and passes no group with fewer.
//   - A busy group with most of the reserved jobs does not pass the jobs without a group.
//   - A reserve with room leaves no ready job.
//
// REQUIRES: all jobs have one priority, and no release is late.
// Thread-safety: thread-compatible. Ownership: `jobs` outlives it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_JUDGE_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class StandardJudge {
 public:
  StandardJudge(std::string queue, const QueueOptions& options, const QueuedJobs* jobs)
      : queue_(std::move(queue)),
        back_after_attempts_(options.back_after_attempts),
        busy_from_(options.group_balance),
        jobs_(jobs) {}

  void Judge(const AppliedCommand& command);

 private:
  // Both count commands. Jobs that go to the back in one command may do so in any order.
  struct Place {
    uint64_t enqueued = 0;
    uint64_t sent_back = 0;  // 0: it is not at the back
  };

  void FollowPlace(const AppliedCommand& command, JobId id, const QueuedJobs::Change& change);
  bool IsAhead(JobId job, JobId other) const;
  // `rows`: the queue just before this hand-out.
  void JudgeOrder(const Job& job, const QueuedJobs::Rows& rows) const;
  void JudgeBalance(const Job& job, const QueuedJobs::Rows& rows) const;

  const std::string queue_;
  const uint64_t back_after_attempts_;
  const uint64_t busy_from_;
  const QueuedJobs* const jobs_;
  std::map<JobId, Place> places_;
  uint64_t commands_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_STANDARD_JUDGE_H_
