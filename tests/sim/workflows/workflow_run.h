// One run of the profiles `workflows`, `workflows-tight` and `workflows-lasting`.
//
//   faults and operators ─▶ all heals ─▶ results pass the full disks ─▶ the disks have room
//     ─▶ every workflow ends, at the other limits ─▶ a backup has only records
//
// In `workflows-lasting`, a minority stays away, or has new faults until all workflows have ended.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_RUN_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: where to tell what happens; nullptr: nowhere.
RunResult RunWorkflows(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_RUN_H_
