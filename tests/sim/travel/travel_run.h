// One run of the profile `travel`: several shards on each node, with the daemon's outbox.
//
//   faults and clients ─▶ all heals, but one target stays full ─▶ the other jobs arrive
//     ─▶ that target gets room ─▶ all jobs arrive, and closed batches finish ─▶ a last backup
//
// TravelJudge sees each committed command and each backup.

#ifndef HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_RUN_H_
#define HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_RUN_H_

#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

// `trace`: where to tell what happens; nullptr: nowhere.
RunResult RunTravel(const Schedule& schedule, std::FILE* trace);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_RUN_H_
