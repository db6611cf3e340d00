// A value in holdfast.yaml that may be secret. No error quotes it.
//
//   TEXT          the value itself
//   {env: NAME}   an environment variable
//   {file: PATH}  a file with one line; the path is relative to the YAML file
//   {keep: HINT}  the value that the cluster has
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_SECRET_VALUE_H_
#define HOLDFAST_CLI_APPLY_SECRET_VALUE_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"

namespace holdfast {

// `stored` is what `keep` stands for. Without it, `keep` is an error.
absl::StatusOr<std::string> ReadSecretValue(const YamlNode& node,
                                            const std::optional<std::string>& stored);
// {keep: HINT}, with the secret attached for comparisons.
YamlNode WriteSecretValue(YamlNode hint, const std::string& secret);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_SECRET_VALUE_H_
