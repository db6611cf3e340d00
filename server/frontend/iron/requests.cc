#include "server/frontend/iron/requests.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/iron/json_body.h"
#include "server/frontend/iron/names.h"
#include "server/services/push/http/push_header_rules.h"
#include "server/services/push/iron_words.h"
#include "server/services/push/push_calls.h"

namespace holdfast::iron {
namespace {

constexpr uint32_t kMessagePriority = 1024;  // the default of the other protocols
constexpr int64_t kDelaySecondsMax = 604'800;
constexpr int64_t kWaitSecondsMax = 30;
constexpr size_t kMessageOverheadBytes = 48;
constexpr size_t kPostBytesMax = 16 << 20;
constexpr size_t kLargestMessageSlackBytes = 64 << 10;

// A payload, and the names of its attributes.
class MessageDraft {
 public:
  explicit MessageDraft(std::string_view body) { payload_.body = body; }
  MessageDraft(const MessageDraft&) = delete;
  MessageDraft& operator=(const MessageDraft&) = delete;

  bool has_room() const { return payload_.attributes.size() < names_.size(); }
  // `value` must outlive the draft. REQUIRES: has_room().
  absl::Status AddHeader(std::string_view name, std::string_view value) {
    RETURN_IF_ERROR(CheckJobPushHeader(name, value));
    // gRPC clients cannot parse an answer with other bytes in an attribute.
    if (!IsUtf8(value)) return absl::InvalidArgumentError("a value is not UTF-8");
    std::string& attribute = names_[payload_.attributes.size()];
    attribute.assign(kPushHeaderAttribute).append(name);
    payload_.attributes.push_back({attribute, value});
    return absl::OkStatus();
  }
  void AddTo(EnqueueEncoder* command, LogDuration delay) const {
    JobSpec spec;
    spec.priority = kMessagePriority;
    spec.delay = delay;
    command->Add(spec, payload_);
  }

