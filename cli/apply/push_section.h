// A queue's subscribers and push settings in holdfast.yaml.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_PUSH_SECTION_H_
#define HOLDFAST_CLI_APPLY_PUSH_SECTION_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "cli/push/push_requests.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// The calls that give a queue the settings of its section.
struct DeclaredPush {
  // Its settings are as the server would store them. It has no secret that replaces one in use,
  // because UpdatePush would end the old one at once, before the receivers have the new one.
  push::v1::UpdatePushRequest request;
  std::vector<PushRotationRequest> rotations;
  // False: the section has no list, so the request leaves the subscribers as they are.
  bool has_subscribers = false;
};

// REQUIRES: `stored` includes its secrets.
absl::StatusOr<DeclaredPush> ReadPushSection(const YamlNode& section, const std::string& queue,
                                             const push::v1::GetPushResponse& stored);
// Whether applying the section to another cluster needs values that it does not have.
bool HasKeptValues(const YamlNode& section);
// Leaves out the signing secrets, and writes the other secrets as `keep`.
YamlNode WritePushSection(const push::v1::PushSettings& settings);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_PUSH_SECTION_H_
