#include "server/services/push/settings/push_editor.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "queue/model/option_table.h"
#include "queue/model/push.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/http/push_header_rules.h"
#include "server/services/push/settings/push_secret.h"
#include "server/services/push/settings/subscriber_secrets.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

// Each conflict means that another edit has succeeded. So all subscribers can change at once.
constexpr size_t kQueueEditConflictsMax = 2 * kSubscribersMax;
constexpr size_t kMatchedNameBytesMax = 256;  // the longest name that an attribute can have
constexpr LogDuration kRecentWorkerSpan = LogDuration::Seconds(3600);

Violation CheckPushCount(const char* field, size_t count, size_t max) {
  if (count <= max) return nullptr;
  return MakeViolation(field, absl::StrCat("has ", count, " entries, more than ", max));
}

Violation CheckPushSpan(const char* field, LogDuration span, const SpanRange& range) {
  if ((span >= range.min && span <= range.max) || (range.zero_is_unset && span == LogDuration())) {
    return nullptr;
  }
  return PushSpanViolation(field, range);
}

Violation CheckPushTarget(const char* field, const std::string& target, std::string_view own) {
  // CheckQueueName would quote it, and a URL may have a password.
  if (target.find_first_of(":@?") != std::string::npos) {
    return MakeViolation(field, "must be a queue's name, which has no ':', '@' or '?'");
  }
  if (target == own) return MakeViolation(field, "must name another queue than this one");
  return CheckQueueName(field, target);
}

Violation CheckPushReceiver(const PushSubscriber& subscriber) {
  if (const absl::StatusOr<PushUrl> url = ParsePushUrl(subscriber.url); !url.ok()) {
    return MakeViolation("url", std::string(url.status().message()));
  }
  if (IsSubscriberLabel(subscriber.url)) {
    return MakeViolation("url", "is a label, whose path is hidden. Give the whole URL");
  }
  if (auto many = CheckPushCount("headers", subscriber.headers.size(), kSubscriberHeadersMax)) {
    return many;
  }
  std::set<std::string> names;
  for (const PushHeader& header : subscriber.headers) {
    if (const absl::Status status = CheckSubscriberHeader(header.name, header.value);
        !status.ok()) {
      return MakeViolation("headers", std::string(status.message()));
    }
    if (!names.insert(absl::AsciiStrToLower(header.name)).second) {
      return MakeViolation("headers", absl::StrCat("has the header '", header.name, "' twice"));
    }
  }
  return nullptr;
}

Violation CheckSubscriberName(const std::string& name) {
  // It travels in a header, which loses the spaces at its ends.
  if (!name.empty() && name.size() <= kSubscriberNameBytesMax && name.front() != ' ' &&
      name.back() != ' ' && std::all_of(name.begin(), name.end(), absl::ascii_isprint)) {
    return nullptr;
  }
  return MakeViolation("name",
                       absl::StrCat("must have 1..", kSubscriberNameBytesMax,
                                    " bytes of printable ASCII, and no space at either end"));
}

Violation CheckAttributeCondition(const AttributeCondition& condition) {
  if (condition.attribute.empty() || condition.attribute.size() > kMatchedNameBytesMax) {
    return MakeViolation("attribute",
                         absl::StrCat("must have 1..", kMatchedNameBytesMax, " bytes"));
  }
  const size_t items = condition.values.size() + condition.prefixes.size();
  if (items > 0 && items <= kMatchItemsMax) return nullptr;
  return MakeViolation(
      "values",
      absl::StrCat("has ", items, " items with the prefixes, outside of 1..", kMatchItemsMax));
}

Violation CheckSubscriberFilter(const std::vector<AttributeCondition>& match) {
  if (auto many = CheckPushCount("match", match.size(), kFilterAttributesMax)) return many;
  std::set<std::string_view> attributes;
  for (size_t i = 0; i < match.size(); ++i) {
    Violation violation = CheckAttributeCondition(match[i]);
    if (violation == nullptr && !attributes.insert(match[i].attribute).second) {
      violation = MakeViolation("attribute", "has an earlier condition; put all its values there");
    }
    if (violation == nullptr) continue;
    violation->field = absl::StrCat("match[", i, "].", violation->field);
    return violation;
  }
  return nullptr;
}

