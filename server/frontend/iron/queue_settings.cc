#include "server/frontend/iron/queue_settings.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/escapes.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/api/outcome_table.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/reply.h"

namespace holdfast::iron {
namespace {

constexpr LogDuration kDefaultTimeout = LogDuration::Seconds(60);
constexpr LogDuration kDefaultExpiration = LogDuration::Seconds(604'800);
constexpr LogDuration kDefaultRetriesDelay = LogDuration::Seconds(60);
constexpr uint32_t kDefaultRetries = 3;
constexpr uint32_t kDefaultMaxReservations = 10;
// Clients read the statuses of a message after it has been pushed.
constexpr LogDuration kKeepPushedFor = LogDuration::Seconds(86'400);

constexpr Answer kTypeIsFixed = {absl::StatusCode::kFailedPrecondition, "INVALID_FIELD", "-", 403,
                                 "Queue type cannot be changed"};

Failure WrongSetting(const char* text) { return FailureOf(absl::InvalidArgumentError(text)); }

template <auto kMember, class Value>
void SetOption(QueueDraft* draft, Value value) {
  draft->options.*kMember = std::move(value);
  draft->fields |= kFieldOf<kMember>;
}

QueueType TypeOf(const PushSettings* push) {
  if (push == nullptr) return QueueType::kPull;
  return push->mode == PushMode::kUnicast ? QueueType::kUnicast : QueueType::kMulticast;
}

// 0: no limit. The cluster's default policy never applies afterwards.
void SetAttempts(int64_t attempts, QueueDraft* draft) {
  RetryPolicy retry = draft->options.retry;
  retry.max_attempts = static_cast<uint32_t>(attempts);
  SetOption<&QueueOptions::retry>(draft, AsOwnPolicy(retry));
}

void SetRetriesDelay(LogDuration delay, PushSettings* push, QueueDraft* draft) {
  const RetryPolicy retry = {.max_attempts = draft->options.retry.max_attempts,
                             .backoff_min = delay,
                             .backoff_max = delay,
                             .multiplier_percent = 100};
  SetOption<&QueueOptions::retry>(draft, retry);
  push->ack_time = delay;
}

void SetExpiration(LogDuration expiration, QueueDraft* draft) {
  SetOption<&QueueOptions::ttl>(draft, expiration);
  SetOption<&QueueOptions::on_expiry>(draft, ExpiryAction::kDelete);
}

void SetPushFormat(const Target& target, PushSettings* push) {
  push->ack_later = true;
  push->iron_project = target.project;
  push->iron_queue = target.name;
}

void SetPushDefaults(QueueType type, const Target& target, QueueDraft* draft) {
  PushSettings push = {.mode =
                           type == QueueType::kUnicast ? PushMode::kUnicast : PushMode::kMulticast};
  SetPushFormat(target, &push);
  SetAttempts(kDefaultRetries + 1, draft);
  SetRetriesDelay(kDefaultRetriesDelay, &push, draft);
  SetOption<&QueueOptions::keep_finished>(draft, kKeepPushedFor);
  draft->push = std::move(push);
}

std::optional<Failure> ChangePull(const QueueChange& change, QueueDraft* draft) {
  if (change.subscribers || change.retries || change.retries_delay ||
      !change.error_queue.value_or("").empty() || change.rate_limit.value_or(-1) != -1) {
    return WrongSetting("Pull queues have no subscribers or other push settings");
  }
  const bool had_one = !draft->options.dead_letter_queue.empty();
  if (change.dead_letter_queue) {
    SetOption<&QueueOptions::dead_letter_queue>(draft, *change.dead_letter_queue);
  }
  if (!draft->options.dead_letter_queue.empty()) {
    if (change.max_reservations || !had_one) {
      SetAttempts(change.max_reservations.value_or(kDefaultMaxReservations), draft);
    }
  } else if (had_one) {
    SetAttempts(0, draft);
  } else if (change.max_reservations && !change.dead_letter_queue) {
    return WrongSetting("dead_letter.queue_name is required");
  }
  return std::nullopt;
}

std::optional<Failure> ChangePush(const QueueChange& change, PushSettings* push,
                                  QueueDraft* draft) {
  if (change.has_alerts) return WrongSetting("Push queues do not support alerts.");
  if (!change.dead_letter_queue.value_or("").empty()) {
    return WrongSetting("Push queues have no dead_letter. Use push.error_queue");
  }
  if (change.subscribers ? change.subscribers->empty() : change.has_push && !draft->exists) {
    return WrongSetting("Push queues must have at least one subscriber");
  }
  if (change.subscribers) {
    const auto before = std::exchange(push->subscribers, *change.subscribers);
    KeepSubscriberFilters(before, &push->subscribers);
  }
  if (change.error_queue) push->error_queue = *change.error_queue;
  // A queue that another protocol made may have no policy. Half of one would retry without a pause.
  if ((change.retries || change.retries_delay) && draft->options.retry == RetryPolicy()) {
    SetAttempts(kDefaultRetries + 1, draft);
    SetRetriesDelay(kDefaultRetriesDelay, push, draft);
  }
  if (change.retries) SetAttempts(*change.retries + 1, draft);
  if (change.retries_delay)
    SetRetriesDelay(LogDuration::Seconds(*change.retries_delay), push, draft);
  if (change.rate_limit) {
    const RateLimit rate = {.jobs = static_cast<uint32_t>(*change.rate_limit),
                            .period = LogDuration::Seconds(1)};
    SetOption<&QueueOptions::max_rate>(draft, *change.rate_limit < 0 ? RateLimit() : rate);
  }
  return std::nullopt;
}

int64_t WholeSeconds(LogDuration span) { return (span.micros() + 999'999) / 1'000'000; }

// Another protocol may have named a queue outside of the project.
std::string QuotedQueue(const std::string& queue, std::string_view project) {
  const std::optional<QueuePath> path = SplitFullName(queue);
  return Quoted(path && path->project == project ? path->name : queue);
}

void AppendSubscriber(const PushSubscriber& subscriber, std::string_view project,
                      std::string* out) {
  absl::StrAppend(out, R"({"name":)", Quoted(subscriber.name), R"(,"url":)",
                  Quoted(UrlOf(subscriber, project)));
  if (!subscriber.headers.empty()) {
    out->append(R"(,"headers":{)");
    for (const PushHeader& header : subscriber.headers) {
      AppendComma(out);
      absl::StrAppend(out, Quoted(header.name), ":", Quoted(header.value));
    }
    out->push_back('}');
  }
  out->push_back('}');
}

void AppendPush(const PushSettings& push, const QueueOptions& options, std::string_view project,
                std::string* out) {
  out->append(R"(,"push":{"subscribers":[)");
  for (const PushSubscriber& subscriber : push.subscribers) {
    AppendComma(out);
    AppendSubscriber(subscriber, project, out);
  }
  const RateLimit& rate = options.max_rate;
  absl::StrAppend(out, R"(],"retries":)", int64_t{options.retry.max_attempts} - 1,
                  R"(,"retries_delay":)", WholeSeconds(options.retry.backoff_min),
                  R"(,"rate_limit":)",
                  rate.none() ? -1 : std::max<int64_t>(rate.jobs / WholeSeconds(rate.period), 1));
  if (!push.error_queue.empty()) {
    absl::StrAppend(out, R"(,"error_queue":)", QuotedQueue(push.error_queue, project));
  }
  out->push_back('}');
}

}  // namespace

void SetDefaults(QueueDraft* draft) {
  SetOption<&QueueOptions::default_lease>(draft, kDefaultTimeout);
  SetExpiration(kDefaultExpiration, draft);
  SetAttempts(0, draft);
}

// The multiplier marks it: without a backoff it has no effect, and IronMQ's API cannot set it.
void SetUntypedDefaults(QueueDraft* draft) {
  SetDefaults(draft);
  draft->options.retry.multiplier_percent = 100;
}

void TreatUntypedAsNew(QueueDraft* draft) {
  QueueDraft untyped;
  SetUntypedDefaults(&untyped);
  if (draft->push || draft->options.retry != untyped.options.retry) return;
  draft->exists = false;
  draft->options.retry = {};
  SetAttempts(0, draft);
}

std::optional<Failure> ApplyChange(const QueueChange& change, const Target& target,
                                   QueueDraft* draft) {
  const QueueType type =
      draft->exists
          ? TypeOf(draft->push ? &*draft->push : nullptr)
          : change.type.value_or(change.has_push ? QueueType::kMulticast : QueueType::kPull);
  if (change.type.value_or(type) != type) return Failure{.answer = &kTypeIsFixed};
  if (!draft->exists && type != QueueType::kPull) SetPushDefaults(type, target, draft);
  if (change.timeout) {
    SetOption<&QueueOptions::default_lease>(draft, LogDuration::Seconds(*change.timeout));
  }
  if (change.expiration) SetExpiration(LogDuration::Seconds(*change.expiration), draft);
  return draft->push ? ChangePush(change, &*draft->push, draft) : ChangePull(change, draft);
}

bool AdoptPushQueue(const std::vector<PushSubscriber>& given, const Target& target,
                    PushSettings* push) {
  if (!push->iron_project.empty()) return true;
  bool has_url = false;
  for (const PushSubscriber& subscriber : push->subscribers) {
    if (subscriber.url.empty()) continue;
    if (std::ranges::count(given, subscriber.url, &PushSubscriber::url) == 0) return false;
    has_url = true;
  }
  if (has_url) SetPushFormat(target, push);
  return true;
}

void AppendSettings(const Target& target, const QueueOptions& options, const PushSettings* push,
                    std::string* out) {
  constexpr const char* kTypeNames[] = {"pull", "unicast", "multicast"};
  absl::StrAppend(out, R"("project_id":)", Quoted(target.project), R"(,"name":)",
                  Quoted(target.name), R"(,"type":")", kTypeNames[static_cast<int>(TypeOf(push))],
                  R"(","message_timeout":)", WholeSeconds(options.default_lease),
                  R"(,"message_expiration":)", WholeSeconds(options.ttl));
  if (push != nullptr) AppendPush(*push, options, target.project, out);
  if (options.dead_letter_queue.empty()) return;
  absl::StrAppend(out, R"(,"dead_letter":{"queue_name":)",
                  QuotedQueue(options.dead_letter_queue, target.project), R"(,"max_reservations":)",
                  options.retry.max_attempts, "}");
}

std::string UrlOf(const PushSubscriber& subscriber, std::string_view project) {
  if (subscriber.queue.empty()) return subscriber.url;
  const std::optional<QueuePath> path = SplitFullName(subscriber.queue);
  if (!path) return "queue:" + subscriber.queue;
  const std::string user = path->project == project ? "" : PercentEncoded(path->project) + "@";
  return absl::StrCat("ironmq://", user, "/", PercentEncoded(path->name));
}

}  // namespace holdfast::iron
