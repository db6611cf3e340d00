// The placement table as bytes: server/cluster/FORMAT.md.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CODEC_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

// Its rows in shard 0's catalog have this prefix. Restores discard them.
inline constexpr char kPlacementSection[] = "placement/";

inline constexpr uint32_t kPlacementRowsMax = 4096;

// Equal tables give equal bytes. They end with a checksum.
std::string EncodePlacement(const PlacementTable& table);
// Also checks the bounds and the invariants of the rows. Errors: DATA_LOSS; UNIMPLEMENTED for a
// later format.
absl::StatusOr<PlacementTable> DecodePlacement(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_CODEC_H_
