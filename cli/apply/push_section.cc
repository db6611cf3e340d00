#include "cli/apply/push_section.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "cli/apply/file_keys.h"
#include "cli/apply/match_key.h"
#include "cli/apply/secret_value.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/http/push_header_rules.h"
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
          {"concurrency", "concurrency"},
          {"pace", "pace"},
          {"send-attributes", "send_attributes"},
          {"secret-per-subscriber", "secret_per_subscriber"},
          {"error-queue", "error_queue"}};
}

FileKeys IronFileKeys() { return {FileKey{"project", "project"}, FileKey{"name", "name"}}; }

// The mask "*" does not clear these fields.
constexpr const char* kSeparatelyNamedPushFields[] = {"error_queue",           "ironmq",
                                                      "send_attributes",       "no_retry_statuses",
                                                      "secret_per_subscriber", "pace"};

// Also the subscriber's default name.
std::string PublicTargetOf(const FileSubscriber& subscriber) {
  return subscriber.url().empty() ? subscriber.queue() : DefaultNameOfUrl(subscriber.url());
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

// An export without the permission `manage` has labels in place of the paths in URLs and names.
void ResolveSubscriberLabels(const push::v1::PushSettings& stored, FileSubscriber* wanted) {
  const std::string name = wanted->name().empty() ? wanted->url() : wanted->name();
  for (const FileSubscriber& old : stored.subscribers()) {
    if (ShownUrl(PublicTargetOf(old), UrlForm::kLabel) != wanted->url() ||
        ShownUrl(old.name(), UrlForm::kLabel) != name) {
      continue;
    }
    wanted->set_name(old.name());
    return wanted->set_url(PublicTargetOf(old));
  }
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
                               {"url", "headers", "secret", "match"}, out));
  if (const YamlNode* const match = item.Find("match")) RETURN_IF_ERROR(ReadMatchKey(*match, out));
  const YamlNode* const url = item.Find("url");
  const YamlNode* const keep = url == nullptr ? nullptr : url->Find("keep");
  if (url != nullptr) {
    ASSIGN_OR_RETURN(*out->mutable_url(),
                     keep == nullptr ? ReadSecretValue(*url, std::nullopt) : ReadFileString(*keep));
  }
  if (keep != nullptr) ResolveSubscriberLabels(stored, out);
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
  FileKeys keys = PushFileKeys();
  keys.push_back({"no-retry-statuses", "no_retry_statuses"});
  if (const YamlNode* const iron = section.Find("ironmq"); error.field.starts_with("ironmq.")) {
    error.field.erase(0, error.field.find('.') + 1);
    return FileErrorOf(error, iron == nullptr ? section : *iron, IronFileKeys());
  }
  return FileErrorOf(error, section, keys);
}

// A list, or one value as the flag takes it.
absl::Status ReadNoRetryKey(const YamlNode& section, push::v1::PushSettings* out) {
  const YamlNode* const node = section.Find("no-retry-statuses");
  if (node == nullptr) return absl::OkStatus();
  const bool is_list = node->kind == YamlNode::Kind::kList;
  for (const YamlNode& item : is_list ? node->children : std::vector<YamlNode>{*node}) {
    const absl::Status added = AddNoRetryStatuses(item.text, out);
    if (!added.ok()) return node->Error(std::string(added.message()));
  }
  return absl::OkStatus();
}

// IronMQ's API sets these too, and files from version 0.2 lack their keys. So they stay unless the
// section has them.
absl::Status ReadIronKeys(const YamlNode& section, const push::v1::PushSettings& stored,
                          push::v1::PushSettings* out) {
  if (section.Find("error-queue") == nullptr) out->set_error_queue(stored.error_queue());
  const YamlNode* const node = section.Find("ironmq");
  if (node == nullptr) {
    if (stored.has_ironmq()) *out->mutable_ironmq() = stored.ironmq();
    return absl::OkStatus();
  }
  if (node->kind == YamlNode::Kind::kMap) {
    return ReadFileKeys(*node, IronFileKeys(), {}, out->mutable_ironmq());
  }
  if (!ReadFileSwitch(*node).value_or(true)) return absl::OkStatus();
  return node->Error("expected {project: ID, name: NAME}, or false");
}

// Names only those of kSeparatelyNamedPushFields that change, since some need a permission.
void NameChangedPushFields(const push::v1::PushSettings& stored, DeclaredPush* declared) {
  push::v1::UpdatePushRequest* const request = &declared->request;
  request->mutable_update_mask()->clear_paths();
  for (const char* const path : {"mode", "ack_later", "ack_time", "timeout", "concurrency"}) {
    request->mutable_update_mask()->add_paths(path);
  }
  if (declared->has_subscribers) request->mutable_update_mask()->add_paths("subscribers");
  for (const char* const path : kSeparatelyNamedPushFields) {
    const std::vector<const google::protobuf::FieldDescriptor*> field = {
        push::v1::PushSettings::descriptor()->FindFieldByName(path)};
    if (!google::protobuf::util::MessageDifferencer().CompareWithFields(stored, request->settings(),
                                                                        field, field)) {
      request->mutable_update_mask()->add_paths(path);
    }
  }
}

