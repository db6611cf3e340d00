// Works out why a job waits, from the committed commands and the manual's rules. It shares no code
// with server/services/why, except for the names of the causes.
//
// It keeps all jobs, and the holds of groups. A queue's options, pause, hold and token bucket come
// from the replayed machine. It has no bucket for a group, and no push queues.
//
// Thread-safety: thread-compatible. Ownership: the machines outlive it.

#ifndef HOLDFAST_TESTS_SIM_WHY_WAIT_MODEL_H_
#define HOLDFAST_TESTS_SIM_WHY_WAIT_MODEL_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"
#include "tests/sim/log_replay.h"

namespace holdfast::sim {

class WaitModel {
 public:
  using Kinds = std::set<WaitKind>;
  struct Entry {
    Job row = {};
    std::string queue = {};  // or lane
    const Machine* machine = nullptr;
  };
  // An answer must have one kind from each of `required`, and nothing outside `allowed`.
  struct Verdict {
    std::vector<Kinds> required = {};
    Kinds allowed = {};

    void Require(const Kinds& one_of);
  };
  // The span of log time in which the facts were read.
  struct Span {
    LogTime begin;
    LogTime end;
  };

  // `machine` has just applied the command.
  void Apply(const AppliedCommand& command, const Machine& machine);

  // Those in queues and in transit.
  const std::map<JobId, Entry>& jobs() const { return jobs_; }
  // Differs once anything changes that the causes of the job depend on, except for time.
  uint64_t VersionOf(const Entry& job) const;
  Verdict Explain(const Entry& job, const WorkerFacts& workers, const Span& span) const;

 private:
  void NoteHolds(const AppliedCommand& command);
  void ExplainStops(const QueueRecord& queue, const Span& span, Verdict* verdict) const;
  void ExplainGroup(const Entry& job, const QueueRecord& queue, const Span& span,
                    Verdict* verdict) const;
  void ExplainWorkers(const Entry& job, const WorkerFacts& workers, Verdict* verdict) const;
  Verdict ExplainReady(const Entry& job, const WorkerFacts& workers, const Span& span) const;
  Verdict ExplainOutboxEntry(const Entry& entry) const;
  std::vector<const Job*> JobsIn(const std::string& queue) const;

  std::map<JobId, Entry> jobs_;
  std::map<std::string, std::map<GroupId, LogTime>> holds_;  // by queue; when each ends
  std::map<std::string, uint64_t> versions_;                 // by queue or lane
  uint64_t shared_version_ = 0;
  uint64_t receipts_ = 0;
  std::map<ShardId, const Machine*> machines_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WHY_WAIT_MODEL_H_
