// Models the leases of one shard from its committed commands, and compares the model with the jobs
// after each command. README.md has the rules.
//
// REQUIRES: only a SlotWorker takes jobs, and no job is ever buried or cancelled.
// Thread-safety: thread-compatible. Ownership: the jobs outlive it.

#ifndef HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_JUDGE_H_
#define HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class TakeoverJudge {
 public:
  using IsHeld = std::function<bool(const LeaseRef&)>;  // by a living worker

  TakeoverJudge(const QueuedJobs* queued, IsHeld is_held)
      : queued_(*queued), is_held_(std::move(is_held)) {}

  // REQUIRES: the jobs have just applied the command, and it is no replay.
  void Judge(const AppliedCommand& command);

 private:
  // A job's latest lease.
  struct Lease {
    LeaseToken token = {};
    Holder call = {};
    bool is_abandoned = false;
    bool is_over = false;  // settled, or undelivered
    LogTime start = {};
    LogDuration granted = {};
    LogTime end = {};
    std::optional<Job> unnamed = std::nullopt;  // its row at the report, until it has returned
  };

  void JudgeHandOut(const Job& job);
  void JudgeAdoption(const AdoptCommand& adopt, const LeaseRef& ref, bool is_accepted);
  void JudgeAbandonment(const AbandonCommand& abandon, const LeaseRef& ref);
  void JudgeReport(const ReportCommand& report);
  void JudgeSettlements(const LeaseRefs& refs, const Outcome& outcome);
  void JudgeReturns();
  void CompareRows() const;
  // nullptr: the job is done, or has been handed out again.
  Lease* Find(const LeaseRef& ref);
  bool IsValid(const Lease& lease) const { return !lease.is_over && lease.end > now_; }
  Job RowOf(JobId id) const;

  const QueuedJobs& queued_;
  const IsHeld is_held_;
  LogTime now_;
  std::map<JobId, Lease> leases_;
  std::set<Holder> reported_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_JUDGE_H_
