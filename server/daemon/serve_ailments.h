// Connects what a node finds out about disks and links to its log, its readiness and its reports.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_

#include <set>

#include "base/types.h"
#include "server/cluster/cluster_node.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// REQUIRES: the node has its data directory and its log.
void PrepareAilments(ServedMember* member, ClusterNode::Options* options);

// Logs that a disk became sick or well, and sets the health of this node.
void OnSickDisks(NodeId changed, const ClusterFacts& facts, NodeId self, GrpcServer* grpc);

// With fewer than three members, no disk is compared with others. Such a node is not ready while
// the syncs of its log hang.
void WatchForHungLog(ServedMember* member, GrpcServer* grpc);

// The nodes that this one reaches directly, and itself, without those that have a sick disk.
std::set<NodeId> SoundNodes(ClusterNode* cluster);

// As ClusterMonitor::Options::ask_by_detour.
bool AskByDetour(const ServedMember& member, NodeId other,
                 const peer::v1::GetReportRequest& request,
                 ClusterMonitor::Options::Replied replied);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_AILMENTS_H_
