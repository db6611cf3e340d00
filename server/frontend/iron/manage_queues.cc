// Lists, shows, creates, changes and deletes queues, and changes their subscribers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/warnings/warning_table.h"
#include "queue/model/command.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/api/setting_warnings.h"
#include "server/auth/permissions.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"
#include "server/frontend/iron/handlers.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/queue_requests.h"
#include "server/frontend/iron/queue_settings.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/services/push/settings/former_work_queue.h"
#include "server/services/push/settings/push_editor.h"
#include "server/services/push/settings/subscriber_warnings.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast::iron {
namespace {

using Subscribers = std::vector<PushSubscriber>;

constexpr uint32_t kQueuesPerPageDefault = 30;
constexpr uint32_t kQueuesPerPageMax = 100;
// A page needs further queries only to skip names that IronMQ's API cannot reach.
constexpr int kQueriesPerPageMax = 100;

struct QueuePage {
  QueueListQuery query;
  size_t room = 0;
  int queries = 0;
  std::string json = R"({"queues":[)";
};

void FillPage(const CallPtr& call, QueuePage page) {
  const QueueListQuery query = page.query;
  call->engine()->Ask(query, [call, page = std::move(page)](const QueueListResult& result) mutable {
    if (!result.status.ok()) return call->Fail(result.status);
    for (const QueueRecord& queue : result.queues) {
      page.query.after = queue.name;
      const std::optional<QueuePath> path = SplitFullName(queue.name);
      if (!path || page.room == 0) continue;
      --page.room;
      AppendComma(&page.json);
      absl::StrAppend(&page.json, R"({"name":)", Quoted(path->name), "}");
    }
    if (page.room > 0 && result.more && ++page.queries < kQueriesPerPageMax) {
      page.query.limit = kQueuesPerPageMax;
      return FillPage(call, std::move(page));
    }
    call->Reply(JsonReply(200, page.json + "]}"));
  });
}

// `counts`: further members, each after a comma.
void ReplyWithQueue(Call* call, const QueueOptions& options, std::optional<PushSettings> push,
                    const std::string& counts) {
  if (push && !call->caller().May(auth::Permission::kManage, call->queue())) {
    push = WithSubscriberLabels(*std::move(push));
  }
  std::string json = R"({"queue":{)";
  AppendSettings(call->target(), options, push ? &*push : nullptr, &json);
  absl::StrAppend(&json, R"(,"replicas":)", call->environment().options.count_replicas(),
                  R"(,"consistency_factor":"full_synchronous")", counts, "}}");
  call->Reply(JsonReply(200, std::move(json)));
}

void CreateQueueWith(void (*set_options)(QueueDraft*), Call* call, const std::string& queue,
                     ExecuteDone done) {
  QueueDraft draft;
  set_options(&draft);
  const ConfigureQueueCommand command = {.queue = queue,
                                         .presence = Presence::kAbsent,
                                         .options = draft.options,
                                         .fields = draft.fields};
  call->engine()->Execute({.request = {}, .body = command}, std::move(done), call->client());
}

// Otherwise, the first job that arrives would create them without IronMQ's defaults. If this fails,
// that is all that happens.
void CreateTargets(const CallPtr& call, std::vector<std::string> queues,
                   absl::AnyInvocable<void() &&> then) {
  if (queues.empty()) return std::move(then)();
  const std::string queue = std::move(queues.back());
  queues.pop_back();
  CreateQueueWith(SetUntypedDefaults, call.get(), queue,
                  [call, queues = std::move(queues),
                   then = std::move(then)](const ExecuteResult& result) mutable {
                    if (!result.status.ok()) queues.clear();
                    CreateTargets(call, std::move(queues), std::move(then));
                  });
}

std::vector<std::string> QueuesAmong(const Subscribers& subscribers) {
  std::vector<std::string> queues;
  for (const PushSubscriber& subscriber : subscribers) {
    if (!subscriber.queue.empty()) queues.push_back(subscriber.queue);
  }
  return queues;
}

NameContext ContextOf(const Call& call) {
  return {.project = call.target().project, .host = call.request().host};
}

// Without URLs and header values, which may be secret. A name may be a URL too.
std::string AuditDetailOf(const Subscribers& subscribers) {
  std::string detail;
  for (const PushSubscriber& subscriber : subscribers) {
    absl::StrAppend(&detail, detail.empty() ? "subscribers=" : ",",
                    SubscriberLabel(subscriber.name));
  }
  return detail;
}

// An edit may be repeated or fail, so its warnings wait until it is stored.
struct EditWarnings {
  SettingWarnings settings = {};
  bool starts_ack_later = false;
};

void NoteEditWarnings(const EditWarnings& warnings, const std::string& queue) {
  NoteSettingWarnings(warnings.settings, queue);
  if (!warnings.starts_ack_later) return;
  LogEvent(Severity::kWarning, "push_ack_later_enabled",
           absl::StrCat("an IronMQ call has turned on ack_later for queue '", queue,
                        "', so a push that gets a 202 is now repeated until it is acknowledged. "
                        "To undo this, run holdfast queue set with --no-push-ack-later"),
           {{"queue", queue}});
}

void AdoptOrWarn(const Subscribers& given, const Target& target, QueueDraft* draft,
                 EditWarnings* warnings) {
  if (!draft->push) return;
  PushSettings& push = *draft->push;
  const bool had_ack_later = push.ack_later;
  if (!AdoptPushQueue(given, target, &push)) {
    warnings->settings.push_back({.kind = &kWarnIronHeadersMissing});
  }
  warnings->starts_ack_later = push.ack_later && !had_ack_later;
}

void FinishPushEdit(const Call& call, const std::optional<PushSettings>& before, QueueDraft* draft,
                    SettingWarnings* warnings) {
  const auto add = [warnings](const SettingWarnings& more) {
    warnings->insert(warnings->end(), more.begin(), more.end());
  };
  add(GuardFormerWorkQueue(before, draft));
  if (!draft->push) return;
  const PushSettings old = before.value_or(PushSettings());
  NoteSubscriberCreators(old.subscribers, call.caller().name(), &draft->push->subscribers);
  add(SubscriberChangeWarnings(call.queue(), old, *draft->push));
}

void ChangeQueue(const CallPtr& call, Existence existence) {
  absl::StatusOr<QueueChange> change = ParseQueueChange(call->request().body, ContextOf(*call));
  if (!change.ok()) return call->Fail(change.status());
  const Subscribers subscribers = change->subscribers.value_or(Subscribers());
  call->Audit(AuditDetailOf(subscribers));
  std::vector<std::string> targets = QueuesAmong(subscribers);
  if (std::string letters = change->dead_letter_queue.value_or(""); !letters.empty()) {
    targets.push_back(std::move(letters));
  }
  const auto warnings = std::make_shared<EditWarnings>();
  const auto edit = [call, existence, warnings, change = *std::move(change)](QueueDraft* draft) {
    if (existence == Existence::kRequire && !draft->exists) {
      return std::optional(FailureOf(OutcomeCode::kQueueNotFound));
    }
    const std::optional<PushSettings> pushed = draft->push;
    TreatUntypedAsNew(draft);
    // A queue that came into being with its first job has no settings yet.
    if (existence == Existence::kCreate && !draft->push && draft->options == QueueOptions()) {
      SetDefaults(draft);
    }
    std::optional<Failure> failure = ApplyChange(change, call->target(), draft);
    *warnings = {};
    if (change.has_alerts) warnings->settings.push_back({.kind = &kWarnIronAlertsIgnored});
    if (change.type || change.subscribers) {
      AdoptOrWarn(change.subscribers.value_or(Subscribers()), call->target(), draft,
                  warnings.get());
    }
    FinishPushEdit(*call, pushed, draft, &warnings->settings);
    return failure;
  };
  EditQueue(call->engine(), call->queue(), call->client(), edit,
            [call, warnings, targets = std::move(targets)](std::optional<Failure> failure,
                                                           QueueDraft stored) mutable {
              if (failure) return call->Fail(*failure);
              NoteEditWarnings(*warnings, call->queue());
              CreateTargets(call, std::move(targets), [call, stored = std::move(stored)] {
                ReplyWithQueue(call.get(), stored.options, stored.push, "");
              });
            });
}

void ChangeSubscribers(const CallPtr& call, SubscriberParts parts,
                       void (*merge)(const Subscribers& given, Subscribers* stored)) {
  absl::StatusOr<Subscribers> given =
      ParseSubscribers(call->request().body, ContextOf(*call), parts);
  if (!given.ok()) return call->Fail(given.status());
  call->Audit(AuditDetailOf(*given));
  std::vector<std::string> targets = QueuesAmong(*given);
  const auto warnings = std::make_shared<EditWarnings>();
  const auto edit = [call, parts, warnings, merge,
                     given = *std::move(given)](QueueDraft* draft) -> std::optional<Failure> {
    if (!draft->exists) return FailureOf(OutcomeCode::kQueueNotFound);
    if (!draft->push) {
      return FailureOf(absl::InvalidArgumentError("Pull queues have no subscribers"));
    }
    Subscribers filtered = given;
    KeepSubscriberFilters(draft->push->subscribers, &filtered);
    const PushSettings earlier = *draft->push;
    merge(filtered, &draft->push->subscribers);
    NoteSubscriberCreators(earlier.subscribers, call->caller().name(), &draft->push->subscribers);
    // A call that gives only names removes them on purpose.
    if (parts == SubscriberParts::kOnlyNames) return std::nullopt;
    warnings->settings = SubscriberChangeWarnings(call->queue(), earlier, *draft->push);
    AdoptOrWarn(given, call->target(), draft, warnings.get());
    return std::nullopt;
  };
  EditQueue(call->engine(), call->queue(), call->client(), edit,
            [call, warnings, targets = std::move(targets)](std::optional<Failure> failure,
                                                           const QueueDraft&) mutable {
              if (failure) return call->Fail(*failure);
              NoteEditWarnings(*warnings, call->queue());
              CreateTargets(call, std::move(targets), [call] { call->Confirm("Updated"); });
            });
}

}  // namespace

