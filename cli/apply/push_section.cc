#include "cli/apply/push_section.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "cli/apply/file_keys.h"
#include "cli/apply/secret_value.h"
#include "server/services/push/http/push_header_rules.h"
#include "server/services/push/http/push_url.h"
#include "server/services/push/rpc/push_messages.h"
#include "server/services/push/settings/push_secret.h"

namespace holdfast {
namespace {

using FileSubscriber = push::v1::Subscriber;

FileKeys PushFileKeys() {
  return {{"mode", "mode"},
          {"ack-later", "ack_later"},
          {"ack-time", "ack_time"},
          {"timeout", "timeout"},
          {"concurrency", "concurrency"}};
}

// Also the subscriber's default name.
std::string PublicTargetOf(const FileSubscriber& subscriber) {
  return subscriber.url().empty() ? subscriber.queue() : PushUrlWithoutSecrets(subscriber.url());
}

// The stored subscriber that `wanted` continues, or nullptr. It has the same target, so that a kept
// secret never goes to another receiver. Without a name, it is not among the `taken` ones.
const FileSubscriber* FindStoredSubscriber(const FileSubscriber& wanted,
                                           const push::v1::PushSettings& stored,
                                           const std::set<std::string>& taken) {
  const FileSubscriber* similar = nullptr;
  int matches = 0;
  for (const FileSubscriber& old : stored.subscribers()) {
    if (PublicTargetOf(old) != PublicTargetOf(wanted)) continue;
    if (old.name() == wanted.name()) return &old;
    if (!wanted.name().empty() || taken.contains(old.name())) continue;
    if (old.url() == wanted.url()) return &old;
    similar = &old;
    ++matches;
  }
  return matches == 1 ? similar : nullptr;
}

absl::Status ReadHeadersKey(const YamlNode& headers, const FileSubscriber& old,
                            FileSubscriber* out) {
  RETURN_IF_ERROR(headers.Expect(YamlNode::Kind::kMap));
  for (const YamlNode& header : headers.children) {
    std::optional<std::string> kept;
    for (const auto& [name, text] : old.headers()) {
      if (absl::EqualsIgnoreCase(name, header.key)) kept = text;
    }
    ASSIGN_OR_RETURN(const std::string value, ReadSecretValue(header, kept));
    const absl::Status valid = CheckSubscriberHeader(header.key, value);
    if (!valid.ok()) return header.Error(std::string(valid.message()));
    (*out->mutable_headers())[header.key] = value;
  }
  return absl::OkStatus();
}

absl::Status ReadSubscriberItem(const YamlNode& item, const push::v1::PushSettings& stored,
                                std::set<std::string>* taken, FileSubscriber* out) {
  if (item.kind != YamlNode::Kind::kMap) return item.Error("expected 'url: URL' or 'queue: NAME'");
  RETURN_IF_ERROR(ReadFileKeys(item, FileKeys{FileKey{"name", "name"}, FileKey{"queue", "queue"}},
                               {"url", "headers"}, out));
  const YamlNode* const url = item.Find("url");
  const YamlNode* const keep = url == nullptr ? nullptr : url->Find("keep");
  if (url != nullptr) {
    ASSIGN_OR_RETURN(*out->mutable_url(),
                     keep == nullptr ? ReadSecretValue(*url, std::nullopt) : ReadFileString(*keep));
  }
  const FileSubscriber* const old = FindStoredSubscriber(*out, stored, *taken);
  std::optional<std::string> kept_url;
  if (old != nullptr) {
    // Each job records by name which subscribers have it.
    out->set_name(old->name());
    taken->insert(old->name());
    kept_url = old->url();
  }
  if (keep != nullptr) {
    ASSIGN_OR_RETURN(*out->mutable_url(), ReadSecretValue(*url, kept_url));
  }
  const YamlNode* const headers = item.Find("headers");
  if (headers == nullptr) return absl::OkStatus();
  return ReadHeadersKey(*headers, old == nullptr ? FileSubscriber::default_instance() : *old, out);
}

absl::Status ReadSubscribersKey(const YamlNode& list, const push::v1::PushSettings& stored,
                                push::v1::PushSettings* out) {
  RETURN_IF_ERROR(list.Expect(YamlNode::Kind::kList));
  if (list.children.size() > kSubscribersMax)
    return list.Error(absl::StrCat("has more than ", kSubscribersMax, " entries"));
  std::set<std::string> taken;
  for (const YamlNode& item : list.children) {
    if (const YamlNode* const name = item.Find("name")) taken.insert(name->text);
  }
  std::set<std::string> unnamed;
  for (const YamlNode& item : list.children) {
    FileSubscriber* const subscriber = out->add_subscribers();
    RETURN_IF_ERROR(ReadSubscriberItem(item, stored, &taken, subscriber));
    const std::string target = PublicTargetOf(*subscriber);
    if (item.Find("name") == nullptr && !target.empty() && !unnamed.insert(target).second) {
      return item.Error("an earlier subscriber has the same target. Give each of them a name");
    }
  }
  return absl::OkStatus();
}

absl::Status PushSectionError(FieldError error, const YamlNode& section) {
  error.field.erase(0, error.field.find('.') + 1);
  const YamlNode* const list = section.Find("subscribers");
  for (size_t i = 0; list != nullptr && i < list->children.size(); ++i) {
    if (!error.field.starts_with(absl::StrCat("subscribers[", i, "]"))) continue;
    error.field.erase(0, error.field.find('.') + 1);
    return FileErrorOf(error, list->children[i], {FileKey{error.field, error.field}});
  }
  return FileErrorOf(error, section, PushFileKeys());
}

// Empty if the signing secret stays.
absl::StatusOr<std::string> ReadSigningSecretKey(const YamlNode& section,
                                                 const push::v1::PushSettings& stored) {
  const YamlNode* const node = section.Find("secret");
  if (node == nullptr) return std::string();
  std::optional<std::string> newest;
  if (!stored.secrets().empty()) newest = stored.secrets(0).secret();
  ASSIGN_OR_RETURN(const std::string text, ReadSecretValue(*node, newest));
  const absl::StatusOr<std::string> key = ParsePushSecret(text);
  if (!key.ok()) return node->Error(std::string(key.status().message()));
  return PushSecretText(*key) == newest ? std::string() : PushSecretText(*key);
}

YamlNode WriteSubscriberItem(const FileSubscriber& subscriber,
                             const push::v1::PushSettings& settings) {
  // If the server has hidden the secrets, any URL may have some.
  const bool is_redacted = !settings.secrets().empty() && settings.secrets(0).secret().empty();
  YamlNode item = YamlNode::Map();
  const std::string target = PublicTargetOf(subscriber);
  const std::string& url = subscriber.url();
  if (subscriber.name() != target) item.Add("name", YamlNode::Scalar(subscriber.name()));
  if (url.empty()) {
    item.Add("queue", YamlNode::Scalar(target));
  } else if (is_redacted || (url != target && url.find_first_of("@?#") != std::string::npos) ||
             absl::StrContains(url, "${")) {
    item.Add("url", WriteSecretValue(YamlNode::Scalar(target), url));
  } else {
    item.Add("url", YamlNode::Scalar(url));
  }
  std::map<std::string, std::string> sorted;
  for (const auto& [name, value] : subscriber.headers()) sorted[name] = value;
  YamlNode headers = YamlNode::Map();
  for (const auto& [name, value] : sorted)
    headers.Add(name, WriteSecretValue(YamlNode::Scalar("true"), value));
  if (!sorted.empty()) item.Add("headers", std::move(headers));
  return item;
}

}  // namespace

absl::StatusOr<push::v1::UpdatePushRequest> ReadPushSection(const YamlNode& section,
                                                            const std::string& queue,
                                                            const push::v1::PushSettings& stored) {
  push::v1::UpdatePushRequest request;
  request.set_queue(queue);
  request.mutable_update_mask()->add_paths("*");
  const YamlNode* const list = section.Find("subscribers");
  if (list == nullptr)
    return section.Error("needs the key subscribers, with a list of 'url: URL' or 'queue: NAME'");
  RETURN_IF_ERROR(
      ReadFileKeys(section, PushFileKeys(), {"subscribers", "secret"}, request.mutable_settings()));
  RETURN_IF_ERROR(ReadSubscribersKey(*list, stored, request.mutable_settings()));
  PushSettings settings;
  if (const Violation violation = ApplyPushUpdate(request, &settings))
    return PushSectionError(*violation, section);
  request.clear_settings();
  FillPushSettings(settings, LogTime(), LogDuration(), request.mutable_settings());
  ASSIGN_OR_RETURN(*request.mutable_secret(), ReadSigningSecretKey(section, stored));
  return request;
}

YamlNode WritePushSection(const push::v1::PushSettings& settings) {
  push::v1::PushSettings defaults;
  FillPushSettings(PushSettings(), LogTime(), LogDuration(), &defaults);
  YamlNode section = WriteFileKeys(settings, PushFileKeys(), defaults);
  YamlNode list = {.kind = YamlNode::Kind::kList};
  for (const FileSubscriber& subscriber : settings.subscribers())
    list.children.push_back(WriteSubscriberItem(subscriber, settings));
  section.Add("subscribers", std::move(list));
  return section;
}

}  // namespace holdfast
