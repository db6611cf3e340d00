// Callers that enqueue a job and wait for its result, and workers that send progress and results.
// Some attempts fail, and some send their result after their lease has expired. result_checkers.h
// judges what they saw.
//
// Bounds: one record for each hand-out and each answer.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_RESULT_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_RESULT_LOAD_H_

#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/prng.h"
#include "client/client.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "proto/holdfast/v1/job.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/result_checkers.h"
#include "tests/cluster/workload.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// A key of ResultLoad::Result::checked.
inline constexpr char kResultsChecked[] = "results checked";

class ResultLoad {
 public:
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  // `addresses`: the gRPC ports of all nodes.
  ResultLoad(std::vector<std::string> addresses, uint64_t seed);
  ~ResultLoad() { StopThreads(); }
  ResultLoad(const ResultLoad&) = delete;
  ResultLoad& operator=(const ResultLoad&) = delete;

  // Creates the queues and starts the clients. REQUIRES: the cluster is healthy.
  absl::Status Start();
  // Lets the waits end, reads all records again, and checks the history.
  // REQUIRES: started, and the cluster is healthy.
  Result Finish();

 private:
  void Call(uint64_t seed);
  // Waits at one node after another, until the job has finished.
  void Await(uint64_t id, const std::vector<std::unique_ptr<holdfast::Client>>& nodes,
             Prng* random);
  // Only `give_up_` cancels the call, so a waiter that the node has forgotten shows.
  absl::StatusOr<v1::Job> WaitOnce(const v1::WaitForJobRequest& request, holdfast::Client* node);
  void Work(uint64_t seed);
  AwaitedAttempt Attempt(const v1::Job& job, PatientClient* client, Prng* random);
  absl::Status ReadAllRecords();
  void Saw(uint64_t id, JobSighting sighting, const char* kind);
  void StopThreads();

  const std::vector<std::string> addresses_;
  Prng random_;
  StopSignal stop_callers_;
  StopSignal give_up_;  // also stops the workers
  PatientClient client_;
  absl::Mutex mutex_;
  ResultHistory history_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> checked_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::future<void>> callers_;
  std::vector<std::thread> workers_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_RESULT_LOAD_H_
