// Reads the files that `holdfast apply` is given.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_SETUP_FILES_H_
#define HOLDFAST_CLI_APPLY_SETUP_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

// Returns the section of each queue, from all documents of all files. "-" is standard input.
// Errors: a file is unreadable, too large or has no `queues`; a queue's name is invalid or
// repeated.
absl::StatusOr<std::vector<YamlNode>> ReadSetupFiles(const std::vector<std::string>& paths);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_SETUP_FILES_H_
