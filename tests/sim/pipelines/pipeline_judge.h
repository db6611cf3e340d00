// Judges limits: that they are exact, that waiting at them writes no bodies, and that they stop no
// work except in the waits that only an operator can end. TravelJudge knows where the jobs are.
//
// A wait is *lasting* if the limit directly in front of the job is really reached:
//
//   a buried job       always, unless it waits to become a dead letter and the outbox has room
//   an outbox entry           its target is full for the lane's first job, or only the target's
//   disk is a Complete         it needs more room on a full disk or at a quota than its job frees,
//   or the
//                      outbox has no room for another queue, to which outbox entries are waiting
//   a ready job        its group or max_reserved is taken, or every worker skips its queue
//
// If all jobs are in such waits, each depends on a fan-out at a disk or quota, on buried jobs, on a
// cycle of at least two full queues, or on a shard that is fuller than its source.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/pipelines/pipeline_limits.h"
#include "tests/sim/pipelines/pipeline_workers.h"
#include "tests/sim/travel/travel_judge.h"

namespace holdfast::sim {

class PipelineJudge {
 public:
  struct Parts {
    uint32_t shards;
    TravelJudge* travel;
    const PipelineLimits* limits;
    const PipelineWorkers* workers;
    PatientClient* client;
  };

  explicit PipelineJudge(const Parts& parts) : parts_(parts) {}

  // Also shows the command to the TravelJudge.
  void Judge(const AppliedCommand& command);
  // Elections repeat transfers, so resent bodies count only from here on.
  void Heal() { is_healed_ = true; }

  // Rises with each command that changes a job, except for a renewed lease.
  uint64_t changes() const { return changes_; }
  // Names work that is in no lasting wait. Empty if there is none.
  std::string FindMovableWork() const;

 private:
  using Place = TravelJudge::Place;
  // Oversized jobs add to `jobs` only.
  struct Load {
    uint64_t jobs = 0;
    uint64_t payload_bytes = 0;
    uint64_t counted_bytes = 0;
  };

  void JudgeComplete(const AppliedCommand& command, const CompleteCommand& complete) const;
  void JudgeDisk(const AppliedCommand& command) const;
  void JudgeCaps(const Place& added) const;
  void JudgeHandOut(const Place& granted) const;
  void CountRejections(const AppliedCommand& command);

  Load LoadOf(const std::string& queue) const;
  // Whether the job's group keeps it from running.
  bool WaitsForGroup(const Place& job) const;
  bool IsLastingWait(const Place& place) const;
  bool IsLaneBlocked(const Place& entry) const;
  bool IsCompleteBlocked(const PipelineWorkers::Task& task) const;
  bool IsOutboxBlocked(const std::string& queue, std::string_view target) const;
  bool IsDiskFull(std::string_view queue) const;

  const Parts parts_;
  uint64_t changes_ = 0;
  bool is_healed_ = false;
  std::map<JobId, uint64_t> arrival_bytes_;  // by outbox entry, once it has been sent
  std::map<JobId, int> rejections_;          // by outbox entry or held job, since the last change
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_JUDGE_H_
