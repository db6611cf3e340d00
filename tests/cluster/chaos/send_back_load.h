// A producer for a topic with a webhook and a subscribing queue. The webhook responds to some jobs
// with 502 until they are dead letters, and an operator keeps sending those back.
//
// Bounds: one record for each event.
// Thread-safety: thread-compatible. Ownership: the receiver outlives it.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_SEND_BACK_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_SEND_BACK_LOAD_H_

#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/push_checkers.h"
#include "tests/cluster/chaos/push_receiver.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

class SendBackLoad {
 public:
  SendBackLoad(const std::vector<std::string>& addresses, const PushReceiver* receiver)
      : receiver_(receiver), client_(addresses, &stop_) {}
  ~SendBackLoad() { StopProducer(); }
  SendBackLoad(const SendBackLoad&) = delete;
  SendBackLoad& operator=(const SendBackLoad&) = delete;

  // Creates the topic and starts the producer. `port`: the receiver's. Errors: of the calls.
  absl::Status Start(int port);
  // Stops the producer, and gives all events time to arrive. REQUIRES: the cluster is healthy.
  EventHistory Finish();

 private:
  void Publish(uint64_t number);
  void SendBack();
  void CollectCopies();
  void StopProducer();

  const PushReceiver* const receiver_;
  StopSignal stop_;
  PatientClient client_;
  EventHistory history_;  // the producer's, while it runs
  std::thread producer_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_SEND_BACK_LOAD_H_
