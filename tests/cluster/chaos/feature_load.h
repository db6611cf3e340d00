// A light load of ordered streams, tokens, schedules, rates and unique keys, on queues of its own.
//
// Unlike the clients of clients.h, these never misbehave. So without crashes and partitions, no
// job may be stranded or charged. They need the newest feature level.
//
// Bounds: a few thousand jobs in each queue, and one record for each job.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_LOAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/worker_tokens.h"
#include "tests/cluster/workload.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

class FeatureLoad {
 public:
  struct Options {
    std::vector<std::string> addresses;  // the gRPC ports of all nodes
    // Gives every job in the cluster one attempt, and checks that no job is stranded or charged.
    bool one_attempt = false;
    // Cron ticks may repeat after a large clock step, so only `every` schedules run then.
    bool clocks_step = false;
  };
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  explicit FeatureLoad(Options options);
  ~FeatureLoad() { StopClients(); }
  FeatureLoad(const FeatureLoad&) = delete;
  FeatureLoad& operator=(const FeatureLoad&) = delete;

  // Creates the tokens, queues and schedules, and starts the clients. Errors: those of the calls.
  // REQUIRES: the cluster is new and healthy.
  absl::Status Start();
  // See WorkerTokens::Rotate. REQUIRES: started.
  absl::Status RevokeToken() { return tokens_.Rotate(); }
  // Stops the clients and schedules, and checks what they saw. Errors: those of the calls.
  // REQUIRES: the cluster is healthy, and all other workers have stopped.
  absl::StatusOr<Result> Finish();

 private:
  absl::Status CreateQueues();
  absl::Status CreateSchedules();
  absl::Status DeleteSchedules();
  void StartStreams();
  // Runs `round` on a new thread until the stop, with a pause before each time.
  void StartRounds(absl::Duration pause, std::function<absl::Status()> round);
  absl::Status EnqueueForTokenWorkers(uint64_t number);
  absl::Status EnqueueUnique(uint64_t number);
  void StopClients();

  const Options options_;
  StopSignal stop_;
  ObservationLog log_;
  PatientClient client_;
  WorkerTokens tokens_;
  std::vector<std::thread> threads_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_LOAD_H_