// Empty if the signing secret stays. `owner` is the section or one of its subscribers.
absl::StatusOr<std::string> ReadSigningSecretKey(const YamlNode& owner,
                                                 const PushSecretMessages& stored) {
  const YamlNode* const node = owner.Find("secret");
  if (node == nullptr) return std::string();
  std::optional<std::string> newest;
  if (!stored.empty()) newest = stored[0].secret();
  ASSIGN_OR_RETURN(const std::string text, ReadSecretValue(*node, newest));
  const absl::StatusOr<std::string> key = ParsePushSecret(text);
  if (!key.ok()) return node->Error(std::string(key.status().message()));
  return PushSecretText(*key) == newest ? std::string() : PushSecretText(*key);
}

absl::Status ReadQueueSecretKey(const YamlNode& section, const push::v1::GetPushResponse& stored,
                                DeclaredPush* out) {
  if (const YamlNode* const node = section.Find("secret");
      node != nullptr && out->request.settings().secret_per_subscriber()) {
    return node->Error("signs nothing with secret-per-subscriber. Give each subscriber a secret");
  }
  ASSIGN_OR_RETURN(std::string secret, ReadSigningSecretKey(section, stored.settings().secrets()));
  if (secret.empty()) return absl::OkStatus();
  if (stored.has_settings() && !stored.settings().secret_per_subscriber()) {
    out->rotations.push_back({.queue = out->request.queue(), .secret = std::move(secret)});
  } else {
    out->request.set_secret(std::move(secret));
  }
  return absl::OkStatus();
}

absl::Status ReadSubscriberSecretKeys(const YamlNode& list, const push::v1::PushSettings& stored,
                                      DeclaredPush* out) {
  const push::v1::PushSettings& settings = out->request.settings();
  for (int i = 0; i < settings.subscribers_size(); ++i) {
    const YamlNode& item = list.children[static_cast<size_t>(i)];
    const FileSubscriber& wanted = settings.subscribers(i);
    const YamlNode* const node = item.Find("secret");
    if (node == nullptr) continue;
    if (wanted.url().empty()) return node->Error("works only with a url");
    if (!settings.secret_per_subscriber()) return node->Error("needs secret-per-subscriber: true");
    const FileSubscriber* const old = FindStoredSubscriber(wanted, stored, {});
    const FileSubscriber& before = old == nullptr ? FileSubscriber::default_instance() : *old;
    ASSIGN_OR_RETURN(std::string secret, ReadSigningSecretKey(item, before.secrets()));
    if (secret.empty()) continue;
    if (old == nullptr) {
      (*out->request.mutable_subscriber_secrets())[wanted.name()] = std::move(secret);
    } else {
      out->rotations.push_back({.queue = out->request.queue(),
                                .subscriber = wanted.name(),
                                .secret = std::move(secret)});
    }
  }
  return absl::OkStatus();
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
  if (!subscriber.match().empty()) item.Add("match", WriteMatchKey(subscriber));
  return item;
}

}  // namespace

absl::StatusOr<DeclaredPush> ReadPushSection(const YamlNode& section, const std::string& queue,
                                             const push::v1::GetPushResponse& stored) {
  DeclaredPush declared;
  push::v1::UpdatePushRequest& request = declared.request;
  request.set_queue(queue);
  request.mutable_update_mask()->add_paths("*");
  for (const char* path : kSeparatelyNamedPushFields)
    request.mutable_update_mask()->add_paths(path);
  const YamlNode* const list = section.Find("subscribers");
  declared.has_subscribers = list != nullptr;
  RETURN_IF_ERROR(ReadFileKeys(section, PushFileKeys(),
                               {"subscribers", "secret", "no-retry-statuses", "ironmq"},
                               request.mutable_settings()));
  if (list != nullptr) {
    RETURN_IF_ERROR(ReadSubscribersKey(*list, stored.settings(), request.mutable_settings()));
  }
  RETURN_IF_ERROR(ReadNoRetryKey(section, request.mutable_settings()));
  RETURN_IF_ERROR(ReadIronKeys(section, stored.settings(), request.mutable_settings()));
  PushSettings settings;
  if (const Violation violation = ApplyPushUpdate(request, &settings))
    return PushSectionError(*violation, section);
  request.clear_settings();
  FillPushSettings(settings, LogTime(), LogDuration(), request.mutable_settings());
  NameChangedPushFields(stored.settings(), &declared);
  RETURN_IF_ERROR(ReadQueueSecretKey(section, stored, &declared));
  if (list == nullptr) return declared;
  // The queue's rotation comes first, and changes the version.
  if (declared.rotations.empty()) request.set_expected_version(stored.version());
  RETURN_IF_ERROR(ReadSubscriberSecretKeys(*list, stored.settings(), &declared));
  return declared;
}

bool HasKeptValues(const YamlNode& section) {
  return section.secret.has_value() || std::ranges::any_of(section.children, HasKeptValues);
}

YamlNode WritePushSection(const push::v1::PushSettings& settings) {
  push::v1::PushSettings defaults;
  FillPushSettings(PushSettings(), LogTime(), LogDuration(), &defaults);
  YamlNode section = WriteFileKeys(settings, PushFileKeys(), defaults);
  if (!settings.no_retry_statuses().empty()) {
    section.Add("no-retry-statuses",
                YamlNode::Scalar(absl::StrJoin(settings.no_retry_statuses(), ",")));
  }
  if (settings.has_ironmq()) {
    section.Add("ironmq", WriteFileKeys(settings.ironmq(), IronFileKeys(), defaults.ironmq()));
  }
  YamlNode list = {.kind = YamlNode::Kind::kList};
  for (const FileSubscriber& subscriber : settings.subscribers())
    list.children.push_back(WriteSubscriberItem(subscriber, settings));
  section.Add("subscribers", std::move(list));
  return section;
}

}  // namespace holdfast
