// The faults that need a cluster with a number of replicas. AllFaults (faults.h) lists them.
//
// Functions without state. REQUIRES: the cluster is placed, and each zone has two nodes or more.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PLACEMENT_FAULTS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PLACEMENT_FAULTS_H_

#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/prng.h"
#include "tests/cluster/chaos/cluster.h"

namespace holdfast::testing {

// Moves a shard, waits until its former nodes have dropped it, moves it back, and unpins it.
absl::Status MoveAndReturn(Cluster* cluster, Prng* random);
// Cuts the power of a move's sources, of its targets, or of both, and starts them again.
absl::Status CutPowerDuringMove(Cluster* cluster, Prng* random);
// Empties a node, which must still serve, and ends the drain.
absl::Status DrainAndUndo(Cluster* cluster, Prng* random);
// Kills any node during a drain, and ends the drain while that node is down.
absl::Status KillDuringDrain(Cluster* cluster, Prng* random);
// Keeps a node down until its replicas are rebuilt elsewhere.
absl::Status KillUntilRepaired(Cluster* cluster, Prng* random);

// The other zones must take over every shard.
absl::Status KillZone(Cluster* cluster, Prng* random);
absl::Status CutPowerOfZone(Cluster* cluster, Prng* random);
absl::Status CutOffZone(Cluster* cluster, Prng* random);

// Returns the nodes of a random zone, once every shard can do without them.
absl::StatusOr<std::vector<int>> AwaitSpareZone(Cluster* cluster, Prng* random);
// Returns all nodes, once shard 0 is at rest. Its voters come first, with its leader in the middle.
absl::StatusOr<std::vector<int>> AwaitRingAroundFirstShard(Cluster* cluster, Prng* random);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PLACEMENT_FAULTS_H_
