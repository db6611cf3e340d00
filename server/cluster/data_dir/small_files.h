// Reads and replaces the small files of a data directory. Errors: those of base/errno_status.h.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_DATA_DIR_SMALL_FILES_H_
#define HOLDFAST_SERVER_CLUSTER_DATA_DIR_SMALL_FILES_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace holdfast {

absl::Status SyncDirectory(const std::string& path);

enum class Durability : uint8_t { kNone, kSynced };

// In one step: a crash leaves the old file or the new one.
absl::Status ReplaceFile(const std::string& directory, const std::string& name,
                         const std::string& content, Durability durability);

// "": there is no such file.
absl::StatusOr<std::string> ReadIfThere(const std::string& path);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DATA_DIR_SMALL_FILES_H_
