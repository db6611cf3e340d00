// A queue's subscribers and push settings in holdfast.yaml.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_PUSH_SECTION_H_
#define HOLDFAST_CLI_APPLY_PUSH_SECTION_H_

#include <string>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// Returns the settings as the server would store them. The request has a `secret` only if the file
// names another one than the newest of `stored`. REQUIRES: `stored` includes its secrets.
absl::StatusOr<push::v1::UpdatePushRequest> ReadPushSection(const YamlNode& section,
                                                            const std::string& queue,
                                                            const push::v1::PushSettings& stored);
// Leaves out the signing secrets, and writes the other secrets as `keep`.
YamlNode WritePushSection(const push::v1::PushSettings& settings);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_PUSH_SECTION_H_
