#include "server/engine/codec/push_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/coding.h"
#include "server/engine/codec/field_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kPushCodecVersion = 1;
constexpr uint8_t kPushSendsAttributes = 1;
constexpr uint8_t kPushHasSecretPerSubscriber = 2;
constexpr uint8_t kPushHasFilters = 4;
constexpr uint8_t kPushHasFixedPace = 8;
constexpr uint8_t kPushHasCreators = 16;
constexpr uint8_t kPushFlagsKnown = 31;

bool ReadPushText(ByteReader* in, std::string* text, size_t bytes_max = SIZE_MAX) {
  std::string_view bytes;
  if (!in->Bytes(&bytes) || bytes.size() > bytes_max) return false;
  *text = bytes;
  return true;
}

void PutPushPart(std::string* out, const PushHeader& header) {
  PutBytes(out, header.name);
  PutBytes(out, header.value);
}
bool ReadPushPart(ByteReader* in, PushHeader* header) {
  return ReadPushText(in, &header->name) && ReadPushText(in, &header->value);
}

void PutPushPart(std::string* out, const PushSecret& secret) {
  PutBytes(out, secret.key);
  field_codec::Put(out, secret.expires);
}
bool ReadPushPart(ByteReader* in, PushSecret* secret) {
  return ReadPushText(in, &secret->key) && field_codec::Read(in, &secret->expires);
}

void PutPushPart(std::string* out, const SubscriberStatus& status) {
  CHECK(status.name.size() <= kSubscriberNameBytesMax &&
        status.message.size() <= kStatusMessageBytesMax);
  PutBytes(out, status.name);
  field_codec::PutEnum(out, status.state);
  field_codec::PutEach(out, uint64_t{status.tries}, uint64_t{status.failures},
                       uint64_t{status.status_code}, status.last_try, status.due,
                       status.put_off_since, status.token);
  PutBytes(out, status.message);
}
bool ReadPushPart(ByteReader* in, SubscriberStatus* status) {
  return ReadPushText(in, &status->name, kSubscriberNameBytesMax) &&
         field_codec::ReadEnum(in, SubscriberState::kSkipped, &status->state) &&
         field_codec::ReadEach(in, &status->tries, &status->failures, &status->status_code,
                               &status->last_try, &status->due, &status->put_off_since,
                               &status->token) &&
         ReadPushText(in, &status->message, kStatusMessageBytesMax);
}

void PutPushTexts(std::string* out, const std::vector<std::string>& texts) {
  field_codec::Put(out, texts.size());
  for (const std::string& text : texts) PutBytes(out, text);
}
bool ReadPushTexts(ByteReader* in, size_t bound, std::vector<std::string>* texts) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, bound, 1, &count)) return false;
  texts->resize(count);
  return std::ranges::all_of(*texts, [in](std::string& text) { return ReadPushText(in, &text); });
}

void PutPushPart(std::string* out, const AttributeCondition& condition) {
  CHECK_LE(condition.values.size() + condition.prefixes.size(), kMatchItemsMax);
  PutBytes(out, condition.attribute);
  PutPushTexts(out, condition.values);
  PutPushTexts(out, condition.prefixes);
}
bool ReadPushPart(ByteReader* in, AttributeCondition* condition) {
  return ReadPushText(in, &condition->attribute) &&
         ReadPushTexts(in, kMatchItemsMax, &condition->values) &&
         ReadPushTexts(in, kMatchItemsMax - condition->values.size(), &condition->prefixes);
}

void PutPushPart(std::string* out, const PushSubscriber& subscriber);
bool ReadPushPart(ByteReader* in, PushSubscriber* subscriber);

template <class Part>
void PutPushParts(std::string* out, const std::vector<Part>& parts, size_t bound) {
  CHECK_LE(parts.size(), bound);
  field_codec::Put(out, parts.size());
  for (const Part& part : parts) PutPushPart(out, part);
}
template <class Part>
bool ReadPushParts(ByteReader* in, size_t bound, std::vector<Part>* parts) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, bound, 2, &count)) return false;
  parts->resize(count);
  return std::all_of(parts->begin(), parts->end(),
                     [in](Part& part) { return ReadPushPart(in, &part); });
}

