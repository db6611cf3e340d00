// Reads YAML or JSON with libyaml, in the encodings of base/text_lines.h.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_YAML_YAML_READER_H_
#define HOLDFAST_CLI_APPLY_YAML_YAML_READER_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

inline constexpr int kYamlDepthMax = 32;

// Returns the documents, with aliases and merge keys expanded and !!binary decoded. Their nodes may
// take `tree_bytes_max` bytes in all.
// Errors: INVALID_ARGUMENT. The message starts with "NAME:LINE: ", and quotes no value.
absl::StatusOr<std::vector<YamlNode>> ReadYaml(std::string_view bytes, const std::string& name,
                                               size_t tree_bytes_max);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_YAML_YAML_READER_H_
