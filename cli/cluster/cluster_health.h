// How well a cluster serves, for people in a sentence and for scripts as an exit code.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_CLUSTER_CLUSTER_HEALTH_H_
#define HOLDFAST_CLI_CLUSTER_CLUSTER_HEALTH_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

// Further exit codes than those of context.h. Documented in docs/cli.md.
enum HealthExitCode : int {
  kExitNoLeader = 5,       // some shards have no leader, or no majority has healthy disks
  kExitMemberMissing = 6,  // every shard is served, but a replica is missing, away or behind
  kExitNotReady = 7,       // a node answers and does not serve yet, or no longer
};

// Whether each shard has its own nodes. False for the answer to a change, which has no shards.
bool IsPlaced(const v1::ClusterView& view);

// Whether the shard has a leader, but fewer voters than the cluster's number of replicas.
bool HasTooFewReplicas(const v1::ClusterView& view, const v1::ShardStatus& shard);

// Whether some shard would stop if the other members could no longer reach the node.
// REQUIRES: the answer to GetCluster.
bool DoesQuorumNeedNode(const v1::ClusterView& view, uint64_t node);

// What the cluster would lose if the node became a standby. Empty: nothing, or the cluster refuses.
std::string RiskOfDemotion(const v1::ClusterView& view, uint64_t node);

struct ClusterHealth {
  int exit_code = 0;  // 0 or one of the first two above
  std::string text;   // why; with code 0, it names the standbys in trouble, or is empty
};
// A standby never affects the exit code.
// REQUIRES: the answer to GetCluster, which tells of every shard.
ClusterHealth HealthOf(const v1::ClusterView& view);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_CLUSTER_HEALTH_H_