void PutPushPart(std::string* out, const PushSubscriber& subscriber) {
  CHECK_LE(subscriber.name.size(), kSubscriberNameBytesMax);
  PutBytes(out, subscriber.name);
  PutBytes(out, subscriber.url);
  PutBytes(out, subscriber.queue);
  PutPushParts(out, subscriber.headers, kSubscriberHeadersMax);
}
bool ReadPushPart(ByteReader* in, PushSubscriber* subscriber) {
  return ReadPushText(in, &subscriber->name, kSubscriberNameBytesMax) &&
         ReadPushText(in, &subscriber->url) && ReadPushText(in, &subscriber->queue) &&
         ReadPushParts(in, kSubscriberHeadersMax, &subscriber->headers);
}

bool ReadPushCodecVersion(ByteReader* in) {
  uint8_t version = 0;
  return in->Fixed8(&version) && version == kPushCodecVersion;
}

size_t PushPrefixBytesOf(std::string_view bytes) {
  const bool has_prefix =
      bytes.starts_with(kPushOptionsPrefix) || bytes.starts_with(kPushLevel8Prefix);
  return has_prefix ? kPushOptionsPrefix.size() : 0;
}

// The fields before the subscribers.
bool ReadPushHead(ByteReader* in, PushSettings* settings) {
  uint8_t ack_later = 0;
  if (!ReadPushCodecVersion(in) ||
      !field_codec::ReadEnum(in, PushMode::kUnicast, &settings->mode) ||
      !field_codec::ReadFlags(in, 1, &ack_later)) {
    return false;
  }
  settings->ack_later = ack_later != 0;
  return field_codec::ReadEach(in, &settings->ack_time, &settings->timeout, &settings->concurrency);
}

bool HasSubscriberCreators(const PushSettings& settings) {
  return std::ranges::any_of(settings.subscribers,
                             [](const PushSubscriber& each) { return !each.creator.empty(); });
}

bool HasLevel8PushOptions(const PushSettings& settings) {
  return settings.pace == PushPace::kFixed || HasSubscriberCreators(settings);
}

bool HasPushOptions(const PushSettings& settings) {
  return HasLevel8PushOptions(settings) || settings.send_attributes ||
         settings.secret_per_subscriber || !settings.no_retry_statuses.empty() ||
         std::ranges::any_of(settings.subscribers, HasFilter);
}

std::string_view PrefixOfPushSettings(const PushSettings& settings) {
  if (HasLevel8PushOptions(settings)) return kPushLevel8Prefix;
  return HasPushOptions(settings) ? kPushOptionsPrefix : "";
}

void PutPushOptions(std::string* out, const PushSettings& settings) {
  const bool has_filters = std::ranges::any_of(settings.subscribers, HasFilter);
  const bool has_creators = HasSubscriberCreators(settings);
  const int flags = (has_filters ? kPushHasFilters : 0) | (has_creators ? kPushHasCreators : 0) |
                    (settings.pace == PushPace::kFixed ? kPushHasFixedPace : 0) |
                    (settings.send_attributes ? kPushSendsAttributes : 0) |
                    (settings.secret_per_subscriber ? kPushHasSecretPerSubscriber : 0);
  PutFixed8(out, static_cast<uint8_t>(flags));
  field_codec::Put(out, settings.no_retry_statuses.size());
  for (const uint32_t status : settings.no_retry_statuses) field_codec::Put(out, uint64_t{status});
  for (const PushSubscriber& subscriber : settings.subscribers) {
    if (settings.secret_per_subscriber) PutPushParts(out, subscriber.secrets, kPushSecretsMax);
    if (has_filters) PutPushParts(out, subscriber.match, kFilterAttributesMax);
    if (has_creators) PutBytes(out, subscriber.creator);
  }
}
bool ReadPushOptions(ByteReader* in, PushSettings* settings) {
  uint8_t flags = 0;
  uint64_t count = 0;
  if (!field_codec::ReadFlags(in, kPushFlagsKnown, &flags) ||
      !field_codec::ReadCount(in, kNoRetryStatusMax - kNoRetryStatusMin + 1, 2, &count)) {
    return false;
  }
  settings->send_attributes = (flags & kPushSendsAttributes) != 0;
  settings->secret_per_subscriber = (flags & kPushHasSecretPerSubscriber) != 0;
  if ((flags & kPushHasFixedPace) != 0) settings->pace = PushPace::kFixed;
  settings->no_retry_statuses.resize(count);
  uint32_t least = kNoRetryStatusMin;
  for (uint32_t& status : settings->no_retry_statuses) {
    if (!field_codec::Read(in, &status) || status < least || status > kNoRetryStatusMax) {
      return false;
    }
    least = status + 1;
  }
  const bool has_filters = (flags & kPushHasFilters) != 0;
  const bool has_creators = (flags & kPushHasCreators) != 0;
  for (PushSubscriber& each : settings->subscribers) {
    if ((settings->secret_per_subscriber && !ReadPushParts(in, kPushSecretsMax, &each.secrets)) ||
        (has_filters && !ReadPushParts(in, kFilterAttributesMax, &each.match)) ||
        (has_creators && !ReadPushText(in, &each.creator))) {
      return false;
    }
  }
  return HasPushOptions(*settings) && has_creators == HasSubscriberCreators(*settings) &&
         has_filters == std::ranges::any_of(settings->subscribers, HasFilter);
}

}  // namespace

