// Runs the jobs of workflow_plan.h by replay, as the libraries do, and checks each hand-out. A few
// attempts fail or lose their lease.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_WORKER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_WORKER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/prng.h"
#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/workflow_plan.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// A key of FlowLog::Result::checked.
inline constexpr char kFlowWaitsChecked[] = "workflow waits";

// It has no workers. The body of each job is the id of its root.
inline constexpr char kFlowCleanupQueue[] = "flow.cleanups";

struct FlowQueues {
  std::vector<std::string> work;
  std::string approvals;
  std::string ignored;  // approvals that nobody answers

  const std::string& Of(const FlowTask& task) const { return work[task.seed % work.size()]; }
};

// Thread-safety: thread-safe.
class FlowLog {
 public:
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  void Count(const std::string& kind);
  void Report(const std::vector<Violation>& found);
  // Reports a second child of one step.
  void SawChild(const v1::Job& child);
  Result Copy() const;

 private:
  mutable absl::Mutex mutex_;
  Result result_ ABSL_GUARDED_BY(mutex_);
  std::map<std::pair<uint64_t, std::string>, uint64_t> children_ ABSL_GUARDED_BY(mutex_);
};

// The job's first `step_count` rows. Later ones may belong to a later lease.
absl::StatusOr<std::vector<v1::Step>> ReadFlowSteps(const v1::Job& job, PatientClient* client);
// Appends the queue's jobs in that state, in JOB_VIEW_FULL.
absl::Status ListFlowJobs(const std::string& queue, v1::JobState state, PatientClient* client,
                          std::vector<v1::Job>* jobs);

// Thread-safety: thread-compatible. Ownership: the client and the log outlive it.
class FlowWorker {
 public:
  // An old worker runs the same code, but does not declare that it knows waits.
  enum class Library : uint8_t { kOld, kNew };

  FlowWorker(FlowQueues queues, uint64_t seed, PatientClient* client, FlowLog* log)
      : queues_(std::move(queues)), random_(seed), client_(*client), log_(*log) {}

  // Waits briefly for a few jobs, and runs them. After a failed call, the job's lease expires.
  void RunSomeJobs(Library library);
  // Answers the approvals that have arrived.
  void Approve();

 private:
  struct Replay {
    FlowTask task;
    std::map<std::string, v1::Step> last_rows = {};
    std::map<std::string, std::vector<std::string>> mails = {};  // by name, without repeats
    uint64_t log_micros = 0;
    uint32_t seen_steps = 0;
    std::vector<std::string> transcript = {};
    v1::CompleteRequest ending = {};
  };

  absl::Status SendMails(const v1::Job& approval);
  absl::Status Run(const v1::Job& job);
  absl::Status Store(const v1::Step& row, Replay* replay);
  // These return false if the step ends the run, as `replay->ending` then says.
  absl::StatusOr<bool> Prepare(const FlowPlan& plan, Replay* replay);
  absl::StatusOr<bool> RunStep(const FlowStep& step, Replay* replay);
  bool AwaitChildren(const FlowStep& step, Replay* replay) const;
  // Turns the suspension for all children into a wait for the first event.
  void AwaitEvent(const FlowStep& step, Replay* replay) const;

  const FlowQueues queues_;
  Prng random_;
  PatientClient& client_;
  FlowLog& log_;
  std::set<uint64_t> mailed_;  // approvals
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_WORKER_H_
