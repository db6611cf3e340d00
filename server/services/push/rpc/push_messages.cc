#include "server/services/push/rpc/push_messages.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "server/api/message_job.h"
#include "server/api/validation.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/settings/push_editor.h"
#include "server/services/push/settings/push_secret.h"
#include "server/services/push/settings/subscriber_secrets.h"

namespace holdfast {
namespace {

using PushMessage = push::v1::PushSettings;

static_assert(push::v1::PUSH_STATE_PENDING == static_cast<int>(SubscriberState::kPending) + 1);
static_assert(push::v1::PUSH_STATE_ACCEPTED == static_cast<int>(SubscriberState::kAccepted) + 1);
static_assert(push::v1::PUSH_STATE_DONE == static_cast<int>(SubscriberState::kDone) + 1);
static_assert(push::v1::PUSH_STATE_FAILED == static_cast<int>(SubscriberState::kFailed) + 1);
static_assert(push::v1::PUSH_STATE_SKIPPED == static_cast<int>(SubscriberState::kSkipped) + 1);

// Protobuf refuses a string that is not UTF-8, and a receiver may answer any bytes.
std::string PushTextOf(const std::string& bytes) {
  return IsUtf8(bytes) ? bytes : Printable(bytes);
}

PushSubscriber SubscriberOfMessage(const push::v1::Subscriber& message) {
  PushSubscriber subscriber = {
      .name = message.name(), .url = message.url(), .queue = message.queue()};
  absl::StripAsciiWhitespace(&subscriber.url);
  for (const auto& [name, value] : message.headers()) subscriber.headers.push_back({name, value});
  // A map has no order, but a repeated request must give the same settings.
  std::ranges::sort(subscriber.headers, {}, &PushHeader::name);
  for (const push::v1::AttributeMatch& match : message.match()) {
    AttributeCondition& condition = subscriber.match.emplace_back();
    condition.attribute = match.attribute();
    condition.values.assign(match.values().begin(), match.values().end());
    condition.prefixes.assign(match.prefixes().begin(), match.prefixes().end());
  }
  return subscriber;
}

// URLs that differ only in their credentials or queries are numbered.
void NameSubscribers(std::vector<PushSubscriber>* subscribers) {
  constexpr size_t kNumberBytesMax = 4;
  std::set<std::string> taken;
  for (const PushSubscriber& subscriber : *subscribers) taken.insert(subscriber.name);
  for (PushSubscriber& subscriber : *subscribers) {
    if (!subscriber.name.empty()) continue;
    const std::string stem =
        subscriber.url.empty() ? subscriber.queue : DefaultNameOfUrl(subscriber.url);
    subscriber.name = stem.substr(0, kSubscriberNameBytesMax);
    for (int number = 2; !taken.insert(subscriber.name).second; ++number) {
      subscriber.name =
          absl::StrCat(stem.substr(0, kSubscriberNameBytesMax - kNumberBytesMax), "#", number);
    }
  }
}

Violation ReadPushSubscribers(const PushMessage& message, PushSettings* out) {
  if (static_cast<size_t>(message.subscribers_size()) > kSubscribersMax) {
    return MakeViolation("subscribers", absl::StrCat("has ", message.subscribers_size(),
                                                     " entries, more than ", kSubscribersMax));
  }
  out->subscribers.clear();
  for (const push::v1::Subscriber& each : message.subscribers()) {
    PushSubscriber subscriber = SubscriberOfMessage(each);
    if (std::ranges::count(out->subscribers, subscriber) > 0) {
      return MakeViolation(absl::StrCat("subscribers[", out->subscribers.size(), "]"),
                           "is the same as an earlier subscriber");
    }
    out->subscribers.push_back(std::move(subscriber));
  }
  NameSubscribers(&out->subscribers);
  return nullptr;
}

Violation ReadPushMode(const PushMessage& message, PushSettings* out) {
  if (!push::v1::PushMode_IsValid(message.mode())) {
    return MakeViolation("mode", absl::StrCat(static_cast<int>(message.mode()),
                                              " is not a PushMode (MULTICAST, UNICAST)"));
  }
  out->mode =
      message.mode() == push::v1::PUSH_MODE_UNICAST ? PushMode::kUnicast : PushMode::kMulticast;
  return nullptr;
}

Violation ReadPushPace(const PushMessage& message, PushSettings* out) {
  if (!push::v1::PushPace_IsValid(message.pace())) {
    return MakeViolation("pace", absl::StrCat(static_cast<int>(message.pace()),
                                              " is not a PushPace (ADAPTIVE, FIXED)"));
  }
  out->pace = message.pace() == push::v1::PUSH_PACE_FIXED ? PushPace::kFixed : PushPace::kAdaptive;
  return nullptr;
}

Violation ReadPushAckLater(const PushMessage& message, PushSettings* out) {
  out->ack_later = message.ack_later();
  return nullptr;
}

// CheckSpan would show the value in seconds and nanoseconds.
Violation ReadPushSpan(const char* field, const google::protobuf::Duration& span,
                       const SpanRange& range, LogDuration* out) {
  if (CheckSpan(field, span, range, out) == nullptr) return nullptr;
  return PushSpanViolation(field, range);
}

Violation ReadPushAckTime(const PushMessage& message, PushSettings* out) {
  return ReadPushSpan("ack_time", message.ack_time(), kPushAckTimeRange, &out->ack_time);
}

Violation ReadPushTimeout(const PushMessage& message, PushSettings* out) {
  Violation violation =
      ReadPushSpan("timeout", message.timeout(), kPushTimeoutRange, &out->timeout);
  if (out->timeout == LogDuration()) out->timeout = PushSettings().timeout;
  return violation;
}

Violation ReadPushConcurrency(const PushMessage& message, PushSettings* out) {
  out->concurrency =
      message.concurrency() == 0 ? PushSettings().concurrency : message.concurrency();
  return nullptr;
}

Violation ReadPushErrorQueue(const PushMessage& message, PushSettings* out) {
  out->error_queue = message.error_queue();
  return nullptr;
}

Violation CheckIronNamePart(const char* field, const std::string& text) {
  constexpr size_t kBytesMax = 255;
  if (!text.empty() && text.size() <= kBytesMax) return nullptr;
  return MakeViolation(field, absl::StrCat("must have 1..", kBytesMax, " bytes"));
}

Violation ReadPushIronMq(const PushMessage& message, PushSettings* out) {
  out->iron_project = message.ironmq().project();
  out->iron_queue = message.ironmq().name();
  if (!message.has_ironmq()) return nullptr;
  if (auto violation = CheckIronNamePart("ironmq.project", out->iron_project)) return violation;
  return CheckIronNamePart("ironmq.name", out->iron_queue);
}

Violation ReadPushSendAttributes(const PushMessage& message, PushSettings* out) {
  out->send_attributes = message.send_attributes();
  return nullptr;
}

Violation ReadPushNoRetryStatuses(const PushMessage& message, PushSettings* out) {
  std::set<uint32_t> statuses;
  for (const uint32_t status : message.no_retry_statuses()) {
    if (status < kNoRetryStatusMin || status > kNoRetryStatusMax) {
      return MakeViolation(
          "no_retry_statuses",
          absl::StrCat(status, " is outside of ", kNoRetryStatusMin, "..", kNoRetryStatusMax));
    }
    statuses.insert(status);
  }
  out->no_retry_statuses.assign(statuses.begin(), statuses.end());
  return nullptr;
}

Violation ReadPushSecretPerSubscriber(const PushMessage& message, PushSettings* out) {
  out->secret_per_subscriber = message.secret_per_subscriber();
  return nullptr;
}

bool IsNonZeroSpan(const google::protobuf::Duration& span) {
  return span.seconds() != 0 || span.nanos() != 0;
}

struct SettablePushField {
  const char* name;
  bool (*is_set)(const PushMessage&);  // null: only a mask that names the field changes it
  Violation (*read)(const PushMessage&, PushSettings*);
  // Clients of level 6 send "*" without knowing the later fields, and must not clear them.
  bool is_cleared_by_star = true;
};
constexpr SettablePushField kSettablePushFields[] = {
    {"subscribers", [](const PushMessage& in) { return !in.subscribers().empty(); },
     ReadPushSubscribers},
    {"mode", [](const PushMessage& in) { return in.mode() != push::v1::PUSH_MODE_UNSPECIFIED; },
     ReadPushMode},
    {"ack_later", [](const PushMessage& in) { return in.ack_later(); }, ReadPushAckLater},
    {"ack_time", [](const PushMessage& in) { return IsNonZeroSpan(in.ack_time()); },
     ReadPushAckTime},
    {"timeout", [](const PushMessage& in) { return IsNonZeroSpan(in.timeout()); }, ReadPushTimeout},
    {"concurrency", [](const PushMessage& in) { return in.concurrency() != 0; },
     ReadPushConcurrency},
    {"error_queue", nullptr, ReadPushErrorQueue, false},
    {"ironmq", nullptr, ReadPushIronMq, false},
    {"send_attributes", [](const PushMessage& in) { return in.send_attributes(); },
     ReadPushSendAttributes, false},
    {"no_retry_statuses", [](const PushMessage& in) { return !in.no_retry_statuses().empty(); },
     ReadPushNoRetryStatuses, false},
    {"secret_per_subscriber", [](const PushMessage& in) { return in.secret_per_subscriber(); },
     ReadPushSecretPerSubscriber, false},
    {"pace", [](const PushMessage& in) { return in.pace() != push::v1::PUSH_PACE_UNSPECIFIED; },
     ReadPushPace, false}};

Violation CheckPushMask(const google::protobuf::FieldMask& mask) {
  for (int i = 0; i < mask.paths_size(); ++i) {
    const std::string& path = mask.paths(i);
    const auto is_named = [&path](const SettablePushField& field) { return path == field.name; };
    if (path == "*" || std::ranges::any_of(kSettablePushFields, is_named)) continue;
    std::string names;
    for (const SettablePushField& field : kSettablePushFields) {
      absl::StrAppend(&names, names.empty() ? "" : ", ", field.name);
    }
    return MakeViolation(absl::StrCat("update_mask.paths[", i, "]"),
                         absl::StrCat("must be ", names, " or *"));
  }
  return nullptr;
}

Violation ReadPushFields(const push::v1::UpdatePushRequest& request, PushSettings* settings) {
  const auto& paths = request.update_mask().paths();
  const auto has = [&paths](const char* path) {
    return std::find(paths.begin(), paths.end(), path) != paths.end();
  };
  for (const SettablePushField& field : kSettablePushFields) {
    const bool is_set = field.is_set != nullptr && field.is_set(request.settings());
    const bool is_wanted = has(field.name) || (has("*") && field.is_cleared_by_star) ||
                           (is_set && (paths.empty() || has("*")));
    if (!is_wanted) continue;
    if (Violation violation = field.read(request.settings(), settings)) return violation;
  }
  return CheckPushSettings(*settings, request.queue());
}

Violation ReadSubscriberSecrets(const push::v1::UpdatePushRequest& request,
                                PushSettings* settings) {
  constexpr char kField[] = "subscriber_secrets";
  for (const auto& [name, text] : request.subscriber_secrets()) {
    if (!settings->secret_per_subscriber) {
      return MakeViolation(kField, "needs the setting secret_per_subscriber");
    }
    std::vector<PushSecret>* const secrets = SecretsOfSubscriber(name, settings);
    // The key is not quoted, since it may be a whole URL or the secret itself.
    if (secrets == nullptr) {
      return MakeViolation(kField, "has a key that is not the name of a subscriber with a URL");
    }
    absl::StatusOr<std::string> key = ParsePushSecret(text);
    if (!key.ok()) {
      return MakeViolation(kField, absl::StrCat("has a secret that ", key.status().message()));
    }
    secrets->assign(1, PushSecret{.key = *std::move(key)});
  }
  return nullptr;
}

}  // namespace

Violation ApplyPushUpdate(const push::v1::UpdatePushRequest& request, PushSettings* settings) {
  if (Violation violation = CheckPushMask(request.update_mask())) return violation;
  if (Violation violation = ReadPushFields(request, settings)) {
    violation->field.insert(0, "settings.");
    return violation;
  }
  if (Violation violation = ReadSubscriberSecrets(request, settings)) return violation;
  if (request.secret().empty()) return nullptr;
  settings->secrets = {PushSecret()};
  return ReadPushSecretField(request.secret(), &settings->secrets[0].key);
}

Violation ReadPutSubscriber(const push::v1::PutSubscriberRequest& request, PushSubscriber* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (!request.has_subscriber()) return MakeViolation("subscriber", "is required");
  std::vector<PushSubscriber> one = {SubscriberOfMessage(request.subscriber())};
  NameSubscribers(&one);
  *out = std::move(one.front());
  Violation violation = CheckPushSubscriber(*out, request.queue());
  if (violation != nullptr) violation->field.insert(0, "subscriber.");
  return violation;
}

Violation ReadPushSecretField(const std::string& text, std::string* key) {
  absl::StatusOr<std::string> parsed = ParsePushSecret(text);
  if (!parsed.ok()) return MakeViolation("secret", std::string(parsed.status().message()));
  *key = *std::move(parsed);
  return nullptr;
}

void FillPushSettings(const PushSettings& settings, LogTime now, LogDuration shift,
                      push::v1::PushSettings* out) {
  for (const PushSubscriber& subscriber : settings.subscribers) {
    FillPushSubscriber(subscriber, now, shift, out->add_subscribers());
  }
  out->set_mode(settings.mode == PushMode::kUnicast ? push::v1::PUSH_MODE_UNICAST
                                                    : push::v1::PUSH_MODE_MULTICAST);
  out->set_ack_later(settings.ack_later);
  if (settings.ack_time != LogDuration()) FillSpan(settings.ack_time, out->mutable_ack_time());
  FillSpan(settings.timeout, out->mutable_timeout());
  out->set_concurrency(settings.concurrency);
  FillPushSecrets(settings.secrets, now, shift, out->mutable_secrets());
  out->set_error_queue(settings.error_queue);
  if (!settings.iron_project.empty()) {
    out->mutable_ironmq()->set_project(PushTextOf(settings.iron_project));
    out->mutable_ironmq()->set_name(PushTextOf(settings.iron_queue));
  }
  out->set_send_attributes(settings.send_attributes);
  for (const uint32_t status : settings.no_retry_statuses) out->add_no_retry_statuses(status);
  out->set_secret_per_subscriber(settings.secret_per_subscriber);
  if (settings.pace == PushPace::kFixed) out->set_pace(push::v1::PUSH_PACE_FIXED);
}

void FillPushSubscriber(const PushSubscriber& subscriber, LogTime now, LogDuration shift,
                        push::v1::Subscriber* out) {
  out->set_name(subscriber.name);
  out->set_url(PushTextOf(subscriber.url));
  out->set_queue(subscriber.queue);
  for (const PushHeader& header : subscriber.headers) {
    (*out->mutable_headers())[header.name] = PushTextOf(header.value);
  }
  FillPushSecrets(subscriber.secrets, now, shift, out->mutable_secrets());
  for (const AttributeCondition& condition : subscriber.match) {
    push::v1::AttributeMatch* const match = out->add_match();
    match->set_attribute(PushTextOf(condition.attribute));
    for (const std::string& value : condition.values) match->add_values(PushTextOf(value));
    for (const std::string& prefix : condition.prefixes) match->add_prefixes(PushTextOf(prefix));
  }
}

void FillPushSecrets(const std::vector<PushSecret>& secrets, LogTime now, LogDuration shift,
                     google::protobuf::RepeatedPtrField<push::v1::PushSecret>* out) {
  for (const PushSecret& secret : secrets) {
    if (!StillSigns(secret, now)) continue;
    push::v1::PushSecret* const message = out->Add();
    if (!secret.key.empty()) message->set_secret(PushSecretText(secret.key));
    if (secret.expires != LogTime())
      FillTime(secret.expires, shift, message->mutable_expire_time());
  }
}

void FillPushStatus(const SubscriberStatus& status, LogDuration shift, push::v1::PushStatus* out) {
  out->set_subscriber(status.name);
  out->set_state(static_cast<push::v1::PushState>(static_cast<int>(status.state) + 1));
  out->set_tries(status.tries);
  out->set_status_code(status.status_code);
  out->set_message(PushTextOf(status.message));
  if (status.last_try != LogTime()) FillTime(status.last_try, shift, out->mutable_last_try_time());
  const bool is_open =
      status.state == SubscriberState::kPending || status.state == SubscriberState::kAccepted;
  if (is_open && status.due != LogTime()) FillTime(status.due, shift, out->mutable_due_time());
}

}  // namespace holdfast
