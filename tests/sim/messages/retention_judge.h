// Judges when the jobs of one queue expire, while its retention changes.
//
//   - A job expires at its enqueue plus its own ttl, or else plus the queue's ttl at that time.
//   - ConfigureQueueCommand::retimes_ttl gives the queue's new ttl to each job without its own.
//   - No job expires before its time, and none is handed out from then on.
//   - Once the queue has finished a change, each stored job has that time.
//
// Thread-safety: thread-compatible. Ownership: `jobs` outlives it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_JUDGE_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_JUDGE_H_

#include <map>
#include <string>
#include <utility>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class RetentionJudge {
 public:
  RetentionJudge(std::string queue, const QueuedJobs* jobs)
      : queue_(std::move(queue)), jobs_(jobs) {}

  // `machine` has just applied the command.
  void Judge(const AppliedCommand& command, const Machine& machine);
  // Names a job that follows the queue's retention and is still there. Empty if there is none.
  std::string Missing() const;

 private:
  struct Life {
    LogTime enqueued = {};
    LogTime end = {};
    LogTime first_end = {};
    bool has_own_ttl = false;
  };

  void OnEnqueue(const EnqueueCommand& enqueue, const AppliedCommand& command);
  void OnRetention();
  void JudgeEnd(const Life& life, JobId job, const AppliedCommand& command) const;

  const std::string queue_;
  const QueuedJobs* const jobs_;
  LogDuration ttl_;
  std::map<JobId, Life> lives_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_RETENTION_JUDGE_H_
