// Compares two versions of a section of holdfast.yaml.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_SECTION_DIFF_H_
#define HOLDFAST_CLI_APPLY_SECTION_DIFF_H_

#include <optional>
#include <string>
#include <vector>

#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

// A value is nullopt where the key is absent. A secret is replaced by a mark.
struct KeyDifference {
  std::string key;  // such as "subscribers[0].url"
  std::optional<std::string> before = std::nullopt;
  std::optional<std::string> after = std::nullopt;
};

// In the order of the keys.
std::vector<KeyDifference> DiffSections(const YamlNode& before, const YamlNode& after);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_SECTION_DIFF_H_
