// Whether this node's copies of the shards are what a majority has.
//
// Every replica knows the hash of its state after some entries: the last that it has applied, and
// the last that was marked for this (MarkStateCommand). Two replicas that have applied the same
// entry must have the same hash. A replica that alone differs is damaged, by a defect of the
// program or of the machine that it runs on.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_STATE_WATCH_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_STATE_WATCH_H_

#include <cstddef>
#include <string>
#include <vector>

#include "proto/holdfast/v1/admin.pb.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

// What is wrong with the node's own copies, for an operator; "": nothing is known to be. A copy is
// wrong if more than half of the nodes that keep its shard have another state, and the same one,
// after an entry that this node has a state of.
std::string DifferenceFromMajority(const v1::NodeStatus& own,
                                   const std::vector<v1::NodeStatus>& others, size_t members,
                                   const PlacementTable& table = {});

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_STATE_WATCH_H_
