// One run of the `standby` profile. Standbys join, and faults strike both regions under load. Some
// faults last. Then half of the seeds switch over or fail over.
//
// The rules are those of ProtectionJudge, TransferJudge, Traffic, SwitchOver, Failover and Clients,
// and one more:
//
//   a healthy standby becomes protected   within 15 s, also beside faults that last

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_RUN_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_RUN_H_

#include <cstdint>
#include <cstdio>

#include "tests/sim/run_result.h"

namespace holdfast::sim::scale {

// `trace` may be nullptr.
RunResult RunStandby(uint64_t seed, std::FILE* trace);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_RUN_H_
