// DATA_DIR/clock.json: the cluster's time at one moment, for the next start of this node
// (replication/node/cluster_clock.h). Earlier builds ignore the file.
//
//   {
//     "boot_id": "7e8…",           of the kernel: another one after each start of the machine
//     "boot_micros": 5023000000,   the boot-time clock, which runs while the machine is suspended
//     "checksum": "1c291ca3",      CRC-32C of the object without it, as dump() writes it
//     "cluster_micros": 1766…,     the cluster's time, and
//     "format": 1,
//     "log_times": {"0": -250},    of each shard: log time less the cluster's time
//     "wall_micros": 1766…         the wall clock, in microseconds since the Unix epoch
//   }
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_SAVED_CLOCK_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_SAVED_CLOCK_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "replication/node/cluster_clock.h"

namespace holdfast {

std::string ToText(const ClusterClock::Saved& saved);

// Errors: DATA_LOSS (damaged), UNIMPLEMENTED (another format).
absl::StatusOr<ClusterClock::Saved> SavedClockOf(std::string_view text);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_SAVED_CLOCK_H_
