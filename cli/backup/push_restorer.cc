#include "cli/backup/push_restorer.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/push_flags.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/rpc/push_messages.h"

namespace holdfast {
namespace {

// It has the oldest secret that still signs. `settings.secrets` has all of them.
push::v1::UpdatePushRequest SavedPushRequest(const std::string& queue,
                                             const PushSettings& settings) {
  push::v1::UpdatePushRequest request;
  request.set_queue(queue);
  request.mutable_update_mask()->add_paths("*");
  FillPushSettings(settings,
                   LogTime::FromMicros(static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()))),
                   LogDuration(), request.mutable_settings());
  const auto& secrets = request.settings().secrets();
  if (!secrets.empty()) request.set_secret(secrets.rbegin()->secret());
  return request;
}

// Repeats the rotations that are still under way, from the oldest.
absl::Status RestoreNewerSecrets(const push::v1::UpdatePushRequest& saved, Client* client) {
  constexpr int64_t kKeepOldSecondsMax = int64_t{30} * 86'400;
  const auto& secrets = saved.settings().secrets();
  for (int old = secrets.size() - 1; old > 0; --old) {
    push::v1::RotatePushSecretRequest request;
    request.set_queue(saved.queue());
    request.set_secret(secrets[old - 1].secret());
    const int64_t left = secrets[old].expire_time().seconds() - absl::ToUnixSeconds(absl::Now());
    request.mutable_keep_old()->set_seconds(std::clamp<int64_t>(left, 0, kKeepOldSecondsMax));
    RETURN_IF_ERROR(
        client
            ->Call<push::v1::RotatePushSecretResponse>(PushMethodPath("RotatePushSecret"), request)
            .status());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PushRestorer::Check(const QueueRecord& queue) const {
  ASSIGN_OR_RETURN(const PushSettings settings, DecodePushSettings(queue.push->settings));
  return RehearsePushUpdate(SavedPushRequest(queue.name, settings), client_);
}

absl::Status PushRestorer::Restore(const QueueRecord& queue) {
  ASSIGN_OR_RETURN(const PushSettings settings, DecodePushSettings(queue.push->settings));
  if (pushes_ == RestoredPushes::kPause && PushesToUrls(queue)) {
    v1::PauseQueueRequest pause;
    pause.set_queue(queue.name);
    pause.set_allow_missing(true);
    pause.set_reason(kRestoredPushReason);
    RETURN_IF_ERROR(client_->Call(&v1::Holdfast::Stub::PauseQueue, pause).status());
    paused_queues_.push_back(queue.name);
  }
  if (!settings.iron_project.empty()) iron_queues_.push_back(queue.name);
  const push::v1::UpdatePushRequest request = SavedPushRequest(queue.name, settings);
  RETURN_IF_ERROR(
      client_->Call<push::v1::UpdatePushResponse>(PushMethodPath("UpdatePush"), request).status());
  return RestoreNewerSecrets(request, client_);
}

}  // namespace holdfast
