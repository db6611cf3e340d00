// A worker that completes travellers into their next steps (travel_checkers.h). It also fails jobs,
// lets leases expire, uses leases that it has given back, and repeats calls with their request ids.
//
// Thread-safety: thread-compatible. Ownership: the stop signal and the log outlive it.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_WORKER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_WORKER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/cluster/chaos/travel_log.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

class TravelWorker {
 public:
  TravelWorker(const std::vector<std::string>& addresses, uint64_t seed, const StopSignal* stop,
               TravelLog* log)
      : addresses_(addresses), random_(seed), stop_(*stop), log_(*log), client_(addresses, stop) {}

  // Both work until the stop signal is set.
  void RunUnaryCalls();
  void RunStreams();

 private:
  struct Completion {
    TravelStep step;
    v1::CompleteRequest request = {};
    StepEnding ending = {};
    int tries = 1;
  };

  void RunStream(v1::Holdfast::StubInterface* node);
  // Records the job, and decides what to do with it. nullopt: its lease is left to expire.
  std::optional<Completion> Receive(const v1::Job& job);
  void PlanSuccess(const v1::Job& job, Completion* completion);
  void CallComplete(Completion* completion);
  void RecordEnding(const Completion& completion, const char* way);

  const std::vector<std::string> addresses_;
  Prng random_;
  const StopSignal& stop_;
  TravelLog& log_;
  PatientClient client_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_WORKER_H_
