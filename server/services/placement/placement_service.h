// The service holdfast.placement.v1.Placement. Its contract is in placement.proto.
//
// Answers are computed on a thread that the first call starts, because a forecast for a large
// cluster would hold up a shard's loop.
//
// Bounds: 64 calls at a time. Further ones get RESOURCE_EXHAUSTED.
// Thread-safety: the service is thread-safe. Ownership: `agent` outlives all calls.

#ifndef HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_SERVICE_H_

#include <functional>
#include <memory>

#include "rpc/service.h"
#include "server/services/placement/placement_view.h"

namespace holdfast {

class PlacementAgent;

// Calls back once, on any thread.
using StartObstaclesSource = std::function<void(std::function<void(StartObstacles)>)>;

std::unique_ptr<rpc::Service> MakePlacementService(PlacementAgent* agent,
                                                   StartObstaclesSource ask_start_obstacles);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PLACEMENT_PLACEMENT_SERVICE_H_
