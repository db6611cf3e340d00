// Lets root work on the data directory of a node that runs as another user.
//
// Each file gets its owner when it is created. Changing the owners at the end would not survive an
// interruption.
//
// Thread-safety: not thread-safe. Call it before the process starts a thread or creates a file.

#ifndef HOLDFAST_SERVER_CONFIG_FILE_OWNER_H_
#define HOLDFAST_SERVER_CONFIG_FILE_OWNER_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast {

// From now on, new files belong to the owner of `path`, and are private. Root's files, such as keys
// and backups, stay accessible. Does nothing unless the process is root's, and `path` exists and
// belongs to another user.
//
// Returns the words that make a printed command run as that user, or none.
// Errors: those of base/errno_status.h, if the process may not change its user.
absl::StatusOr<std::vector<std::string>> ActAsOwnerOf(const std::string& path);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_FILE_OWNER_H_
