// The flags of `backup restore` that describe a new cluster of several nodes.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_BACKUP_RESTORED_FOUNDERS_H_
#define HOLDFAST_CLI_BACKUP_RESTORED_FOUNDERS_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

struct FounderFlags {
  std::string initial_cluster = {};  // as for `serve`; empty: the node begins alone
  std::string zones = {};            // "1=a,2=b"; empty: none
  std::string replicas = "all";
};

// Empty without --initial-cluster. INVALID_ARGUMENT: a flag is malformed, `self` is not among the
// nodes, or the zones are not those of exactly these nodes.
absl::StatusOr<std::map<NodeId, PlacedNode>> ParseFounders(const FounderFlags& flags, NodeId self);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_RESTORED_FOUNDERS_H_
