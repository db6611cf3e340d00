#include "server/services/push/rpc/push_service.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/push/push_backlog.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/rpc/push_activity.h"
#include "server/services/push/rpc/push_messages.h"
#include "server/services/push/rpc/subscriber_review.h"
#include "server/services/push/settings/former_work_queue.h"
#include "server/services/push/settings/push_editor.h"
#include "server/services/push/settings/push_secret.h"
#include "server/services/push/settings/subscriber_secrets.h"
#include "server/services/push/settings/subscriber_warnings.h"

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

// A call that can turn pushing on, and add or replace subscribers.
struct SubscribingCall {
  rpc::Call* call = nullptr;
  Engine* engine = nullptr;
  std::string queue;
  std::function<std::optional<Failure>(QueueDraft*)> edit;
  std::function<void(const QueueDraft&)> fill;
  WarningMessages* warnings = nullptr;
};

class PushService final : public rpc::Service {
 public:
  PushService(Engine* engine, PushAllowList allowed, AskSubscribersFn ask_subscribers)
      : Service("holdfast.push.v1.Push", rpc::Audience::kClients),
        engine_(engine),
        review_(engine, std::move(allowed)),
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
    ReviewAndChange(SubscribersSetBy(*request), {.call = call,
                                                 .engine = auth::EngineOf(call, engine_).get(),
                                                 .queue = request->queue(),
                                                 .edit = edit,
                                                 .fill = fill,
                                                 .warnings = response->mutable_warnings()});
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
    ReviewAndChange({subscriber}, {.call = call,
                                   .engine = engine_,
                                   .queue = request->queue(),
                                   .edit = edit,
                                   .fill = fill,
                                   .warnings = response->mutable_warnings()});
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
        FillPushSettings(request->show_secrets() ? *settings : WithoutPushSecrets(*settings),
                         result.now, Shift(), response->mutable_settings());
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
                          [call, facts, response](const std::optional<PushBacklog>& backlog) {
                            if (backlog.has_value())
                              FillPushProgress(*backlog, facts, response->mutable_progress());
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

  void ReviewAndChange(const std::vector<PushSubscriber>& given, const SubscribingCall& change) {
    review_.Run(change.call, change.queue, given, [this, change](const CallWarnings& of_request) {
      // An idle work queue has no record, so only its workers reveal it.
      const auto find_workers = [this, change, of_request](const QueryResult& read) {
        const auto store = [change, of_request](const WorkerFacts& workers) {
          ChangeWithWarnings(change, of_request, workers.active);
        };
        const bool pushes = !read.queues.empty() && read.queues.front().push != nullptr;
        pushes ? store({}) : ask_subscribers_(change.queue, store);
      };
      AskForWarning(engine_, change.call, QueueQuery{.queue = change.queue, .stale = true},
                    find_workers);
    });
  }

  // Each try of the edit finds its warnings again, so they describe the change that was stored.
  static void ChangeWithWarnings(const SubscribingCall& change, const CallWarnings& of_request,
                                 uint32_t workers) {
    const auto warnings = std::make_shared<CallWarnings>();
    const auto edit = [change, of_request, workers, warnings](QueueDraft* draft) {
      const std::optional<PushSettings> before = draft->push;
      std::optional<Failure> failure = change.edit(draft);
      if (failure.has_value() || !draft->push.has_value()) return failure;
      const PushSettings old = before.value_or(PushSettings());
      NoteSubscriberCreators(old.subscribers, auth::CallerOf(change.call).name(),
                             &draft->push->subscribers);
      *warnings = of_request;
      AddSettingWarnings(RemovalWarnings(old, *draft->push), change.queue, warnings.get());
      AddSettingWarnings(SharingWarnings(old, *draft->push), change.queue, warnings.get());
      if (workers > 0) draft->has_had_workers = true;
      AddSettingWarnings(GuardFormerWorkQueue(before, draft), change.queue, warnings.get());
      return warnings->Rejection();
    };
    Change(change.call, change.engine, change.queue, edit,
           [change, warnings](const QueueDraft& stored) {
             change.fill(stored);
             warnings->Report(change.warnings);
           });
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
  const SubscriberReview review_;
  const AskSubscribersFn ask_subscribers_;
};

}  // namespace

std::unique_ptr<rpc::Service> MakePushService(Engine* engine, PushAllowList allowed,
                                              AskSubscribersFn ask_subscribers) {
  return std::make_unique<PushService>(engine, std::move(allowed), std::move(ask_subscribers));
}

}  // namespace holdfast
