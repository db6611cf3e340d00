// Push settings and statuses as text for people and JSON for programs. They show whatever secrets
// the messages have.

#ifndef HOLDFAST_CLI_PUSH_PUSH_OUTPUT_H_
#define HOLDFAST_CLI_PUSH_PUSH_OUTPUT_H_

#include <nlohmann/json.hpp>
#include <string>

#include "cli/flags/context.h"
#include "cli/push/push_requests.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

nlohmann::json PushSettingsJson(const push::v1::PushSettings& settings);
nlohmann::json PushFilterJson(const push::v1::Subscriber& subscriber);
nlohmann::json PushActivitiesJson(const push::v1::GetPushResponse& response);
nlohmann::json PushProgressJson(const push::v1::PushProgress& progress);
nlohmann::json PushSecretsJson(const PushSecretMessages& secrets);
nlohmann::json PushStatusesJson(const push::v1::GetPushStatusResponse& response);

// Lines of the form "name: value".
std::string PushSettingsText(const CliContext& context, const std::string& queue,
                             const push::v1::GetPushResponse& response);
// Indented. Empty if the subscriber gets all jobs.
std::string PushFilterText(const push::v1::Subscriber& subscriber);
std::string PushSecretsText(const PushSecretMessages& secrets);
std::string PushStatusesText(const CliContext& context,
                             const push::v1::GetPushStatusResponse& response);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_PUSH_OUTPUT_H_
