// A run in which keyed workflows live on messages, through restarts, burials and successors.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_RUN_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace` may be nullptr.
RunResult RunInboxes(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_INBOX_RUN_H_