 private:
  std::array<std::string, kJobPushHeadersMax> names_;
  PayloadView payload_;
};

std::string ExcessOfBytes(size_t bytes, size_t max) {
  return absl::StrCat("has ", bytes, " bytes, more than ", max);
}

LogDuration SecondsIn(const JsonField& field, int64_t max) {
  return LogDuration::Seconds(field.Integer(0, max).value_or(0));
}

void AddMessage(const JsonField& message, size_t body_bytes_max, EnqueueEncoder* command) {
  const JsonField field = message["body"];
  const std::optional<std::string_view> body = field.Text();
  if (!body) return field.Refuse("is required");
  if (body->size() > body_bytes_max)
    return field.Refuse(ExcessOfBytes(body->size(), body_bytes_max));
  MessageDraft draft(*body);
  const JsonField headers = message["push_headers"];
  for (const JsonField& header : headers.Members(kJobPushHeadersMax)) {
    const absl::Status added = draft.AddHeader(header.key(), header.Text().value_or(""));
    if (!added.ok()) return headers.Refuse(absl::StrCat("is invalid: ", added.message()));
  }
  draft.AddTo(command, SecondsIn(message["delay"], kDelaySecondsMax));
}

// `fields`: the object with the reservation id, if there is one.
MessageRef ReadMessageRef(std::string_view id, const JsonField& fields) {
  MessageRef message = {.job = ParseMessageId(id)};
  const std::string_view reservation = fields["reservation_id"].Text().value_or("");
  if (!reservation.empty()) {
    const std::optional<LeaseRef> lease = ParseReservationId(reservation);
    message.token = lease && lease->job == message.job ? lease->token : LeaseToken();
    if (message.token != LeaseToken()) message.mark = MarkOfReservationId(reservation);
  }
  message.subscriber = fields["subscriber_name"].Text().value_or("");
  return message;
}

absl::Status CheckAcknowledgement(const MessageRef& message) {
  if (message.subscriber.empty() || message.token) return absl::OkStatus();
  return absl::InvalidArgumentError(kReservationRequired);
}

absl::StatusOr<LeaseBody> ParseLeaseBody(std::string_view json, std::string_view id,
                                         std::string_view span_key, int64_t seconds_max) {
  JsonBody body(json);
  LeaseBody parsed = {.message = ReadMessageRef(id, body.root()),
                      .span = SecondsIn(body.root()[span_key], seconds_max)};
  RETURN_IF_ERROR(body.status());
  if (!parsed.message.token) return absl::InvalidArgumentError(kReservationRequired);
  // The other subscribers share its lease.
  if (parsed.message.mark != 0) {
    return absl::InvalidArgumentError(
        "A push cannot be touched or released. Delete it within retries_delay, or it is repeated");
  }
  return parsed;
}

}  // namespace

absl::StatusOr<EnqueueEncoder> EncodePost(std::string_view json, std::string_view queue,
                                          size_t body_bytes_max) {
  JsonBody body(json);
  const JsonField field = body.root()["messages"];
  const JsonField::List messages = field.Items(kItemsPerCommandMax);
  if (messages.empty()) field.Refuse("must have at least one message");
  EnqueueEncoder command(RequestIdentity(), queue,
                         json.size() + queue.size() + messages.size() * kMessageOverheadBytes);
  command.RequireQueue();
  for (const JsonField& message : messages) AddMessage(message, body_bytes_max, &command);
  // A command must fit into a log entry.
  const size_t bytes_max = std::max(kPostBytesMax, body_bytes_max + kLargestMessageSlackBytes);
  if (command.bytes() > bytes_max) field.Refuse(ExcessOfBytes(command.bytes(), bytes_max));
  RETURN_IF_ERROR(body.status());
  return command;
}

absl::StatusOr<EnqueueEncoder> EncodeWebhook(const HttpRequest& request, std::string_view queue,
                                             size_t body_bytes_max) {
  constexpr std::string_view kPrefix = "X-Subscribers-";
  if (request.body.size() > body_bytes_max) {
    return absl::InvalidArgumentError("The body " +
                                      ExcessOfBytes(request.body.size(), body_bytes_max));
  }
  MessageDraft draft(request.body);
  for (const HttpHeader& header : request.headers) {
    const std::string_view name = header.name;
    if (draft.has_room() && EqualsInAnyCase(name.substr(0, kPrefix.size()), kPrefix)) {
      // IronMQ drops invalid ones, because the sender of a webhook cannot be corrected.
      draft.AddHeader(name.substr(kPrefix.size()), header.value).IgnoreError();
    }
  }
  EnqueueEncoder command(RequestIdentity(), queue,
                         request.body.size() + queue.size() + kMessageOverheadBytes);
  command.RequireQueue();
  draft.AddTo(&command, LogDuration());
  return command;
}

absl::StatusOr<ReserveBody> ParseReserve(std::string_view json) {
  JsonBody body(json);
  const JsonField root = body.root();
  // ironium always asks for 60 seconds.
  const int64_t wait =
      root["wait"].Integer(0, INT32_MAX, "a whole number from 0 to 30").value_or(0);
  const ReserveBody parsed = {
      .count = static_cast<uint32_t>(root["n"].NonZero(1, kMessagesMax).value_or(1)),
      .timeout = SecondsIn(root["timeout"], kTimeoutSecondsMax),
      .wait = absl::Seconds(std::min(wait, kWaitSecondsMax)),
      .deletes = root["delete"].Flag()};
  RETURN_IF_ERROR(body.status());
  return parsed;
}

absl::StatusOr<MessageRef> ParseDelete(std::string_view json, std::string_view id) {
  JsonBody body(json);
  MessageRef message = ReadMessageRef(id, body.root());
  RETURN_IF_ERROR(body.status());
  RETURN_IF_ERROR(CheckAcknowledgement(message));
  return message;
}

absl::StatusOr<std::optional<MessageRefs>> ParseDeleteMany(std::string_view json) {
  JsonBody body(json);
  const JsonField ids = body.root()["ids"];
  if (!ids.is_named() && (!body.root()["id"].TextOrNumber().value_or("").empty() ||
                          !body.root()["reservation_id"].Text().value_or("").empty())) {
    ids.Refuse("is required to delete messages. To clear the queue, send {}");
  }
  MessageRefs messages;
  for (const JsonField& item : ids.Items(kMessagesMax)) {
    const JsonField field = item.is_object() ? item["id"] : item;
    const std::optional<std::string_view> id = field.TextOrNumber();
    if (!id) field.Refuse("is required");
    RETURN_IF_ERROR(body.status());
    MessageRef message = item.is_object() ? ReadMessageRef(id.value_or(""), item)
                                          : MessageRef{.job = ParseMessageId(id.value_or(""))};
    RETURN_IF_ERROR(body.status());
    RETURN_IF_ERROR(CheckAcknowledgement(message));
    if (std::ranges::find(messages, message) == messages.end())
      messages.push_back(std::move(message));
  }
  RETURN_IF_ERROR(body.status());
  // An empty list that a client wrote as null must not clear the queue.
  return ids.is_named() ? std::optional(std::move(messages)) : std::nullopt;
}

absl::StatusOr<LeaseBody> ParseTouch(std::string_view json, std::string_view id) {
  return ParseLeaseBody(json, id, "timeout", kTimeoutSecondsMax);
}

absl::StatusOr<LeaseBody> ParseRelease(std::string_view json, std::string_view id) {
  return ParseLeaseBody(json, id, "delay", kDelaySecondsMax);
}

absl::Status CheckUnusedBody(std::string_view json) {
  JsonBody body(json);
  body.root().Members(JsonBody::kValuesMax);
  return body.status();
}

}  // namespace holdfast::iron
