// One run of the profile "stories": stories.h, on several shards under faults. Each story must
// reach its end after the cluster has healed.

#ifndef HOLDFAST_TESTS_SIM_STORIES_STORY_RUN_H_
#define HOLDFAST_TESTS_SIM_STORIES_STORY_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace` may be nullptr.
RunResult RunStories(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_STORIES_STORY_RUN_H_