std::string EncodePushSettings(const PushSettings& settings) {
  std::string out(PrefixOfPushSettings(settings));
  PutFixed8(&out, kPushCodecVersion);
  field_codec::PutEnum(&out, settings.mode);
  PutFixed8(&out, settings.ack_later ? 1 : 0);
  field_codec::PutEach(&out, settings.ack_time, settings.timeout, uint64_t{settings.concurrency});
  PutPushParts(&out, settings.subscribers, kSubscribersMax);
  PutPushParts(&out, settings.secrets, kPushSecretsMax);
  PutBytes(&out, settings.iron_project);
  PutBytes(&out, settings.iron_queue);
  PutBytes(&out, settings.error_queue);
  if (HasPushOptions(settings)) PutPushOptions(&out, settings);
  return out;
}

absl::StatusOr<PushSettings> DecodePushSettings(std::string_view bytes) {
  const bool has_options = PushPrefixBytesOf(bytes) > 0;
  ByteReader in(bytes.substr(PushPrefixBytesOf(bytes)));
  PushSettings settings;
  if (!ReadPushHead(&in, &settings) ||
      !ReadPushParts(&in, kSubscribersMax, &settings.subscribers) ||
      !ReadPushParts(&in, kPushSecretsMax, &settings.secrets) ||
      !ReadPushText(&in, &settings.iron_project) || !ReadPushText(&in, &settings.iron_queue) ||
      !ReadPushText(&in, &settings.error_queue) ||
      (has_options && !ReadPushOptions(&in, &settings)) || !in.Done() ||
      !bytes.starts_with(PrefixOfPushSettings(settings))) {
    return absl::DataLossError("the push settings are malformed");
  }
  return settings;
}

bool HasPushSubscribers(std::string_view bytes) {
  ByteReader in(bytes.substr(PushPrefixBytesOf(bytes)));
  PushSettings head;
  uint64_t count = 0;
  return !ReadPushHead(&in, &head) || !field_codec::Read(&in, &count) || count > 0;
}

std::string EncodePushStatuses(const PushStatuses& statuses) {
  std::string out;
  PutFixed8(&out, kPushCodecVersion);
  field_codec::Put(&out, uint64_t{statuses.kicks});
  PutPushParts(&out, statuses.subscribers, kSubscribersMax);
  return out;
}

absl::StatusOr<PushStatuses> DecodePushStatuses(std::string_view bytes) {
  ByteReader in(bytes);
  PushStatuses statuses;
  if (bytes.empty() || (ReadPushCodecVersion(&in) && field_codec::Read(&in, &statuses.kicks) &&
                        ReadPushParts(&in, kSubscribersMax, &statuses.subscribers) && in.Done())) {
    return statuses;
  }
  return absl::DataLossError("the push statuses are malformed");
}

}  // namespace holdfast
