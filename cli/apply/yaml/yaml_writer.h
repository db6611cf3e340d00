// Writes YAML with libyaml.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_YAML_YAML_WRITER_H_
#define HOLDFAST_CLI_APPLY_YAML_YAML_WRITER_H_

#include <string>

#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

// One document, which is safe to show in a terminal. ReadYaml returns the same keys and texts.
std::string WriteYaml(const YamlNode& root);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_YAML_YAML_WRITER_H_
