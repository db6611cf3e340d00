// How the cluster is, put together from what each node says of itself.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_CLUSTER_STATUS_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_CLUSTER_STATUS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "proto/holdfast/peer/v1/peer.pb.h"
#include "proto/holdfast/v1/admin.pb.h"
#include "server/cluster/placement/placement_table.h"
#include "server/cluster/placement/planner.h"
#include "server/cluster/status/clock_offset.h"
#include "server/cluster/status/cluster_monitor.h"

namespace holdfast {

// Adds to `view`, which has the members and leaders as this node (view->node_id()) knows them, how
// each of them is and what follows: shards, lags, warnings. `own`: what this node says of itself.
// `quorum_loss`: why this node knows of no quorum, "" if it does. `time_ahead_micros`: by how much
// the cluster's time is ahead of this node's wall clock. Each shard is judged by its row in
// `table`.
void FillStatus(const peer::v1::NodeReport& own, const ClusterMonitor::Reports& others,
                const std::string& quorum_loss, int64_t time_ahead_micros,
                const PlacementTable& table, v1::ClusterView* view);

// Adds which members can stop, and the warnings about a placed cluster. REQUIRES: the facts have
// the nodes' replicas.
void FillAdvice(const PlacementCase& now, v1::ClusterView* view);

struct AilmentText {
  enum class Kind : uint8_t { kDamage, kSickDisk, kBrokenLink };
  Kind kind = Kind::kDamage;
  std::string text = {};  // continues "node 2 "
};
std::vector<AilmentText> DescribeAilments(const v1::NodeStatus& status);
// What a node that is down because of damage says in its refusal. "": it has another reason.
std::string DamageOf(const absl::Status& refusal);

// For people: "the clock of node 2 is 1.204 s ahead".
std::string ClockText(NodeId node, const ClockOffset& clock);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_CLUSTER_STATUS_H_
