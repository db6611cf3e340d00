// The workloads for rate limits, unique keys, recurring jobs and stream order. They start at
// construction, use separate queues, and report violations to the checker.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_FEATURE_WORKLOADS_H_
#define HOLDFAST_TESTS_SIM_FEATURE_WORKLOADS_H_

#include <cstdint>
#include <utility>

#include "tests/sim/order_workload.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/rate_workload.h"
#include "tests/sim/tick_workload.h"
#include "tests/sim/unique_workload.h"

namespace holdfast::sim {

class FeatureWorkloads {
 public:
  FeatureWorkloads(uint64_t seed, PatientClient::Surroundings around)
      : order_(seed + 1, around), client_(~seed, std::move(around)) {}

  // Begins the final checks. REQUIRES: the cluster has healed.
  void Finish() {
    order_.Finish();
    rates_.Finish();
    unique_.Finish();
    ticks_.Finish();
  }
  // nullptr once the final checks are done.
  const char* Unfinished() const {
    if (!rates_.finished()) return "a worker waits for a token";
    return ticks_.finished() ? nullptr : "a schedule has not caught up";
  }

 private:
  OrderWorkload order_;
  PatientClient client_;
  RateWorkload rates_{&client_};
  UniqueWorkload unique_{&client_};
  TickWorkload ticks_{&client_};
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_FEATURE_WORKLOADS_H_
