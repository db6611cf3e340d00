// Connects a served node's placement to its flags, its data directory and its log.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_PLACEMENT_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_PLACEMENT_H_

#include <cstdint>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/cluster_node.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// nullopt: the directory has no table. Errors: it cannot be read, or is damaged. Any thread.
absl::StatusOr<std::optional<PlacementTable>> ReadStoredPlacement(const DataDir& dir);

// Fills in the options of the node's PlacementAgent. Errors: the stored table cannot be read.
// REQUIRES: the node has its data directory and its engine.
absl::Status PreparePlacement(const ServeConfig& config, ServedMember* member,
                              ClusterNode::Options* options);

// The shards of which the member must have a complete replica. nullopt: all.
std::optional<std::set<uint32_t>> ShardsKeptBy(NodeId node_id, const ServedMember& member);

// The nodes whose reports this one needs all the time. nullopt: all.
std::optional<std::set<NodeId>> NodesToWatch(const ServedMember& member);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_PLACEMENT_H_
