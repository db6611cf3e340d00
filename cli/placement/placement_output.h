// The placement as text for people and JSON for programs. JSON keys are the proto's field names.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_PLACEMENT_PLACEMENT_OUTPUT_H_
#define HOLDFAST_CLI_PLACEMENT_PLACEMENT_OUTPUT_H_

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "proto/holdfast/placement/v1/placement.pb.h"

namespace holdfast {

nlohmann::json PlacementJson(const placement::v1::PlacementView& view);
nlohmann::json PlacementOutcomeJson(const placement::v1::PlacementOutcome& outcome);

// The settings, a table of the nodes by zone, the moves, the waits, unsafe shards and warnings.
// Shards with the same trouble share a line. The view shows the `standbys` as learners.
std::string PlacementText(const placement::v1::PlacementView& view,
                          const std::set<uint64_t>& standbys);
// Its lines about shards that are not safe, wait to move or are pinned.
std::string ShardTroublesText(const placement::v1::PlacementView& view);
// A table of all shards.
std::string PlacedShardsText(const placement::v1::PlacementView& view);
// Whether it is settled, or how many shards are left, on one line without its newline.
std::string PlacementProgressText(const placement::v1::PlacementView& view);
// The settings, the sum of the moves, and the warnings. A dry run also lists each move.
std::string PlacementOutcomeText(const placement::v1::PlacementOutcome& outcome);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_PLACEMENT_OUTPUT_H_
