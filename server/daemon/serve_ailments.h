// Connects what a node finds out about disks and links to its log, its readiness and its reports.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_

#include <set>

#include "base/types.h"
#include "server/cluster/cluster_node.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/daemon/serve_node.h"

namespace holdfast {

// REQUIRES: the node has its data directory and its log.
void PrepareAilments(ServedNode* node, ClusterNode::Options* options);

// With fewer than three members, no disk is compared with others. Such a node is not ready while
// the syncs of its log hang. REQUIRES: its gRPC port is open.
void WatchForHungLog(ServedNode* node);

// The nodes that this one reaches directly, and itself, without those that have a sick disk.
std::set<NodeId> SoundNodes(const ServedNode& node);

// As ClusterMonitor::Options::ask_by_detour.
bool AskByDetour(const ServedNode& node, NodeId other, const peer::v1::GetReportRequest& request,
                 ClusterMonitor::Options::Replied replied);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_
