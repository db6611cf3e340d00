// Finds the settings that a plan resets only because the file does not mention them, although no
// earlier apply is known to have set them.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_
#define HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_

#include <string>
#include <vector>

#include "cli/apply/applied_settings.h"
#include "cli/apply/apply_plan.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// `section` declares what `step` changes. Leaves out subscribers.
std::vector<std::string> OmittedKeysOf(const ApplyStep& step, const YamlNode& section,
                                       const AppliedSettings& applied);
// Adds the settings in `written`, which is what `section` will be like in the cluster. Only the
// kind and the name of `step` matter.
void NoteAppliedKeys(const ApplyStep& step, const YamlNode& section, const YamlNode& written,
                     AppliedSettings* applied);

// The filters and headers that subscribers lose. The keys name no URL, which may be a secret.
std::vector<std::string> OmittedSubscriberKeys(const push::v1::PushSettings& stored,
                                               const push::v1::UpdatePushRequest& request,
                                               const AppliedSettings& applied);
void NoteAppliedSubscriber(const push::v1::Subscriber& subscriber, AppliedSettings* applied);
// It stands for the subscriber with its filter.
AppliedSetting SettingOfSubscriber(const push::v1::Subscriber& subscriber);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_OMITTED_KEYS_H_
