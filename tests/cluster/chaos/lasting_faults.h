// Faults that do not heal until every kind of work has been seen to go on beside them.
//
// Each lasts longer than all timeouts of the nodes. Meanwhile, probes use every shard that has a
// healthy majority, the command line runs the other kinds of work, and one workflow crosses shards.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_LASTING_FAULTS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_LASTING_FAULTS_H_

#include <vector>

#include "tests/cluster/chaos/faults.h"

namespace holdfast::testing {

inline constexpr char kLastingKind[] = "lasting";
// The names of the queues and batches that the command line uses begin with this.
inline constexpr char kChorePrefix[] = "chore";
// Far above the goals, so that a busy machine passes. The table shows what was measured. It also
// applies to a worker at a very slow node, which may answer a ping just before it stops again.
inline constexpr absl::Duration kLastingPauseMax = absl::Seconds(20);

// REQUIRES, to run them: the cluster has a library of faults, and none for power cuts.
std::vector<Fault> LastingFaults();

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_LASTING_FAULTS_H_
