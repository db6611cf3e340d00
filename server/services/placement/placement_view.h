// The placement as the API shows it: proto/holdfast/placement/v1/placement.proto.
//
// Pure. Thread-safety: functions without state. REQUIRES: the facts have the nodes' replicas.

#ifndef HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_VIEW_H_
#define HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_VIEW_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "server/cluster/placement/placement_change.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

void FillPlacementView(const PlacementCase& now, placement::v1::PlacementView* view);

// Why each of these nodes would not start again.
using StartObstacles = std::map<NodeId, std::string>;
// Such a node cannot stop, unless it is leaving the cluster anyway.
void AddStartObstacles(const StartObstacles& obstacles, placement::v1::PlacementView* view);

// Fills all but `dry_run`. `now` has the table after `change`. It plans every move that follows,
// which can take seconds in a large cluster.
void FillPlacementOutcome(const PlacementCase& now, const PlacementChange& change,
                          placement::v1::PlacementOutcome* outcome);

// The same for the removal of a node that `now` still has. Errors: those of PlanRemoval.
absl::Status FillRemovalOutcome(const PlacementCase& now, NodeId node,
                                placement::v1::PlacementOutcome* outcome);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_VIEW_H_
