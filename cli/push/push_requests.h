// The calls that change push settings, for every command that makes them.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_PUSH_PUSH_REQUESTS_H_
#define HOLDFAST_CLI_PUSH_PUSH_REQUESTS_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

using PushSecretMessages = google::protobuf::RepeatedPtrField<push::v1::PushSecret>;

inline std::string PushMethodPath(const char* method) {
  return std::string("/holdfast.push.v1.Push/") + method;
}

absl::StatusOr<push::v1::UpdatePushResponse> SendPushUpdate(
    const push::v1::UpdatePushRequest& request, Client* client);
// Asks the node whether it would accept the request, and changes nothing.
absl::Status RehearsePushUpdate(push::v1::UpdatePushRequest request, Client* client);

struct PushRotationRequest {
  std::string queue;
  std::optional<std::string> subscriber = std::nullopt;  // nullopt: the queue's secret
  std::string secret;
  std::optional<absl::Duration> keep_old = std::nullopt;
};
// Returns all secrets of the queue or the subscriber, the new one first.
absl::StatusOr<PushSecretMessages> SendPushRotation(const PushRotationRequest& rotation,
                                                    Client* client);

// Adds the statuses in "410,422" to `settings`, or nothing for "none". The node checks their range.
absl::Status AddNoRetryStatuses(const std::string& text, push::v1::PushSettings* settings);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_PUSH_REQUESTS_H_
