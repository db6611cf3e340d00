// The jobs in each queue, as the committed commands have left them, and what the latest command
// has changed. An outbox entry is in no queue. The judges of this folder read it after each
// command.
//
// Thread-safety: thread-compatible. Ownership: the checker and the stats outlive it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_QUEUED_JOBS_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_QUEUED_JOBS_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/job.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class QueuedJobs {
 public:
  using Rows = std::map<JobId, Job>;
  struct Change {
    std::string queue = {};
    std::optional<Job> before = std::nullopt;  // nullopt: the job is new in the queue
    std::optional<Job> after = std::nullopt;   // nullopt: it has left
    bool has_departed = false;                 // it has left as an outbox entry
  };

  QueuedJobs(RaftChecker* checker, RunStats* stats) : checker_(checker), stats_(stats) {}

  void Apply(const AppliedCommand& command);

  const Rows& RowsOf(std::string_view queue) const;
  // Also for a job that the command has left alone. nullopt if it was and is in no queue.
  std::optional<Change> ChangeOf(JobId job) const;
  const std::map<JobId, Change>& changes() const { return changes_; }
  // Fails the run unless `holds`, and returns `holds`.
  bool Expect(bool holds, const char* rule, JobId job, std::string_view what) const;
  RunStats& stats() const { return *stats_; }

 private:
  RaftChecker* const checker_;
  RunStats* const stats_;
  std::map<std::string, Rows, std::less<>> queues_;
  std::map<JobId, Change> changes_;
  ShardId shard_;  // of the latest command
  LogIndex index_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_QUEUED_JOBS_H_
