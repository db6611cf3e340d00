#include "cli/backup/push_restorer.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/push/push_requests.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/rpc/push_messages.h"

namespace holdfast {
namespace {

// It sets the oldest secrets that still sign. Its `settings` have all of them.
absl::StatusOr<push::v1::UpdatePushRequest> SavedPushRequest(const QueueRecord& queue) {
  ASSIGN_OR_RETURN(const PushSettings settings, DecodePushSettings(queue.push->settings));
  push::v1::UpdatePushRequest request;
  request.set_queue(queue.name);
  request.mutable_update_mask()->add_paths("*");
  FillPushSettings(settings,
                   LogTime::FromMicros(static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()))),
                   LogDuration(), request.mutable_settings());
  const auto name = [&request](const char* path) {
    request.mutable_update_mask()->add_paths(path);
  };
  if (!settings.iron_project.empty()) name("ironmq");
  if (!settings.error_queue.empty()) name("error_queue");
  if (settings.send_attributes) name("send_attributes");
  if (!settings.no_retry_statuses.empty()) name("no_retry_statuses");
  if (settings.secret_per_subscriber) name("secret_per_subscriber");
  if (settings.pace == PushPace::kFixed) name("pace");
  if (const auto& secrets = request.settings().secrets(); !secrets.empty()) {
    // The queue's secrets cannot be rotated while they sign nothing.
    request.set_secret(secrets[settings.secret_per_subscriber ? 0 : secrets.size() - 1].secret());
  }
  for (const push::v1::Subscriber& each : request.settings().subscribers()) {
    if (each.secrets().empty()) continue;
    (*request.mutable_subscriber_secrets())[each.name()] = each.secrets().rbegin()->secret();
  }
  return request;
}

// Repeats the rotations that are still under way, from the oldest.
absl::Status RestoreNewerSecrets(const std::string& queue,
                                 const std::optional<std::string>& subscriber,
                                 const PushSecretMessages& secrets, Client* client) {
  constexpr int64_t kKeepOldSecondsMax = int64_t{30} * 86'400;
  for (int old = secrets.size() - 1; old > 0; --old) {
    const int64_t left = secrets[old].expire_time().seconds() - absl::ToUnixSeconds(absl::Now());
    const PushRotationRequest rotation = {
        .queue = queue,
        .subscriber = subscriber,
        .secret = secrets[old - 1].secret(),
        .keep_old = absl::Seconds(std::clamp<int64_t>(left, 0, kKeepOldSecondsMax))};
    RETURN_IF_ERROR(SendPushRotation(rotation, client).status());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PushRestorer::Check(const QueueRecord& queue) const {
  ASSIGN_OR_RETURN(const auto request, SavedPushRequest(queue));
  return RehearsePushUpdate(request, client_);
}

absl::Status PushRestorer::Restore(const QueueRecord& queue) {
  ASSIGN_OR_RETURN(const auto request, SavedPushRequest(queue));
  if (pushes_ == RestoredPushes::kPause && PushesToUrls(queue)) {
    v1::PauseQueueRequest pause;
    pause.set_queue(queue.name);
    pause.set_allow_missing(true);
    pause.set_reason(kRestoredPushReason);
    RETURN_IF_ERROR(client_->Call(&v1::Holdfast::Stub::PauseQueue, pause).status());
    paused_queues_.push_back(queue.name);
  }
  RETURN_IF_ERROR(SendPushUpdate(request, client_).status());
  const push::v1::PushSettings& saved = request.settings();
  if (!saved.secret_per_subscriber()) {
    return RestoreNewerSecrets(queue.name, std::nullopt, saved.secrets(), client_);
  }
  for (const push::v1::Subscriber& each : saved.subscribers()) {
    RETURN_IF_ERROR(RestoreNewerSecrets(queue.name, each.name(), each.secrets(), client_));
  }
  return absl::OkStatus();
}

}  // namespace holdfast
