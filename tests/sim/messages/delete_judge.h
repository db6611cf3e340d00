// Judges leases and deletes in all queues: promises 2 and 3, and the one exception to promise 2.
//
//   - A job has one valid lease at a time, and its tokens rise.
//   - A valid lease deletes its job. With LeaseRule::kLatest, the last delivered token may too.
//   - Only with LeaseRule::kIssued does an earlier token delete, and then it must.
//   - A token that the job never had deletes nothing, and neither does one from outside the scope.
//   - A job without a ttl ends only by a delete that names it, and never returns.
//
// REQUIRES: kIssued is used only for jobs without a ttl.
// Thread-safety: thread-compatible. Ownership: `jobs` outlives it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_DELETE_JUDGE_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_DELETE_JUDGE_H_

#include <map>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class DeleteJudge {
 public:
  explicit DeleteJudge(const QueuedJobs* jobs) : jobs_(jobs) {}

  void Judge(const AppliedCommand& command);

 private:
  struct Tokens {
    LeaseToken highest = {};
    std::vector<LeaseToken> delivered = {};
  };

  void JudgeGrant(const Job& job, LogTime now);
  void JudgeDelete(const AppliedCommand& command, LeaseRule rule, const LeaseRef& lease,
                   OutcomeCode code);

  const QueuedJobs* const jobs_;
  std::map<JobId, Tokens> tokens_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_DELETE_JUDGE_H_
