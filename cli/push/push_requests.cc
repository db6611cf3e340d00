#include "cli/push/push_requests.h"

#include <cstdint>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/status_macros.h"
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

absl::StatusOr<push::v1::UpdatePushResponse> SendPushUpdate(
    const push::v1::UpdatePushRequest& request, Client* client) {
  return client->Call<push::v1::UpdatePushResponse>(PushMethodPath("UpdatePush"), request);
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
  return CallPushRotation<push::v1::RotateSubscriberSecretResponse>("RotateSubscriberSecret",
                                                                    request, rotation, client);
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