Violation CheckPushSubscribers(const PushSettings& settings, std::string_view queue) {
  if (auto many = CheckPushCount("subscribers", settings.subscribers.size(), kSubscribersMax)) {
    return many;
  }
  std::set<std::string_view> names;
  for (size_t i = 0; i < settings.subscribers.size(); ++i) {
    const PushSubscriber& subscriber = settings.subscribers[i];
    Violation violation = CheckPushSubscriber(subscriber, queue);
    if (violation == nullptr && !names.insert(subscriber.name).second) {
      violation = MakeViolation("name", "is also the name of an earlier subscriber");
    }
    if (violation == nullptr) continue;
    violation->field = absl::StrCat("subscribers[", i, "].", violation->field);
    return violation;
  }
  return nullptr;
}

void NotePastUse(const QueueRecord& queue, QueueDraft* draft) {
  const bool is_long_idle =
      queue.idle_since != LogTime() && queue.idle_since + kRecentWorkerSpan < draft->now;
  if (queue.counts[static_cast<size_t>(JobState::kReserved)] > 0) {
    draft->possible_work_span = LogDuration::Max();
  } else if (!is_long_idle && queue.total_deleted + queue.total_failed + queue.total_timeouts > 0) {
    draft->possible_work_span =
        std::min(draft->now - std::min(queue.created, draft->now), kRecentWorkerSpan);
  }
  draft->has_had_jobs = queue.total_enqueued > 0 ||
                        std::ranges::any_of(queue.counts, [](uint64_t jobs) { return jobs > 0; });
}

class QueueEditor : public std::enable_shared_from_this<QueueEditor> {
 public:
  using Edit = std::function<std::optional<Failure>(QueueDraft*)>;
  using Done = absl::AnyInvocable<void(std::optional<Failure>, QueueDraft) &&>;

  QueueEditor(Engine* engine, std::string queue, ClientKey client, Edit edit, Done done)
      : engine_(engine),
        queue_(std::move(queue)),
        client_(client),
        edit_(std::move(edit)),
        done_(std::move(done)) {}

  void Read() {
    engine_->Ask(QueueQuery{.queue = queue_},
                 [self = shared_from_this()](const QueueResult& result) { self->Change(result); });
  }

 private:
  void Change(const QueueResult& read) {
    if (!read.status.ok()) return End(FailureOf(read.status));
    found_ = {.exists = !read.queues.empty(), .now = read.now};
    if (found_.exists) {
      found_.options = read.queues[0].options;
      NotePastUse(read.queues[0], &found_);
      revision_ = RevisionOf(read.queues[0]);
    }
    if (found_.exists && read.queues[0].push != nullptr) {
      absl::StatusOr<PushSettings> settings = DecodePushSettings(read.queues[0].push->settings);
      if (!settings.ok()) return End(FailureOf(settings.status()));
      found_.push = *std::move(settings);
      found_.push_version = read.queues[0].push->version;
    }
    draft_ = found_;
    if (std::optional<Failure> failure = edit_(&draft_)) return End(std::move(failure));
    if (draft_.push.has_value()) {
      AssignSubscriberSecrets(found_.push.value_or(PushSettings()), found_.now, &*draft_.push);
      if (draft_.push->secrets.empty()) draft_.push->secrets.push_back({.key = RandomPushKey()});
    }
    if (const Violation violation = CheckDraft()) return End(FailureOf(*violation));
    if (draft_.push.has_value() &&
        EncodePushSettings(*draft_.push).size() > kPushSettingsBytesMax) {
      for (PushSubscriber& each : draft_.push->subscribers) each.creator.clear();
    }
    const bool creates = !found_.exists && draft_.creates;
    if (!creates && draft_.fields == 0 && !changes_push() && !has_own_condition()) {
      return End(std::nullopt);
    }
    Write();
  }

