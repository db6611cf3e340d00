// Models pending jobs and dedup keys from the committed commands, and compares the model with the
// queues after each command.
//
// REQUIRES: the jobs have one priority and no ttl, and are never buried or purged. Each key has the
// scope kDone, or a window that outlasts the run. Each enqueue has another token.
// Thread-safety: thread-compatible. Ownership: the jobs outlive it.

#ifndef HOLDFAST_TESTS_SIM_PENDING_PENDING_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PENDING_PENDING_JUDGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_spec.h"
#include "queue/model/outcome.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class PendingJudge {
 public:
  explicit PendingJudge(const QueuedJobs* queued) : queued_(*queued) {}

  // REQUIRES: the jobs have just applied the command, and it is no replay.
  void Judge(const AppliedCommand& command);

 private:
  enum class By : uint8_t { kEnqueue, kRelease, kTimeout };
  struct ModelJob {
    std::string key = {};  // with its queue; empty: none
    DedupScope scope = DedupScope::kDone;
    OnRepeat on_repeat = OnRepeat::kKeep;
    std::string group = {};  // likewise
    LogTime delay_end = {};
    PendingTerms terms = {};
    LogTime deadline = {};       // 0: it is not pending
    std::set<JobId> ahead = {};  // of its group, until their next hand-out
  };

  void JudgeEnqueue(const EnqueueCommand& enqueue, const Outcome& outcome);
  void JudgeSettlement(const SettlePendingCommand& settle, const Outcome& outcome);
  void JudgeTimeouts();
  void JudgeHandOut(JobId id);
  void CompareRows() const;
  // Applies the job's key, and returns the right result.
  ItemOutcome Admit(JobId id, const ModelJob& job, By by);
  ItemOutcome Release(JobId id, By by);
  void ExpectResult(const ItemOutcome& actual, const ItemOutcome& right) const;
  bool WasLeased(JobId id) const;
  bool IsReady(JobId id) const;

  const QueuedJobs& queued_;
  LogTime now_;
  std::map<JobId, ModelJob> jobs_;
  std::map<std::string, JobId> last_of_key_;
  std::set<LeaseToken> tokens_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PENDING_PENDING_JUDGE_H_
