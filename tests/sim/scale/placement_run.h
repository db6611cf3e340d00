// The `placement` profile: a small cluster under faults and an operator's changes.
//
//   faults, moves and clients ─▶ moves and clients in calm ─▶ clients finish ─▶ it settles

#ifndef HOLDFAST_TESTS_SIM_SCALE_PLACEMENT_RUN_H_
#define HOLDFAST_TESTS_SIM_SCALE_PLACEMENT_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/scale/plan.h"

namespace holdfast::sim::scale {

// `trace` may be nullptr.
RunResult RunPlacement(const Plan& plan, std::FILE* trace);

// Leaves out acts while the run breaks the same rule, for up to a minute. Each run is in a child
// process.
Plan Shrink(Plan plan, const Violation& violation);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PLACEMENT_RUN_H_
