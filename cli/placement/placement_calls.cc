#include "cli/placement/placement_calls.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "cli/jobs/wait_command.h"
#include "cli/placement/placement_output.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

// A wait that makes no progress for this long prints its reasons.
constexpr absl::Duration kExplainPlacementAfter = absl::Seconds(5);

// Whether the wait ends by itself, as far as the view shows.
bool IsPlacementUnderWay(const plv1::PlacementView& view) {
  return std::ranges::any_of(view.shards(), &plv1::ShardPlacement::has_move) &&
         std::ranges::count(view.shards(), plv1::SAFETY_UNREACHABLE,
                            &plv1::ShardPlacement::safety) == 0;
}

}  // namespace

std::optional<plv1::PlacementView> AwaitPlacement(CliContext* context, const PlacementWait& wait,
                                                  const PlacementGoal& is_reached) {
  const MonotonicTime start = MonotonicTime::Now();
  std::string shown;
  absl::Duration explain_at = absl::InfiniteDuration();
  for (;;) {
    auto view =
        CallPlacement<plv1::PlacementView>(context, "GetPlacement", plv1::GetPlacementRequest());
    if (!view.has_value() || !wait.waits || is_reached(*view)) return view;
    const absl::Duration waited = MonotonicTime::Now() - start;
    if (waited >= wait.timeout.value_or(absl::InfiniteDuration())) {
      std::fprintf(stderr, "holdfast: the wait timed out; %s shows why\n",
                   context->Pastable("holdfast cluster placement").c_str());
      context->SetExit(kExitJobPending);
      return view;
    }
    if (std::string progress = PlacementProgressText(*view); progress != shown) {
      shown = std::move(progress);
      if (!context->json() && !view->settled()) std::fprintf(stderr, "%s\n", shown.c_str());
      explain_at = waited + kExplainPlacementAfter;
    } else if (waited >= explain_at && !IsPlacementUnderWay(*view)) {
      if (!context->json()) std::fputs(context->Pastable(ShardTroublesText(*view)).c_str(), stderr);
      explain_at = absl::InfiniteDuration();
    }
    // Each call makes the node ask all others, so long waits ask less often.
    absl::Notification().WaitForNotificationWithTimeout(
        std::clamp(waited / 10, absl::Milliseconds(200), absl::Seconds(2)));
  }
}

const plv1::NodePlacement* FindPlacedNode(const plv1::PlacementView& view, uint64_t id) {
  const auto found = std::ranges::find(view.nodes(), id, &plv1::NodePlacement::node_id);
  return found == view.nodes().end() ? nullptr : &*found;
}

// A cluster does not settle while a member is down, so an empty node is enough then.
bool IsDrainOver(const plv1::PlacementView& view, uint64_t id) {
  const plv1::NodePlacement* const node = FindPlacedNode(view, id);
  if (node == nullptr) return true;
  if (node->replicas() + node->copies() > 0) return false;
  const auto leaves = [id](const plv1::ShardPlacement& shard) {
    return std::ranges::count(shard.move().from_nodes(), id) > 0;
  };
  if (std::ranges::any_of(view.shards(), leaves)) return false;
  return view.settled() || !std::ranges::all_of(view.nodes(), &plv1::NodePlacement::up);
}

}  // namespace holdfast