void CreateDefaultQueue(Call* call, const std::string& queue, ExecuteDone done) {
  CreateQueueWith(SetDefaults, call, queue, std::move(done));
}

void ListQueues(const CallPtr& call) {
  const std::string& query = call->request().query;
  const absl::StatusOr<std::optional<uint32_t>> size = QueryCount(query, "per_page");
  if (!size.ok()) return call->Fail(size.status());
  const std::string& project = call->target().project;
  QueuePage page;
  page.query.after = JoinedName(project, QueryParameter(query, "previous"));
  page.query.prefix = JoinedName(project, QueryParameter(query, "prefix"));
  page.query.limit = std::min(size->value_or(kQueuesPerPageDefault), kQueuesPerPageMax);
  page.room = page.query.limit;
  FillPage(call, std::move(page));
}

void GetQueue(const CallPtr& call) {
  call->WithQueue([call](const QueueRecord& queue, const QueueResult& result) {
    std::optional<PushSettings> push;
    if (queue.push != nullptr) {
      absl::StatusOr<PushSettings> decoded = DecodePushSettings(queue.push->settings);
      if (!decoded.ok()) return call->Fail(decoded.status());
      push = *std::move(decoded);
    }
    QueueOptions options = queue.options;
    options.retry = PolicyOr(options.retry, result.default_retry);
    uint64_t size = 0;
    for (const JobState state : {JobState::kReady, JobState::kDelayed, JobState::kReserved}) {
      size += queue.counts[static_cast<int>(state)];
    }
    // Python's Queue.id() reads the id.
    ReplyWithQueue(call.get(), options, std::move(push),
                   absl::StrCat(R"(,"id":)", Quoted(queue.name), R"(,"size":)", size,
                                R"(,"total_messages":)", queue.total_enqueued));
  });
}

