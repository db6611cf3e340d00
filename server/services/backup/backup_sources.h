// Where a backup of a placed cluster looks for each shard.
//
// Pure. Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SOURCES_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SOURCES_H_

#include <set>
#include <vector>

#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

struct BackupSourceCase {
  const PlacementRow& row;
  const MembersView& members;
  const std::set<NodeId>& up;
  NodeId self = {};
  NodeId leader = {};  // 0: unknown
};

// The members that may have a copy, the best first: this node, the leader, the other voters, the
// learners, and the replicas that are coming or going. Nodes that seem to be down come last.
std::vector<NodeId> BackupSourcesOf(const BackupSourceCase& shard);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SOURCES_H_
