// The command that starts a restored node.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_BACKUP_RESTORED_START_H_
#define HOLDFAST_CLI_BACKUP_RESTORED_START_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/backup/restored_founders.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/services/backup/restore_node.h"

namespace holdfast {

// The words after `holdfast`. Empty if the cluster was secured, or may have been, and there is no
// `config_file` with its settings. INVALID_ARGUMENT: the node would not start with that file.
absl::StatusOr<std::vector<std::string>> RestoredStart(const NodeRestoreOptions& options,
                                                       const FounderFlags& founders,
                                                       const std::string& config_file,
                                                       const backup::v1::Header& header);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_RESTORED_START_H_