void PutQueue(const CallPtr& call) { ChangeQueue(call, Existence::kCreate); }

void PatchQueue(const CallPtr& call) { ChangeQueue(call, Existence::kRequire); }

void DeleteQueue(const CallPtr& call) {
  if (const absl::Status body = CheckUnusedBody(call->request().body); !body.ok()) {
    return call->Fail(body);
  }
  call->Execute(DeleteQueueCommand{.queue = call->queue()}, [call](const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Fail(*failure);
    call->Confirm("Deleted");
  });
}

void AddSubscribers(const CallPtr& call) {
  ChangeSubscribers(call, SubscriberParts::kAll, [](const Subscribers& given, Subscribers* stored) {
    for (const PushSubscriber& subscriber : given) {
      const auto found = std::ranges::find(*stored, subscriber.name, &PushSubscriber::name);
      (found == stored->end() ? stored->emplace_back() : *found) = subscriber;
    }
  });
}

void ReplaceSubscribers(const CallPtr& call) {
  ChangeSubscribers(call, SubscriberParts::kAll,
                    [](const Subscribers& given, Subscribers* stored) { *stored = given; });
}

void RemoveSubscribers(const CallPtr& call) {
  ChangeSubscribers(
      call, SubscriberParts::kOnlyNames, [](const Subscribers& given, Subscribers* stored) {
        std::erase_if(*stored, [&given](const PushSubscriber& subscriber) {
          return std::ranges::find(given, subscriber.name, &PushSubscriber::name) != given.end();
        });
      });
}

// Version 3 has dropped alerts, but its clients still have calls for them.
void RemoveAlerts(const CallPtr& call) {
  call->WithQueue([call](const QueueRecord&, const QueueResult&) { call->Confirm("Deleted"); });
}

}  // namespace holdfast::iron
