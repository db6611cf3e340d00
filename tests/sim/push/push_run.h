// One run of the push profile: the daemon's pushers deliver to model receivers, under all faults.
//
// After the faults, these must hold in turn:
//   1. Every job ends or is buried, and its statuses can be read.
//   2. One subscriber of a new queue is dead, and the other gets all jobs.
//   3. If the first one had asked for a pause, it gets all jobs after a resume.
//   4. A serial receiver gets all jobs without repeats, or a concurrent one gets many at once.
//   5. Good jobs pass the obstacle of obstacle_trial.h.
//
// In a gentle run the only faults are leader transfers and graceful stops.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_RUN_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: nullptr, or where everything is told.
RunResult RunPush(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_RUN_H_
