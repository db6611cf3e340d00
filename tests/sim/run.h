// A run of any profile.

#ifndef HOLDFAST_TESTS_SIM_RUN_H_
#define HOLDFAST_TESTS_SIM_RUN_H_

#include <cstdio>

#include "tests/sim/profile.h"
#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"
#include "tests/sim/seed_pool.h"

namespace holdfast::sim {

// In this process: what ends it (a failed CHECK) ends the caller.
RunResult Run(const Schedule& schedule, std::FILE* trace);

// The same with RunInChild.
RunResult RunApart(const Schedule& schedule, std::FILE* trace);

// `profile` outlives the result.
SeedRun RunOf(const Profile& profile);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_RUN_H_
