// A producer and workers on queues with ordered groups. The workers fail a tenth of their jobs, and
// let the leases of a hundredth expire. group_checkers.h judges what they saw.
//
// Bounds: one record for each job and each hand-out.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_LOAD_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "proto/holdfast/v1/job.pb.h"
#include "tests/cluster/chaos/group_checkers.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/workload.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// Keys of GroupLoad::Result::checked.
inline constexpr char kGroupJobsChecked[] = "jobs in ordered groups";
inline constexpr char kGroupFailuresChecked[] = "jobs in ordered groups: failures";
inline constexpr char kGroupExpiriesChecked[] = "jobs in ordered groups: expiries";

class GroupLoad {
 public:
  // The defaults are a light load.
  struct Options {
    std::vector<std::string> addresses = {};  // the gRPC ports of all nodes
    uint64_t seed = 1;
    int queues = 3;
    int groups = 8;   // in each queue
    int workers = 6;  // at least one for each queue
    // Each call enqueues a few consecutive jobs for this many groups, after a pause.
    int groups_per_call = 1;
    absl::Duration pause = absl::Milliseconds(100);
    uint64_t backlog_max = 300;  // of each queue, which refuses more jobs
  };
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  explicit GroupLoad(Options options);
  ~GroupLoad() { StopThreads(); }
  GroupLoad(const GroupLoad&) = delete;
  GroupLoad& operator=(const GroupLoad&) = delete;

  // Creates the queues and starts the clients. REQUIRES: the cluster is healthy.
  absl::Status Start();
  // Acknowledged deletes so far.
  uint64_t deleted() const { return deleted_.load(); }
  // Stops the producer, lets the workers drain the queues, and checks the history.
  // REQUIRES: started, and the cluster is healthy.
  Result Finish();

 private:
  absl::Status CreateQueue(const std::string& name);
  void Produce();
  void Work(int worker);
  // `asked_micros`: a time before the reserve was first sent.
  void Handle(const v1::Job& job, int64_t asked_micros, PatientClient* client, Prng* random);
  LeaseEnding DeleteJob(const v1::Job& job, PatientClient* client);
  // Waits while the workers make progress. Adds a violation for each queue that keeps jobs.
  void AwaitDrained(std::vector<Violation>* violations);
  void StopThreads();

  const Options options_;
  StopSignal stop_producer_;
  StopSignal stop_workers_;
  PatientClient client_;
  std::atomic<uint64_t> deleted_ = 0;
  absl::Mutex mutex_;
  GroupHistory history_ ABSL_GUARDED_BY(mutex_);
  std::thread producer_;
  std::vector<std::thread> workers_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_LOAD_H_
