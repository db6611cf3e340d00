// Where `--rejoin` puts the data directory of a node that the cluster has removed.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_DAEMON_REMOVED_DIRECTORY_H_
#define HOLDFAST_SERVER_DAEMON_REMOVED_DIRECTORY_H_

#include <string>

#include "absl/status/status.h"

namespace holdfast {

// DIR.removed, beside the real directory if `data_dir` is a link.
std::string RemovedDirectoryOf(const std::string& data_dir);

// Renames `data_dir` to that, atomically and durably, in place of an earlier one. Leaves an empty
// directory. Errors: FAILED_PRECONDITION, with what to do; those of base/errno_status.h.
absl::Status SetDirectoryAside(const std::string& data_dir);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_REMOVED_DIRECTORY_H_
