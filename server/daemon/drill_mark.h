// A drill is a second cluster with the jobs of one that may still serve, so it pushes nothing.
//
// The file DATA_DIR/drill says that a directory is one. The recovery of a whole node writes it if
// it recovers a copy or a standby, and removes it with --fence or --force. No start changes it.
//
// Thread-safety: functions without state. They wait for the disk.

#ifndef HOLDFAST_SERVER_DAEMON_DRILL_MARK_H_
#define HOLDFAST_SERVER_DAEMON_DRILL_MARK_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/cluster/data_dir/data_dir.h"

namespace holdfast {

// The first two are durable. Errors of all three: those of base/errno_status.h.
absl::Status MarkAsDrill(const DataDir& data);
absl::Status RemoveDrillMark(const DataDir& data);
absl::StatusOr<bool> HasDrillMark(const DataDir& data);

// Says what the mark does, and how to remove it.
std::string DrillMarkWarning(const DataDir& data);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_DRILL_MARK_H_
