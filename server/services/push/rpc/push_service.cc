#include "server/services/push/rpc/push_service.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/api/setting_warnings.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/push/push_backlog.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/rpc/push_activity.h"
#include "server/services/push/rpc/push_messages.h"
#include "server/services/push/settings/former_work_queue.h"
#include "server/services/push/settings/push_editor.h"
#include "server/services/push/settings/push_secret.h"
#include "server/services/push/settings/subscriber_secrets.h"
#include "server/services/push/settings/subscriber_warnings.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

namespace pv1 = push::v1;

constexpr SpanRange kKeepOldSecretsRange = {LogDuration(), LogDuration::Seconds(30LL * 86'400)};

// Each ends the call and returns true if there is a reason.
bool RefusesPushCall(rpc::Call* call, const std::optional<Failure>& failure) {
  if (failure.has_value()) call->Finish(failure->ToGrpc());
  return failure.has_value();
}
bool RefusesPushCall(rpc::Call* call, const Violation& violation) {
  return violation != nullptr && RefusesPushCall(call, FailureOf(*violation));
}

std::optional<Failure> FailureOfPushQuery(const QueryStatus& result) {
  if (!result.status.ok()) return FailureOf(result.status);
  if (result.code != OutcomeCode::kOk) return FailureOf(result.code);
  return std::nullopt;
}

template <class Request>
Violation ReadPushRotation(const Request& request, PushRotation* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  LogDuration keep = kDay;
  if (request.has_keep_old()) {
    if (auto violation = CheckSpan("keep_old", request.keep_old(), kKeepOldSecretsRange, &keep)) {
      return violation;
    }
  }
  out->keep_old = keep;
  if (!request.secret().empty()) return ReadPushSecretField(request.secret(), &out->key);
  out->key = RandomPushKey();
  return nullptr;
}

// Empty if the request sets none, or is invalid. The edit reports that.
std::vector<PushSubscriber> SubscribersSetBy(pv1::UpdatePushRequest request) {
  request.clear_subscriber_secrets();  // their check needs the stored settings
  PushSettings settings;
  if (ApplyPushUpdate(request, &settings) != nullptr) return {};
  return std::move(settings.subscribers);
}

std::set<std::string> SubscriberNamesIn(const pv1::PushSettings& settings) {
  std::set<std::string> names;
  for (const pv1::Subscriber& each : settings.subscribers()) names.insert(each.name());
  return names;
}

bool MayManagePush(const rpc::Call* call, const std::string& queue) {
  return auth::CallerOf(call).May(auth::Permission::kManage, queue);
}

template <class Messages>
void LabelSubscribersOf(Messages* messages) {
  for (auto& each : *messages) each.set_subscriber(SubscriberLabel(each.subscriber()));
}

void LabelSubscribersOf(pv1::GetPushStatusResponse* response) {
  LabelSubscribersOf(response->mutable_statuses());
  for (pv1::PushStatus& status : *response->mutable_statuses()) {
    if (status.has_activity()) status.mutable_activity()->set_subscriber(status.subscriber());
  }
}

void LabelSubscribersOf(pv1::GetPushResponse* response) {
  LabelSubscribersOf(response->mutable_activities());
  if (response->has_progress())
    LabelSubscribersOf(response->mutable_progress()->mutable_backlogs());
}

// A call that can turn pushing on, and add or replace subscribers.
struct SubscribingCall {
  rpc::Call* call = nullptr;
  Engine* engine = nullptr;
  std::string queue;
  std::vector<PushSubscriber> given;
  std::function<std::optional<Failure>(QueueDraft*)> edit;
  std::function<void(const QueueDraft&)> fill;
  WarningMessages* warnings = nullptr;
  std::set<std::string> given_names = {};             // of the subscribers that the request names
  std::optional<WorkerFacts> workers = std::nullopt;  // nullopt: the nodes were not asked
};

class PushService final : public rpc::Service {
 public:
  PushService(Engine* engine, PushAllowList allowed, AskSubscribersFn ask_subscribers)
      : Service("holdfast.push.v1.Push", rpc::Audience::kClients),
        engine_(engine),
        allowed_(std::move(allowed)),
        ask_subscribers_(std::move(ask_subscribers)) {
    Serve("UpdatePush", &PushService::Update);
    Serve("PutSubscriber", &PushService::PutSubscriber);
    Serve("DeleteSubscriber", &PushService::DeleteSubscriber);
    Serve("GetPush", &PushService::Get);
    Serve("DeletePush", &PushService::Delete);
    Serve("RotatePushSecret", &PushService::Rotate);
    Serve("RotateSubscriberSecret", &PushService::RotateSubscriber);
    Serve("GetPushStatus", &PushService::GetStatus);
    Serve("AckPush", &PushService::Ack);
  }

 private:
  void Update(rpc::Call* call, const pv1::UpdatePushRequest* request,
              pv1::UpdatePushResponse* response) {
    if (RefusesPushCall(call, CheckQueueName("queue", request->queue()))) return;
    // The confined engine checks this too, but a request that changes nothing does not reach it.
    if (RefusesPushCall(call,
                        auth::CallerOf(call).Check(auth::Permission::kWork, request->queue())))
      return;
    const auto edit = [request](QueueDraft* draft) -> std::optional<Failure> {
      if (!draft->push.has_value()) draft->push.emplace();
      if (const auto violation = ApplyPushUpdate(*request, &*draft->push)) {
        return FailureOf(*violation);
      }
      if (request->expected_version() != 0) {
        draft->push_version = std::min(request->expected_version(), kAnyVersion - 1);
      }
      return std::nullopt;
    };
    const auto fill = [this, response](const QueueDraft& stored) {
      FillPushSettings(stored.push.value_or(PushSettings()), stored.now, Shift(),
                       response->mutable_settings());
      response->set_version(stored.push_version);
    };
    ReviewAndChange({.call = call,
                     .engine = auth::EngineOf(call, engine_).get(),
                     .queue = request->queue(),
                     .given = SubscribersSetBy(*request),
                     .edit = edit,
                     .fill = fill,
                     .warnings = response->mutable_warnings(),
                     .given_names = SubscriberNamesIn(request->settings())});
  }

  // Not confined, because the confined engine would check the queues of all subscribers.
  void PutSubscriber(rpc::Call* call, const pv1::PutSubscriberRequest* request,
                     pv1::PutSubscriberResponse* response) {
    const auth::Caller& caller = auth::CallerOf(call);
    PushSubscriber subscriber;
    if (RefusesPushCall(call, ReadPutSubscriber(*request, &subscriber)) ||
        RefusesPushCall(call, caller.Check(auth::Permission::kWork, request->queue())) ||
        (subscriber.url.empty() && RefusesPushCall(call, caller.CheckTarget(subscriber.queue)))) {
      return;
    }
    const auto edit = [subscriber, request, response](QueueDraft* draft) -> std::optional<Failure> {
      if (!draft->push.has_value()) draft->push.emplace();
      std::vector<PushSubscriber>& all = draft->push->subscribers;
      const auto found = std::ranges::find(all, subscriber.name, &PushSubscriber::name);
      // URLs that differ only in their query have the same default name.
      if (request->subscriber().name().empty() && found != all.end() &&
          (found->url != subscriber.url || found->queue != subscriber.queue)) {
        return FailureOf(FieldError{
            "subscriber.name", "is required, because another subscriber has the default name"});
      }
      response->set_created(found == all.end());
      (found == all.end() ? all.emplace_back() : *found) = subscriber;
      return std::nullopt;
    };
    const auto fill = [this, name = subscriber.name, response](const QueueDraft& stored) {
      const PushSettings settings = stored.push.value_or(PushSettings());
      FillPushSubscriber(*std::ranges::find(settings.subscribers, name, &PushSubscriber::name),
                         stored.now, Shift(), response->mutable_subscriber());
      response->set_version(stored.push_version);
    };
    ReviewAndChange({.call = call,
                     .engine = engine_,
                     .queue = request->queue(),
                     .given = {subscriber},
                     .edit = edit,
                     .fill = fill,
                     .warnings = response->mutable_warnings(),
                     .given_names = {request->subscriber().name()}});
  }

  // Not confined: a removal sends no job anywhere new, so `manage` is enough.
  void DeleteSubscriber(rpc::Call* call, const pv1::DeleteSubscriberRequest* request,
                        pv1::DeleteSubscriberResponse* response) {
    if (RefusesPushCall(call, CheckQueueName("queue", request->queue()))) return;
    if (request->name().empty()) {
      return call->Finish(FailureOf(FieldError{"name", "is required"}).ToGrpc());
    }
    const auto edit = [request, response](QueueDraft* draft) -> std::optional<Failure> {
      const auto is_named = [request](const auto& each) { return each.name == request->name(); };
      response->set_deleted(draft->push.has_value() &&
                            std::erase_if(draft->push->subscribers, is_named) > 0);
      draft->creates = false;
      return std::nullopt;
    };
    Change(call, engine_, request->queue(), edit, [](const QueueDraft&) {});
  }

  void Get(rpc::Call* call, const pv1::GetPushRequest* request, pv1::GetPushResponse* response) {
    if (RefusesPushCall(call, CheckQueueName("queue", request->queue()))) return;
    if (request->show_secrets() &&
        RefusesPushCall(call,
                        auth::CallerOf(call).Check(auth::Permission::kManage, request->queue()))) {
      return;
    }
    const auto answer = [this, call, request, response](const QueueResult& result) {
      if (RefusesPushCall(call, FailureOfPushQuery(result))) return;
      if (const SharedPushRow& row = result.queues[0].push; row != nullptr) {
        const absl::StatusOr<PushSettings> settings = DecodePushSettings(row->settings);
        if (!settings.ok()) return call->Finish(FailureOf(settings.status()).ToGrpc());
        const auto hide =
            MayManagePush(call, request->queue()) ? WithoutPushSecrets : WithSubscriberLabels;
        FillPushSettings(request->show_secrets() ? *settings : hide(*settings), result.now, Shift(),
                         response->mutable_settings());
        response->set_version(row->version);
        if (request->show_activity()) {
          return FinishWithActivities(call, result.queues[0], settings->subscribers, result.now,
                                      response);
        }
      }
      call->Finish(grpc::Status::OK);
    };
    engine_->Ask(QueueQuery{.queue = request->queue()}, answer);
  }

  void FinishWithActivities(rpc::Call* call, const QueueRecord& queue,
                            const std::vector<PushSubscriber>& subscribers, LogTime now,
                            pv1::GetPushResponse* response) {
    ask_subscribers_(
        queue.name, [this, call, queue, subscribers, now, response](const WorkerFacts& facts) {
          for (const PushSubscriber& subscriber : subscribers) {
            pv1::SubscriberActivity activity;
            if (FillSubscriberActivity(subscriber.name, facts, now, Shift(), &activity)) {
              *response->add_activities() = std::move(activity);
            }
          }
          ReadPushBacklog(engine_, queue,
                          [call, name = queue.name, facts,
                           response](const std::optional<PushBacklog>& backlog) {
                            if (backlog.has_value())
                              FillPushProgress(*backlog, facts, response->mutable_progress());
                            if (!MayManagePush(call, name)) LabelSubscribersOf(response);
                            call->Finish(grpc::Status::OK);
                          });
        });
  }

  void Delete(rpc::Call* call, const pv1::DeletePushRequest* request, pv1::DeletePushResponse*) {
    if (RefusesPushCall(call, CheckQueueName("queue", request->queue()))) return;
    const auto edit = [](QueueDraft* draft) -> std::optional<Failure> {
      if (!draft->exists) return FailureOf(OutcomeCode::kQueueNotFound);
      GuardFormerWorkQueue(std::exchange(draft->push, std::nullopt), draft);
      return std::nullopt;
    };
    Change(call, auth::EngineOf(call, engine_).get(), request->queue(), edit,
           [](const QueueDraft&) {});
  }

  void Rotate(rpc::Call* call, const pv1::RotatePushSecretRequest* request,
              pv1::RotatePushSecretResponse* response) {
    PushRotation rotation;
    if (RefusesPushCall(call, ReadPushRotation(*request, &rotation))) return;
    const auto edit = [rotation](QueueDraft* draft) -> std::optional<Failure> {
      if (!draft->exists) return FailureOf(OutcomeCode::kQueueNotFound);
      if (!draft->push.has_value()) {
        return FailureOf(FieldError{"queue", "does not push, so it has no secret"});
      }
      if (draft->push->secret_per_subscriber) {
        return FailureOf(FieldError{
            "queue",
            "has a secret for each subscriber; name the subscriber whose secret to rotate"});
      }
      RotatePushSecrets(rotation, draft->now, &draft->push->secrets);
      return std::nullopt;
    };
    // Not confined: a rotation sends no job anywhere new, so `manage` is enough.
    Change(call, engine_, request->queue(), edit, [this, response](const QueueDraft& stored) {
      FillPushSecrets(stored.push.value_or(PushSettings()).secrets, stored.now, Shift(),
                      response->mutable_secrets());
    });
  }

  void RotateSubscriber(rpc::Call* call, const pv1::RotateSubscriberSecretRequest* request,
                        pv1::RotateSubscriberSecretResponse* response) {
    PushRotation rotation;
    if (RefusesPushCall(call, ReadPushRotation(*request, &rotation))) return;
    const auto edit = [rotation, request](QueueDraft* draft) -> std::optional<Failure> {
      if (!draft->exists) return FailureOf(OutcomeCode::kQueueNotFound);
      if (!draft->push.has_value() || !draft->push->secret_per_subscriber) {
        return FailureOf(FieldError{
            "queue", "has no secret for each subscriber; turn on secret_per_subscriber first"});
      }
      std::vector<PushSecret>* const secrets =
          SecretsOfSubscriber(request->subscriber(), &*draft->push);
      if (secrets == nullptr) {
        return FailureOf(FieldError{"subscriber", "is not the name of a subscriber with a URL"});
      }
      RotatePushSecrets(rotation, draft->now, secrets);
      return std::nullopt;
    };
    const auto fill = [this, request, response](const QueueDraft& stored) {
      PushSettings settings = stored.push.value_or(PushSettings());
      FillPushSecrets(*SecretsOfSubscriber(request->subscriber(), &settings), stored.now, Shift(),
                      response->mutable_secrets());
    };
    Change(call, engine_, request->queue(), edit, fill);
  }

  void GetStatus(rpc::Call* call, const pv1::GetPushStatusRequest* request,
                 pv1::GetPushStatusResponse* response) {
    if (RefusesPushCall(call, CheckJobId("job_id", request->job_id()))) return;
    ReadPushReport(auth::EngineOf(call, engine_).get(), JobId(request->job_id()), "",
                   [this, call, response](const PushReport& report) {
                     if (RefusesPushCall(call, FailureOfPushQuery(report.found))) return;
                     response->set_queue(report.found.jobs[0].queue);
                     const auto finish = [this, call, response, report](const WorkerFacts& facts) {
                       FillPushStatuses(report, facts, Shift(), response);
                       if (!MayManagePush(call, response->queue())) LabelSubscribersOf(response);
                       call->Finish(grpc::Status::OK);
                     };
                     const bool is_pending =
                         std::ranges::count(report.statuses, SubscriberState::kPending,
                                            &SubscriberStatus::state) > 0;
                     is_pending ? ask_subscribers_(response->queue(), finish) : finish({});
                   });
  }

  void Ack(rpc::Call* call, const pv1::AckPushRequest* request, pv1::AckPushResponse*) {
    const std::string id(absl::StripAsciiWhitespace(request->ack()));
    const std::optional<LeaseRef> lease = ParseReservationId(id);
    if (!lease.has_value()) {
      return call->Finish(
          FailureOf(FieldError{"ack", "must be the 32 hexadecimal digits of Holdfast-Ack"})
              .ToGrpc());
    }
    AcknowledgePush(
        auth::EngineOf(call, engine_).get(),
        {.lease = *lease,
         .subscriber = request->subscriber(),
         .mark = MarkOfReservationId(id),
         .client = ClientOf(call)},
        [call, request](const ExecuteResult& result) {
          if (result.status.ok() && result.outcome.code == OutcomeCode::kInvalidArgument) {
            const char* const why = request->subscriber().empty()
                                        ? "is needed, because the job has several subscribers"
                                        : "is not the name of a subscriber of the job's queue";
            return call->Finish(FailureOf(FieldError{"subscriber", why}).ToGrpc());
          }
          if (!RefusesPushCall(call, WholeFailure(result, 0))) call->Finish(grpc::Status::OK);
        });
  }

  LogDuration Shift() const { return engine_->Info().wall_shift.Now(); }

  // Each try of the edit is reviewed again, so the guards judge the version that it replaces.
  void ReviewAndChange(const SubscribingCall& change) {
    struct Review {
      CallWarnings warnings;
      bool needs_workers = false;
    };
    const auto review = std::make_shared<Review>();
    const auto edit = [this, change, review](QueueDraft* draft) -> std::optional<Failure> {
      const std::optional<PushSettings> before = draft->push;
      if (std::optional<Failure> failure = change.edit(draft)) return failure;
      // Only a queue's first subscription has to wait for the other nodes.
      review->needs_workers = !change.workers.has_value() && DependsOnWorkers(before, *draft);
      if (review->needs_workers) return FailureOf(OutcomeCode::kQueueChanged);
      review->warnings = ReviewDraft(change, before, draft);
      return review->warnings.Rejection();
    };
    EditQueue(
        change.engine, change.queue, ClientOf(change.call), edit,
        [this, change, review](const std::optional<Failure>& failure, const QueueDraft& stored) {
          if (review->needs_workers) return AskForWorkersAndChange(change);
          if (RefusesPushCall(change.call, failure)) return;
          change.fill(stored);
          review->warnings.Report(change.warnings);
          change.call->Finish(grpc::Status::OK);
        });
  }

  // An idle work queue has no record, so only its workers reveal it.
  void AskForWorkersAndChange(const SubscribingCall& change) {
    ask_subscribers_(change.queue, [this, change](const WorkerFacts& workers) {
      SubscribingCall informed = change;
      informed.workers = workers;
      ReviewAndChange(informed);
    });
  }

  // Also completes the draft.
  CallWarnings ReviewDraft(const SubscribingCall& change, const std::optional<PushSettings>& before,
                           QueueDraft* draft) const {
    CallWarnings warnings(change.call, engine_->Info().level);
    if (!draft->push.has_value()) return warnings;
    const auto add = [&](const SettingWarnings& found) {
      AddSettingWarnings(found, change.queue, &warnings);
    };
    const PushSettings old = before.value_or(PushSettings());
    PushSettings& after = *draft->push;
    NoteSubscriberCreators(old.subscribers, auth::CallerOf(change.call).name(), &after.subscribers);
    add(SubscriberChangeWarnings(change.queue, old,
                                 WithoutBorrowedNames(old, after, change.given_names)));
    for (const PushSubscriber& each : change.given) add(AddressWarnings(each, allowed_));
    if (const std::optional<WorkerFacts>& workers = change.workers; workers.has_value()) {
      draft->has_known_workers = workers->active + workers->gone > 0 || workers->was_polled;
      // A silent node is like one that has just started: the queue's counts decide.
      draft->workers_known_for = workers->silent_nodes.empty() ? workers->known_for : LogDuration();
    }
    add(GuardFormerWorkQueue(before, draft));
    return warnings;
  }

  // `fill` completes the response. The call keeps a confined engine alive until it is finished.
  static void Change(rpc::Call* call, Engine* engine, const std::string& queue,
                     std::function<std::optional<Failure>(QueueDraft*)> edit,
                     std::function<void(const QueueDraft&)> fill) {
    EditQueue(engine, queue, ClientOf(call), std::move(edit),
              [call, fill = std::move(fill)](const std::optional<Failure>& failure,
                                             const QueueDraft& stored) {
                if (RefusesPushCall(call, failure)) return;
                fill(stored);
                call->Finish(grpc::Status::OK);
              });
  }

  Engine* const engine_;
  const PushAllowList allowed_;
  const AskSubscribersFn ask_subscribers_;
};

}  // namespace

std::unique_ptr<rpc::Service> MakePushService(Engine* engine, PushAllowList allowed,
                                              AskSubscribersFn ask_subscribers) {
  return std::make_unique<PushService>(engine, std::move(allowed), std::move(ask_subscribers));
}

}  // namespace holdfast
