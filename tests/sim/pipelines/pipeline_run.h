// One run of the profile `pipelines`: random pipelines, fan-outs and cycles at tiny limits.
//
//   faults and producers ─▶ all heals, but the limits stay ─▶ only lasting waits are left
//     ─▶ each is visible ─▶ the limits are lifted ─▶ every job ends ─▶ queues take turns
//
// TravelJudge and PipelineJudge see each committed command. WhyJudge asks about jobs all the time.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_RUN_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: where to tell what happens; nullptr: nowhere.
RunResult RunPipelines(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_RUN_H_
