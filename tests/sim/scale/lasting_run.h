// One run of the `lasting` profile: faults strike outside a healthy majority, and never heal.
//
// After a few seconds the cluster counts as calm, and all rules of Clients and Chores apply to the
// healthy shards, at every node that still runs. Besides:
//
//   a healthy shard takes jobs   with no longer pause than 5 s, or 2 s if only links are broken
//   leaders settle               there is no election in the last 10 s
//   slow disks keep leaders      there is none at all if all disks are slow
//   a sick disk is known         to the other nodes, and a healthy disk is never called sick
//   every call is answered       also by a stopped shard

#ifndef HOLDFAST_TESTS_SIM_SCALE_LASTING_RUN_H_
#define HOLDFAST_TESTS_SIM_SCALE_LASTING_RUN_H_

#include <cstdint>
#include <cstdio>

#include "tests/sim/run_result.h"

namespace holdfast::sim::scale {

// `trace` may be nullptr.
RunResult RunLasting(uint64_t seed, std::FILE* trace);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_LASTING_RUN_H_
