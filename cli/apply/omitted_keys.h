// Finds the settings that a plan resets only because the file does not mention them. That happens
// when someone has set them by hand, or when the file was cut off.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_
#define HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_

#include <string>
#include <vector>

#include "cli/apply/apply_plan.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// `section` declares what `step` changes. Leaves out labels, which affect no job, and subscribers.
std::vector<std::string> OmittedKeysOf(const ApplyStep& step, const YamlNode& section);

// The filters and headers that subscribers lose. The keys name no URL, which may be a secret.
std::vector<std::string> OmittedSubscriberKeys(const push::v1::PushSettings& stored,
                                               const push::v1::UpdatePushRequest& request);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_
