#include "cli/apply/applied_settings.h"

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "cli/flags/label_flags.h"
#include "queue/model/labels.h"
#include "queue/model/state_hash.h"

namespace holdfast {
namespace {

constexpr size_t kAppliedHashChars = 8;
static_assert(AppliedSettings::kSettingsMax * kAppliedHashChars <= kLabelValueBytesMax);

std::string HashOfAppliedSetting(const AppliedSetting& setting) {
  std::string bytes;
  PutFixed64(&bytes,
             RecordHash(0).Add(setting.section).Add(setting.key).Add(setting.value).Finish());
  return absl::WebSafeBase64Escape(bytes).substr(0, kAppliedHashChars);
}

}  // namespace

AppliedSettings::AppliedSettings(const v1::Queue& queue) {
  const auto label = queue.labels().find(kAppliedLabel);
  if (label == queue.labels().end()) return;
  for (size_t at = 0; at < label->second.size(); at += kAppliedHashChars) {
    hashes_.insert(label->second.substr(at, kAppliedHashChars));
  }
}

bool AppliedSettings::Has(const AppliedSetting& setting) const {
  return hashes_.contains(HashOfAppliedSetting(setting));
}

void AppliedSettings::Add(const AppliedSetting& setting) {
  if (hashes_.size() < kSettingsMax) hashes_.insert(HashOfAppliedSetting(setting));
}

std::string AppliedSettings::Text() const { return absl::StrJoin(hashes_, ""); }

absl::Status AppliedSettings::Store(const std::string& queue, Client* client) const {
  constexpr int kTries = 10;
  constexpr size_t kSpareLabels = 20;  // for users, SQS and pushes
  absl::Status status = absl::AbortedError("");
  for (int tries = 0; tries < kTries && absl::IsAborted(status); ++tries) {
    const absl::StatusOr<v1::Queue> stored = client->GetQueue(queue);
    if (absl::IsNotFound(stored.status())) return absl::OkStatus();
    RETURN_IF_ERROR(stored.status());
    v1::UpdateQueueRequest request;
    request.mutable_queue()->set_name(queue);
    auto& labels = *request.mutable_queue()->mutable_labels();
    labels = stored->labels();
    if (labels.count(kAppliedLabel) == 0 && labels.size() + kSpareLabels > kLabelsMax) {
      return absl::OkStatus();
    }
    labels[kAppliedLabel] = Text();
    request.mutable_update_mask()->add_paths("labels");
    request.set_expected_revision(stored->revision());
    status = client->Call(&v1::Holdfast::Stub::UpdateQueue, request).status();
  }
  return status;
}

}  // namespace holdfast
