// Calls the service Placement for a command, and waits for its view to reach a goal.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_PLACEMENT_PLACEMENT_CALLS_H_
#define HOLDFAST_CLI_PLACEMENT_PLACEMENT_CALLS_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/flags/context.h"
#include "proto/holdfast/placement/v1/placement.pb.h"

namespace holdfast {

// nullopt: the call failed, and `context` has reported it.
template <class Response, class Request>
std::optional<Response> CallPlacement(CliContext* context, const char* method,
                                      const Request& request) {
  return context->Call<Response>(absl::StrCat("/holdfast.placement.v1.Placement/", method),
                                 request);
}

struct PlacementWait {
  bool waits = false;
  std::optional<absl::Duration> timeout = {};
};
using PlacementGoal = std::function<bool(const placement::v1::PlacementView&)>;

// Asks once, or waits until the goal is reached. After the timeout, it returns the last view and
// sets the exit code. Progress goes to stderr.
std::optional<placement::v1::PlacementView> AwaitPlacement(CliContext* context,
                                                           const PlacementWait& wait,
                                                           const PlacementGoal& is_reached);

// nullptr: the node is not a member.
const placement::v1::NodePlacement* FindPlacedNode(const placement::v1::PlacementView& view,
                                                   uint64_t id);
// Whether no shard is on the node or depends on it.
bool IsDrainOver(const placement::v1::PlacementView& view, uint64_t id);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_PLACEMENT_CALLS_H_
