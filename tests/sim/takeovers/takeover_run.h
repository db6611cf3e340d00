// One run of the `takeovers` profile: basic workers that keep changing their calls, on two or three
// shards. They go on doing so after the other faults, and every job must still get done.

#ifndef HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_RUN_H_
#define HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: nullptr, or where to print everything that happens.
RunResult RunTakeovers(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TAKEOVERS_TAKEOVER_RUN_H_
