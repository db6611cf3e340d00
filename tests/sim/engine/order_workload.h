// A producer that pipelines enqueues for one queue, as a stream does, and never retries. It checks
// that the jobs sent through one node get rising ids. Commands are small and large, with and
// without request ids.
//
// Thread-safety: thread-compatible. Ownership: the surroundings outlive it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_ORDER_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_ORDER_WORKLOAD_H_

#include <cstdint>
#include <map>

#include "base/prng.h"
#include "base/types.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class OrderWorkload {
 public:
  OrderWorkload(uint64_t seed, PatientClient::Surroundings around);

  void Finish() { finishing_ = true; }

 private:
  void BeginBurst();
  void SendBurst(Slot node, uint64_t left);
  void Send(Slot node);
  void CheckOrder(Slot node, uint64_t message, JobId job);
  SimTime Draw(SimTime longest);

  Prng random_;
  const PatientClient::Surroundings around_;
  uint64_t messages_ = 0;
  std::map<Slot, std::map<uint64_t, JobId>> acknowledged_;  // by node and message
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_ORDER_WORKLOAD_H_