  Violation CheckDraft() const {
    if ((draft_.fields & kFieldOf<&QueueOptions::dead_letter_queue>) != 0 &&
        !draft_.options.dead_letter_queue.empty()) {
      if (auto violation =
              CheckPushTarget("dead_letter_queue", draft_.options.dead_letter_queue, queue_)) {
        return violation;
      }
    }
    if (!draft_.push.has_value() || !changes_push()) return nullptr;
    return CheckPushSettings(*draft_.push, queue_);
  }

  void Write() {
    ConfigureQueueCommand command = {
        .queue = queue_,
        .presence = found_.exists ? Presence::kPresent : Presence::kAbsent,
        .options = draft_.options,
        .fields = draft_.fields,
        .push_version = draft_.push_version};
    const std::string settings = draft_.push.has_value() ? EncodePushSettings(*draft_.push) : "";
    if (changes_push()) command.push = settings;
    if (found_.exists && (draft_.fields & kFieldOf<&QueueOptions::labels>) != 0)
      command.revision = revision_;
    // Each try is logged, so large settings get fewer.
    conflicts_ += settings.size() / 8192;
    engine_->Execute(
        {.request = {}, .body = command},
        [self = shared_from_this()](const ExecuteResult& result) { self->Finish(result); },
        client_);
  }

  void Finish(const ExecuteResult& result) {
    const OutcomeCode code = result.status.ok() ? result.outcome.code : OutcomeCode::kOk;
    if (code != OutcomeCode::kRecordChanged && code != OutcomeCode::kQueueNotFound &&
        code != OutcomeCode::kQueueChanged) {
      draft_.exists = true;
      draft_.push_version = result.outcome.number.version();
      return End(WholeFailure(result, 0));
    }
    if (has_own_condition()) {
      return End(FailureOf(
          absl::AbortedError(absl::StrCat("The push settings have version ", found_.push_version,
                                          ", not ", draft_.push_version, "; nothing was done."))));
    }
    if (++conflicts_ < kQueueEditConflictsMax) return Read();
    End(FailureOf(absl::UnavailableError("Others keep changing the queue; nothing was done.")));
  }

  void End(std::optional<Failure> failure) {
    std::move(done_)(std::move(failure), std::move(draft_));
  }

  bool changes_push() const { return draft_.push != found_.push; }
  bool has_own_condition() const { return draft_.push_version != found_.push_version; }

  Engine* const engine_;
  const std::string queue_;
  const ClientKey client_;
  const Edit edit_;
  Done done_;
  QueueDraft found_;
  QueueDraft draft_;
  QueueRevision revision_;  // of `found_`
  size_t conflicts_ = 0;
};

}  // namespace

Violation PushSpanViolation(const char* field, const SpanRange& range) {
  const auto text = [](LogDuration end) {
    return end.micros() % kDay.micros() == 0
               ? absl::StrCat(end.micros() / kDay.micros(), "d")
               : absl::FormatDuration(absl::Microseconds(end.micros()));
  };
  return MakeViolation(field,
                       absl::StrCat("must be from ", text(range.min), " to ", text(range.max),
                                    range.zero_is_unset ? ", or 0 for the default" : ""));
}

Violation CheckPushSubscriber(const PushSubscriber& subscriber, std::string_view queue) {
  if (subscriber.url.empty() == subscriber.queue.empty()) {
    return MakeViolation("url", "set either a URL or a queue");
  }
  if (subscriber.url.empty() && !subscriber.headers.empty()) {
    return MakeViolation("headers", "work only with a URL");
  }
  Violation violation = subscriber.url.empty() ? CheckPushTarget("queue", subscriber.queue, queue)
                                               : CheckPushReceiver(subscriber);
  if (violation == nullptr) violation = CheckSubscriberFilter(subscriber.match);
  return violation != nullptr ? std::move(violation) : CheckSubscriberName(subscriber.name);
}

