// The calls that change push settings, for every command that makes them. If the node is too old
// for a part of a request, they change nothing and fail with UNIMPLEMENTED.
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

absl::Status NodeTooOldForPush(const std::string& feature);
// Replaces the UNIMPLEMENTED of a node without the service Push by a message that says what to do.
absl::Status NamingANodeWithoutPush(const absl::Status& status);
// Fails if the node has only the settings of version 0.2. Needs no permission.
absl::Status CheckNodeKnowsNewerPush(const std::string& feature, Client* client);
bool HasPushFilters(const push::v1::PushSettings& settings);
// Fails if a subscriber has a filter, and the node would ignore it. Needs no permission.
absl::Status CheckNodeKnowsFilters(const push::v1::PushSettings& settings, Client* client);
// The paths of the mask that version 0.2 rejects, with commas between them.
std::string NewerPushPathsOf(const push::v1::UpdatePushRequest& request);

// REQUIRES: the mask names each setting that version 0.2 lacks. That version rejects such a path,
// but it would ignore the field.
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
