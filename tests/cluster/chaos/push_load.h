// A producer for push queues with ordered groups, and the receiver behind their two subscribers.
// push_checkers.h judges what it saw. It also runs send_back_load.h, with the same receiver.
//
// Bounds: one record for each job and each request.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_LOAD_H_

#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "tests/cluster/chaos/network.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/push_checkers.h"
#include "tests/cluster/chaos/push_receiver.h"
#include "tests/cluster/chaos/send_back_load.h"
#include "tests/cluster/workload.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// Keys of PushLoad::Result::checked.
inline constexpr char kPushedJobsChecked[] = "pushed jobs";
inline constexpr char kReturnedEventsChecked[] = "pushed events that were sent back";

class PushLoad {
 public:
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  // `addresses`: the gRPC ports of all nodes. Takes over the sockets.
  PushLoad(const std::vector<std::string>& addresses, LoopbackPort port, uint64_t seed);
  ~PushLoad() { StopProducer(); }
  PushLoad(const PushLoad&) = delete;
  PushLoad& operator=(const PushLoad&) = delete;

  // Creates the queues and starts the producer. REQUIRES: the cluster is healthy.
  absl::Status Start();
  // Stops the producer, lets the queues drain, and checks the history.
  // REQUIRES: started, and the cluster is healthy.
  Result Finish();

 private:
  absl::Status CreateQueue(const std::string& name);
  void Produce();
  // Returns a violation for each queue that keeps jobs.
  std::vector<Violation> AwaitDrained();
  void StopProducer();

  const int port_;
  PushReceiver receiver_;
  SendBackLoad send_backs_;
  StopSignal stop_;
  PatientClient client_;
  PushHistory history_;  // the producer's, while it runs
  std::thread producer_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_LOAD_H_