void KeepSubscriberFilters(const std::vector<PushSubscriber>& before,
                           std::vector<PushSubscriber>* after) {
  for (PushSubscriber& subscriber : *after) {
    const auto found = std::ranges::find(before, subscriber.name, &PushSubscriber::name);
    if (found != before.end()) subscriber.match = found->match;
  }
}

void NoteSubscriberCreators(const std::vector<PushSubscriber>& before, const std::string& caller,
                            std::vector<PushSubscriber>* after) {
  for (PushSubscriber& subscriber : *after) {
    const PushSubscriber* continued = nullptr;
    for (const PushSubscriber& old : before) {
      if (old.url != subscriber.url || old.queue != subscriber.queue) continue;
      const bool is_renamed = std::ranges::count(*after, old.name, &PushSubscriber::name) == 0;
      if (old.name == subscriber.name || (is_renamed && continued == nullptr)) continued = &old;
    }
    subscriber.creator = continued == nullptr ? caller : continued->creator;
  }
}

Violation CheckPushSettings(const PushSettings& settings, std::string_view queue) {
  if (auto violation = CheckPushSubscribers(settings, queue)) return violation;
  if (auto violation = CheckPushSpan("ack_time", settings.ack_time, kPushAckTimeRange)) {
    return violation;
  }
  if (auto violation = CheckPushSpan("timeout", settings.timeout,
                                     {kPushTimeoutRange.min, kPushTimeoutRange.max, false})) {
    return violation;
  }
  if (settings.concurrency == 0 || settings.concurrency > kPushConcurrencyMax) {
    return MakeViolation("concurrency", absl::StrCat(settings.concurrency, " is outside of 1..",
                                                     kPushConcurrencyMax));
  }
  if (auto many = CheckPushCount("secrets", settings.secrets.size(), kPushSecretsMax)) return many;
  if (!settings.error_queue.empty()) {
    if (auto violation = CheckPushTarget("error_queue", settings.error_queue, queue)) {
      return violation;
    }
  }
  // A rotation must not fail for lack of room.
  PushSettings largest = settings;
  largest.secrets.assign(kPushSecretsMax, {std::string(kPushKeyBytesMax, '\0'), LogTime::Never()});
  for (PushSubscriber& subscriber : largest.subscribers) {
    if (!subscriber.url.empty()) subscriber.secrets = largest.secrets;
    subscriber.creator.clear();
  }
  const size_t bytes = EncodePushSettings(largest).size();
  if (bytes <= kPushSettingsBytesMax) return nullptr;
  return MakeViolation("subscribers", absl::StrCat("make the settings ", bytes,
                                                   " bytes, more than ", kPushSettingsBytesMax));
}

PushSettings WithoutPushSecrets(PushSettings settings) {
  for (PushSubscriber& subscriber : settings.subscribers) {
    subscriber.url = DefaultNameOfUrl(subscriber.url);
    for (PushHeader& header : subscriber.headers) header.value.clear();
    for (PushSecret& secret : subscriber.secrets) secret.key.clear();
  }
  for (PushSecret& secret : settings.secrets) secret.key.clear();
  return settings;
}

PushSettings WithSubscriberLabels(PushSettings settings) {
  settings = WithoutPushSecrets(std::move(settings));
  for (PushSubscriber& subscriber : settings.subscribers) {
    subscriber.name = SubscriberLabel(subscriber.name);
    subscriber.url = SubscriberLabel(subscriber.url);
  }
  return settings;
}

void EditQueue(Engine* engine, std::string queue, ClientKey client,
               std::function<std::optional<Failure>(QueueDraft*)> edit,
               absl::AnyInvocable<void(std::optional<Failure>, QueueDraft) &&> done) {
  std::make_shared<QueueEditor>(engine, std::move(queue), client, std::move(edit), std::move(done))
      ->Read();
}

}  // namespace holdfast
