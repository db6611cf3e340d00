// What this node has of a shard, by the placement table.
//
// A plain value.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_ROLE_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_ROLE_H_

#include <vector>

#include "base/types.h"

namespace holdfast {

struct ShardRole {
  // False: every node has a replica, which answers queries and wakes waiting reserves. True: a node
  // that does not lead the shard asks its leader for all but stale queries.
  bool is_placed = false;
  // The replica here is complete and stays, so it can answer stale queries.
  bool has_copy = true;
  // The other nodes with such a replica. Empty unless the shard is placed.
  std::vector<NodeId> others = {};

  bool operator==(const ShardRole&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SHARD_ROLE_H_
