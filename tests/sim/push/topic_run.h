// One run of the topics profile: the daemon's pushers copy the jobs of topic_workload.h under all
// faults, and topic_judge.h judges what arrives. After the faults, the limits are lifted. The topic
// must then drain, and every copy must arrive.
//
// Odd seeds also run send_back_workload.h during the faults. Even seeds end with obstacle_trial.h.

#ifndef HOLDFAST_TESTS_SIM_PUSH_TOPIC_RUN_H_
#define HOLDFAST_TESTS_SIM_PUSH_TOPIC_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: nullptr, or the file that gets each step.
RunResult RunTopics(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_TOPIC_RUN_H_
