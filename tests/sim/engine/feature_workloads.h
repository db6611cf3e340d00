// The workloads for rate limits, unique keys, recurring jobs, stream order, series, slots, groups
// and safe defaults. They start at construction, use separate queues, and report violations to the
// checker.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_FEATURE_WORKLOADS_H_
#define HOLDFAST_TESTS_SIM_ENGINE_FEATURE_WORKLOADS_H_

#include <cstdint>
#include <utility>

#include "tests/sim/engine/defaults_workload.h"
#include "tests/sim/engine/group_cap_workload.h"
#include "tests/sim/engine/group_wake_probe.h"
#include "tests/sim/engine/group_workload.h"
#include "tests/sim/engine/naming_workload.h"
#include "tests/sim/engine/order_workload.h"
#include "tests/sim/engine/rate_workload.h"
#include "tests/sim/engine/series_workload.h"
#include "tests/sim/engine/tick_workload.h"
#include "tests/sim/engine/unique_workload.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class FeatureWorkloads {
 public:
  FeatureWorkloads(uint64_t seed, PatientClient::Surroundings around)
      : order_(seed + 1, around),
        series_(SeriesWorkload::Kind::kSeries, seed + (uint64_t{1} << 61), around),
        slot_(SeriesWorkload::Kind::kSlot, seed + (uint64_t{1} << 60), around),
        naming_(seed + (uint64_t{1} << 57), around),
        defaults_(seed + (uint64_t{1} << 46), around),
        group_client_(seed + (uint64_t{1} << 62), around),
        cap_client_(seed + (uint64_t{1} << 47), around),
        client_(~seed, std::move(around)) {}

  // Begins the final checks. REQUIRES: the cluster has healed.
  void Finish() {
    order_.Finish();
    series_.Finish();
    slot_.Finish();
    naming_.Finish();
    defaults_.Finish();
    rates_.Finish();
    unique_.Finish();
    ticks_.Finish();
    groups_.Finish();
    group_wakes_.Start();
    group_caps_.Finish();
  }
  // nullptr once the final checks are done.
  const char* Unfinished() const {
    if (!rates_.finished()) return "a worker waits for a token";
    if (!group_wakes_.finished()) return "a worker waits for a group";
    if (!group_caps_.finished()) return "a job waits behind a full group";
    if (!defaults_.finished()) return "a job waits behind a lease that has lapsed";
    return ticks_.finished() ? nullptr : "a schedule has not caught up";
  }

 private:
  OrderWorkload order_;
  SeriesWorkload series_;
  SeriesWorkload slot_;
  NamingWorkload naming_;
  DefaultsWorkload defaults_;
  PatientClient group_client_;
  PatientClient cap_client_;
  PatientClient client_;
  RateWorkload rates_{&client_};
  UniqueWorkload unique_{&client_};
  TickWorkload ticks_{&client_};
  GroupWorkload groups_{&group_client_};
  GroupWakeProbe group_wakes_{&group_client_};
  GroupCapWorkload group_caps_{&cap_client_};
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_FEATURE_WORKLOADS_H_
