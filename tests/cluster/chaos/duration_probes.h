// Measures delays and leases by the test's own clock, while faults happen to the cluster.
//
// A probe enqueues a delayed job, asks for it until it gets it, and then asks until its lease has
// expired. Only certain errors count, so a slow machine causes none:
//
//   too short  the job came before the duration had passed since the request was sent
//   too long   the leader still had no job after the duration had passed since the answer came.
//              Time in which the cluster did not answer is not counted.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_PROBES_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_PROBES_H_

#include <array>
#include <string>
#include <thread>
#include <vector>

#include "tests/cluster/chaos/duration_errors.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

// Thread-safety: thread-compatible.
class DurationProbes {
 public:
  // Starts at once. `addresses`: the gRPC ports of all nodes.
  explicit DurationProbes(const std::vector<std::string>& addresses);
  ~DurationProbes() { Stop(); }
  DurationProbes(const DurationProbes&) = delete;
  DurationProbes& operator=(const DurationProbes&) = delete;

  // Drops the measurements in progress, and returns the finished ones.
  DurationErrors Stop();

 private:
  StopSignal stop_;
  std::array<DurationErrors, 2> errors_;  // one for each thread
  std::vector<std::thread> threads_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_PROBES_H_
