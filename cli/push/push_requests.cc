#include "cli/push/push_requests.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "cli/flags/node_checks.h"
#include "client/duration.h"

namespace holdfast {
namespace {

template <class Response, class Request>
absl::StatusOr<PushSecretMessages> CallPushRotation(const char* method, Request request,
                                                    const PushRotationRequest& rotation,
                                                    Client* client) {
  request.set_queue(rotation.queue);
  request.set_secret(rotation.secret);
  if (rotation.keep_old.has_value()) *request.mutable_keep_old() = ToProto(*rotation.keep_old);
  ASSIGN_OR_RETURN(const Response response,
                   client->Call<Response>(PushMethodPath(method), request));
  return response.secrets();
}

}  // namespace

absl::Status NodeTooOldForPush(const std::string& feature) {
  return absl::UnimplementedError(
      absl::StrCat("the node's version is too old for ", feature,
                   ". Upgrade all nodes, then run holdfast cluster upgrade"));
}

std::string NewerPushPathsOf(const push::v1::UpdatePushRequest& request) {
  std::vector<std::string> newer;
  for (const std::string& path : request.update_mask().paths()) {
    const auto* const field = push::v1::PushSettings::descriptor()->FindFieldByName(path);
    if (field != nullptr && field->number() >= push::v1::PushSettings::kErrorQueueFieldNumber) {
      newer.push_back(path);
    }
  }
  return absl::StrJoin(newer, ", ");
}

absl::Status NamingANodeWithoutPush(const absl::Status& status) {
  if (!absl::IsUnimplemented(status)) return status;
  return absl::UnimplementedError(
      "the node's version does not support push queues. Upgrade all nodes, then run holdfast "
      "cluster upgrade");
}

absl::Status CheckNodeKnowsNewerPush(const std::string& feature, Client* client) {
  const absl::Status known =
      CheckNodeKnowsField("holdfast.push.v1.PushSettings.ironmq", feature, client);
  return absl::IsUnimplemented(known) ? NodeTooOldForPush(feature) : known;
}

bool HasPushFilters(const push::v1::PushSettings& settings) {
  return std::any_of(settings.subscribers().begin(), settings.subscribers().end(),
                     [](const push::v1::Subscriber& each) { return !each.match().empty(); });
}

absl::Status CheckNodeKnowsFilters(const push::v1::PushSettings& settings, Client* client) {
  if (!HasPushFilters(settings)) return absl::OkStatus();
  const std::string feature = "a subscriber's filter";
  const absl::Status known =
      CheckNodeKnowsField("holdfast.push.v1.Subscriber.match", feature, client);
  return absl::IsUnimplemented(known) ? NodeTooOldForPush(feature) : known;
}

absl::StatusOr<push::v1::UpdatePushResponse> SendPushUpdate(
    const push::v1::UpdatePushRequest& request, Client* client) {
  RETURN_IF_ERROR(CheckNodeKnowsFilters(request.settings(), client));
  auto response = client->Call<push::v1::UpdatePushResponse>(PushMethodPath("UpdatePush"), request);
  if (response.ok()) return response;
  if (absl::IsInvalidArgument(response.status()) &&
      absl::StartsWith(response.status().message(), "update_mask.paths[")) {
    return NodeTooOldForPush("setting " + NewerPushPathsOf(request));
  }
  return NamingANodeWithoutPush(response.status());
}

absl::Status RehearsePushUpdate(push::v1::UpdatePushRequest request, Client* client) {
  // No settings have this version, and it is the last thing that the node checks.
  request.set_expected_version(UINT64_MAX);
  const absl::Status status = SendPushUpdate(request, client).status();
  return absl::IsAborted(status) ? absl::OkStatus() : status;
}

absl::StatusOr<PushSecretMessages> SendPushRotation(const PushRotationRequest& rotation,
                                                    Client* client) {
  if (!rotation.subscriber.has_value()) {
    return CallPushRotation<push::v1::RotatePushSecretResponse>(
        "RotatePushSecret", push::v1::RotatePushSecretRequest(), rotation, client);
  }
  push::v1::RotateSubscriberSecretRequest request;
  request.set_subscriber(*rotation.subscriber);
  absl::StatusOr<PushSecretMessages> secrets =
      CallPushRotation<push::v1::RotateSubscriberSecretResponse>("RotateSubscriberSecret", request,
                                                                 rotation, client);
  if (absl::IsUnimplemented(secrets.status())) return NodeTooOldForPush("a subscriber's secret");
  return secrets;
}

absl::Status AddNoRetryStatuses(const std::string& text, push::v1::PushSettings* settings) {
  if (text == "none") return absl::OkStatus();
  for (const absl::string_view word : absl::StrSplit(text, ',')) {
    uint32_t status = 0;
    if (!absl::SimpleAtoi(word, &status)) {
      return absl::InvalidArgumentError("takes HTTP statuses such as 410,422, or none");
    }
    settings->add_no_retry_statuses(status);
  }
  return absl::OkStatus();
}

}  // namespace holdfast
