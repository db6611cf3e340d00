// Stands in for the daemon's failure detector, which frees the jobs of a node that has died or
// restarted.

#ifndef HOLDFAST_TESTS_SIM_LOST_NODES_H_
#define HOLDFAST_TESTS_SIM_LOST_NODES_H_

#include <functional>

#include "base/types.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

inline constexpr SimTime kLostNodesEvery{150'000};

// The shard's leader reports the nodes that have restarted. `suspects` is asked about each other
// node that has leases there, and which may still run.
void ReportLostNodes(EngineCluster* cluster, ShardId shard, const std::function<bool()>& suspects);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_LOST_NODES_H_
