// Producers and workers of the basic API, written as its guide says, with generated code alone.
//
// Each queue has one worker, so a slot that is never freed stops that queue. Some jobs take longer
// than their lease, some fail once, and most are settled through another node than their call's.
// Two workers keep cancelling their calls, and take over at the next node.
//
// Bounds: one record for each job. A producer waits while 50 of its jobs are not done.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_BASIC_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_BASIC_LOAD_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

class BasicLoad {
 public:
  struct Result {
    std::map<std::string, uint64_t> checked;
    std::vector<Violation> violations;
  };

  // `is_gentle`: the faults are only stops and transfers, so no job fails or may run twice.
  BasicLoad(std::vector<std::string> addresses, bool is_gentle);
  ~BasicLoad();

  // Creates the queues and starts the clients.
  absl::Status Start();
  // Stops the producers, and gives all jobs time to finish. REQUIRES: the cluster is healthy.
  Result Finish();

 private:
  class Lane;

  const std::vector<std::string> addresses_;
  const bool is_gentle_;
  std::vector<std::unique_ptr<Lane>> lanes_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_BASIC_LOAD_H_
