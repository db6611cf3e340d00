// Workers of the C++ client library under the same faults as the test's own clients.
//
// Each worker has a queue that always holds ready jobs, and its handler takes a fixed short time.
// So a pause between two of its jobs is a time in which the worker idled beside ready jobs.
//
// Bounds: kBacklog jobs for each queue; a moment for each job that was handled.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_LIBRARY_WORKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_LIBRARY_WORKERS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

// Thread-safety: thread-compatible.
class LibraryWorkers {
 public:
  // More than a worker handles in any time that it may pause.
  static constexpr uint64_t kBacklog = 1000;
  // How long a worker may idle beside ready jobs while the cluster has a majority.
  static constexpr absl::Duration kIdleMax = absl::Seconds(15);

  // One worker for each address, which it tries first. Starts at once.
  explicit LibraryWorkers(const std::vector<std::string>& addresses);
  // Stops.
  ~LibraryWorkers();
  LibraryWorkers(const LibraryWorkers&) = delete;
  LibraryWorkers& operator=(const LibraryWorkers&) = delete;

  // Waits for the jobs in hand.
  void Stop();
  // For each worker, the moments at which it had a job: microseconds since the Unix epoch, rising.
  // REQUIRES: stopped.
  const std::vector<std::vector<int64_t>>& handled_micros() const { return handled_micros_; }
  // Why a worker ended before Stop; OK: none did. REQUIRES: stopped.
  const absl::Status& failure() const { return failure_; }

 private:
  struct Post;  // a worker with its queue

  void Produce(Post* post);
  void Work(Post* post);

  StopSignal stop_;
  std::vector<std::unique_ptr<Post>> posts_;
  std::vector<std::vector<int64_t>> handled_micros_;
  absl::Status failure_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_LIBRARY_WORKERS_H_
