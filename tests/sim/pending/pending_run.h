// One run of the `pending` profile: transactions with pending jobs, on two or three shards. After
// the faults, every job that was released or abandoned must run.

#ifndef HOLDFAST_TESTS_SIM_PENDING_PENDING_RUN_H_
#define HOLDFAST_TESTS_SIM_PENDING_PENDING_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: nullptr, or where to print everything that happens.
RunResult RunPending(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PENDING_PENDING_RUN_H_
