// A light load of random workflows (workflow_plan.h) over queues in several shards. Some roots are
// cancelled. workflow_checkers.h has the rules.
//
// Bounds: one record for each root and each child.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_LOAD_H_

#include <cstdint>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "proto/holdfast/v1/job.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/workflow_worker.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

// A key of WorkflowLoad::Result::checked.
inline constexpr char kWorkflowsChecked[] = "workflow roots";

class WorkflowLoad {
 public:
  struct Options {
    std::vector<std::string> addresses = {};  // the gRPC ports of all nodes
    std::string binary = {};                  // `holdfast`
    std::string directory = {};               // for the last backup
    uint32_t shards = 1;
    uint64_t seed = 1;
  };
  using Result = FlowLog::Result;

  explicit WorkflowLoad(Options options);
  ~WorkflowLoad() { StopThreads(); }
  WorkflowLoad(const WorkflowLoad&) = delete;
  WorkflowLoad& operator=(const WorkflowLoad&) = delete;

  // Creates the queues and starts the clients. REQUIRES: the cluster is healthy.
  absl::Status Start();
  // Starts no more workflows, and does not wait. The workers continue.
  void StopProducing() { stop_producer_.Set(); }
  // Lets the workflows end, checks the roots, and looks for leftovers.
  // `addresses`: of the nodes that are left. REQUIRES: started, and the cluster is healthy.
  Result Finish(const std::vector<std::string>& addresses);

 private:
  std::vector<std::string> AllQueues() const;
  void Produce(uint64_t seed);
  // Cancels the doomed roots that still wait. OK: no job is left, apart from buried ones.
  absl::Status RequireAllEnded();
  // NOT_FOUND: an acknowledged root is missing from `roots`.
  absl::Status ListRoots(std::vector<v1::Job>* roots);
  // Also deletes the buried roots.
  absl::Status JudgeRoots();
  // Compares the cleanups with `aborted_`, and then deletes them.
  absl::Status JudgeCleanups();
  absl::Status RequireNothingLeft(const std::vector<std::string>& addresses);
  void StopThreads();

  const Options options_;
  const FlowQueues queues_;
  Prng random_;
  StopSignal stop_producer_;
  StopSignal stop_workers_;
  const StopSignal never_;
  PatientClient client_;
  FlowLog log_;
  std::set<uint64_t> acknowledged_;     // ids of roots; the producer's until it is joined
  std::multiset<std::string> aborted_;  // ids of the roots that need a cleanup
  std::thread producer_;
  std::vector<std::thread> workers_;
};

// Runs one workflow that calls from one queue of `queues.work` to another. OK: it gave the right
// result in time, or the cluster has no workflows. REQUIRES: `queues.work` has several queues.
absl::Status RunOneWorkflow(const std::vector<std::string>& addresses, const FlowQueues& queues,
                            absl::Duration within);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_LOAD_H_
