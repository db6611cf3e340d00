#include "server/frontend/iron/queue_requests.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/escapes.h"
#include "base/status_macros.h"
#include "queue/model/queue_options.h"
#include "server/frontend/iron/json_body.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/requests.h"

namespace holdfast::iron {
namespace {

constexpr int64_t kExpirationSecondsMax = 2'592'000;
constexpr int64_t kRetriesMax = 100;
constexpr int64_t kRetriesDelaySecondsMin = 3;
constexpr int64_t kMaxReservationsMax = 1000;

std::string ReadFullName(const JsonField& field, std::string_view project, std::string_view name) {
  absl::StatusOr<std::string> full = FullNameOf(project, name);
  if (full.ok()) return *std::move(full);
  field.Refuse(absl::StrCat("is invalid. ", full.status().message()));
  return "";
}

std::optional<std::string> ReadOtherQueue(const JsonField& field, std::string_view project) {
  const std::optional<std::string_view> name = field.Text();
  if (!name) return std::nullopt;
  return name->empty() ? "" : ReadFullName(field, project, *name);
}

// `rest`: [PROJECT[:TOKEN]@][HOST[:PORT]]/NAME. The caller's permissions count, so the token is
// dropped.
std::string ReadQueueUrl(const JsonField& field, std::string_view rest,
                         const NameContext& context) {
  const size_t slash = std::min(rest.find('/'), rest.size());
  std::string_view host = rest.substr(0, slash);
  std::optional<std::string> project(context.project);
  if (const size_t at = host.rfind('@'); at != host.npos) {
    project = PercentDecoded(host.substr(0, std::min(at, host.find(':'))));
    host.remove_prefix(at + 1);
  }
  const std::optional<std::string> name =
      PercentDecoded(rest.substr(std::min(slash + 1, rest.size())));
  if (!project || !name || name->empty()) {
    field.Refuse("must look like ironmq:///NAME or ironmq://PROJECT:TOKEN@/NAME");
    return "";
  }
  const bool is_own = host.empty() || EqualsInAnyCase(host, context.host) ||
                      EqualsInAnyCase(host, context.host.substr(0, context.host.rfind(':')));
  if (!is_own) {
    field.Refuse(
        "names another host, but ironmq:// reaches only the queues of this cluster. Leave out the "
        "host, or subscribe the other queue's webhook");
  }
  return ReadFullName(field, *project, *name);
}

void ReadSubscriberUrl(const JsonField& field, const NameContext& context,
                       PushSubscriber* subscriber) {
  constexpr size_t kSchemeBytesMax = 16;
  std::string url(field.Text().value_or(""));
  absl::StripAsciiWhitespace(&url);
  if (url.empty()) return field.Refuse("is required");
  const size_t end = url.find("://");
  const std::string scheme = absl::AsciiStrToLower(url.substr(0, end));
  if (end > kSchemeBytesMax || !std::ranges::all_of(scheme, absl::ascii_isalnum)) {
    field.Refuse("must begin with http://, https:// or ironmq://");
  } else if (scheme == "http" || scheme == "https") {
    subscriber->url = std::move(url);
  } else if (scheme == "ironmq") {
    subscriber->queue = ReadQueueUrl(field, std::string_view(url).substr(end + 3), context);
  } else {
    field.Refuse(absl::StrCat("has the scheme ", scheme,
                              "://, which is not supported. Use http://, https:// or ironmq://"));
  }
}

std::vector<PushSubscriber> ReadSubscribers(const JsonField& list, const NameContext& context,
                                            SubscriberParts parts) {
  std::vector<PushSubscriber> subscribers;
  for (const JsonField& item : list.Items(kSubscribersMax)) {
    PushSubscriber& subscriber = subscribers.emplace_back();
    subscriber.name = item["name"].Text().value_or("");
    if (subscriber.name.empty()) item["name"].Refuse("is required");
    if (parts == SubscriberParts::kOnlyNames) continue;
    ReadSubscriberUrl(item["url"], context, &subscriber);
    for (const JsonField& header : item["headers"].Members(kSubscriberHeadersMax)) {
      subscriber.headers.push_back(
          {.name = std::string(header.key()), .value = std::string(header.Text().value_or(""))});
    }
    // Some clients give every subscriber the same headers, and a queue has no use for them.
    if (!subscriber.queue.empty()) subscriber.headers.clear();
  }
  return subscribers;
}

std::optional<QueueType> ReadType(const JsonField& field) {
  const std::string_view type = field.Text().value_or("");
  if (EqualsInAnyCase(type, "pull")) return QueueType::kPull;
  if (EqualsInAnyCase(type, "unicast")) return QueueType::kUnicast;
  if (EqualsInAnyCase(type, "multicast")) return QueueType::kMulticast;
  if (!type.empty()) field.Refuse("must be pull, unicast or multicast");
  return std::nullopt;
}

void ReadPush(const JsonField& push, const NameContext& context, QueueChange* change) {
  change->has_push = push.is_present();
  if (const JsonField list = push["subscribers"]; list.is_present()) {
    change->subscribers = ReadSubscribers(list, context, SubscriberParts::kAll);
  }
  change->retries = push["retries"].Integer(0, kRetriesMax);
  change->retries_delay =
      push["retries_delay"].NonZero(kRetriesDelaySecondsMin, kTimeoutSecondsMax);
  change->error_queue = ReadOtherQueue(push["error_queue"], context.project);
  static_assert(kRateJobsMax == 1'000'000);
  const JsonField rate = push["rate_limit"];
  change->rate_limit = rate.Integer(-1, kRateJobsMax, "-1, or a whole number from 1 to 1000000");
  if (change->rate_limit == 0) rate.Refuse("cannot be 0. To stop pushes, run holdfast pause");
}

}  // namespace

absl::StatusOr<QueueChange> ParseQueueChange(std::string_view json, const NameContext& context) {
  JsonBody body(json);
  const JsonField queue = body.root()["queue"];
  QueueChange change;
  change.type = ReadType(queue["type"]);
  change.timeout = queue["message_timeout"].NonZero(1, kTimeoutSecondsMax);
  change.expiration = queue["message_expiration"].NonZero(1, kExpirationSecondsMax);
  const JsonField dead_letter = queue["dead_letter"];
  change.dead_letter_queue = ReadOtherQueue(dead_letter["queue_name"], context.project);
  change.max_reservations = dead_letter["max_reservations"].NonZero(1, kMaxReservationsMax);
  change.has_alerts = !queue["alerts"].Items(JsonBody::kValuesMax).empty();
  ReadPush(queue["push"], context, &change);
  // Ignoring version 2's fields would make a queue whose type is wrong and cannot change.
  if (!change.type && !queue["push_type"].Text().value_or("").empty()) {
    queue["push_type"].Refuse("is from version 2. Use queue.type");
  }
  if (!change.subscribers && !queue["subscribers"].Items(JsonBody::kValuesMax).empty()) {
    queue["subscribers"].Refuse("is from version 2. Use queue.push.subscribers");
  }
  // The same goes for settings without the object around them.
  for (const char* const key : {"type", "message_timeout", "message_expiration", "dead_letter",
                                "push", "push_type", "subscribers"}) {
    if (const JsonField stray = body.root()[key]; stray.is_present() && !queue[key].is_named()) {
      stray.Refuse(R"(is in the wrong place. Settings go into {"queue": {...}})");
    }
  }
  RETURN_IF_ERROR(body.status());
  return change;
}

absl::StatusOr<std::vector<PushSubscriber>> ParseSubscribers(std::string_view json,
                                                             const NameContext& context,
                                                             SubscriberParts parts) {
  JsonBody body(json);
  const JsonField list = body.root()["subscribers"];
  std::vector<PushSubscriber> subscribers = ReadSubscribers(list, context, parts);
  if (subscribers.empty()) list.Refuse("must have at least one subscriber");
  RETURN_IF_ERROR(body.status());
  return subscribers;
}

}  // namespace holdfast::iron
