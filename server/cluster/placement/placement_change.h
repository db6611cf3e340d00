// What an operator's command makes of the placement table.
//
// Pure. A change that is there already changes nothing, so all may be repeated.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CHANGE_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CHANGE_H_

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {

struct SettingsChange {
  std::optional<uint32_t> replicas = std::nullopt;
  std::optional<int64_t> repair_after_micros = std::nullopt;
  std::optional<bool> balances = std::nullopt;
};
struct DrainChange {
  NodeId node = {};
  bool drains = true;
};
struct PinChange {
  ShardId shard = {};
  std::vector<NodeId> nodes = {};  // empty: the planner decides again
};
using PlacementChange = std::variant<SettingsChange, DrainChange, PinChange>;

// The table after the change: of the next version, or equal to the present one. It begins no move.
// Errors, each with what to do: INVALID_ARGUMENT; FAILED_PRECONDITION, also for a feature level
// below kLevelOfPlacement.
absl::StatusOr<PlacementTable> ChangedPlacement(const PlacementCase& now,
                                                const PlacementChange& change);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CHANGE_H_
