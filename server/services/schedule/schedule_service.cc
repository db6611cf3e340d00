#include "server/services/schedule/schedule_service.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/skipped_time.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/api/request_identity.h"
#include "server/api/setting_warnings.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/engine/engine.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/schedule_editor.h"
#include "server/services/schedule/schedule_messages.h"
#include "server/services/schedule/schedule_review.h"
#include "server/services/schedule/schedule_spec.h"
#include "server/services/schedule/schedule_warnings.h"
#include "server/services/schedule/time_zones.h"
#include "spdlog/spdlog.h"

namespace holdfast {
namespace {

namespace sv1 = schedule::v1;

constexpr uint32_t kPreviewTicksMax = 100;

// Ends the call and returns true if there is a violation.
bool RefusesScheduleCall(rpc::Call* call, const Violation& violation) {
  if (violation != nullptr) call->Finish(FailureOf(*violation).ToGrpc());
  return violation != nullptr;
}

void FinishScheduleCall(rpc::Call* call, const absl::Status& status) {
  call->Finish(status.ok() ? grpc::Status::OK : FailureOf(status).ToGrpc());
}

template <class Request>
Violation CheckScheduleKey(const Request& request) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  return CheckQueueName("name", request.name());
}

// A page token is "QUEUE:NAME" of the last schedule on the previous page.
Violation CheckScheduleList(const sv1::ListSchedulesRequest& request, ScheduleListQuery* query) {
  query->queue = request.queue();
  query->partial = request.allow_partial();
  if (!query->queue.empty()) {
    if (Violation violation = CheckQueueName("queue", query->queue)) return violation;
  }
  if (const std::string& token = request.page_token(); !token.empty()) {
    const size_t colon = token.find(':');
    if (colon != std::string::npos)
      query->after = {token.substr(0, colon), token.substr(colon + 1)};
    if (!IsValidQueueName(query->after.queue) || !IsValidQueueName(query->after.name)) {
      return MakeViolation("page_token", "is not a next_page_token of ListSchedules");
    }
  }
  return CheckPageSize(request.page_size(), &query->limit);
}

class ScheduleService final : public rpc::Service {
 public:
  ScheduleService(NodeEngine* node, Engine* engine, size_t body_bytes_max)
      : Service("holdfast.schedule.v1.Schedules", rpc::Audience::kClients),
        node_(node),
        engine_(engine),
        body_bytes_max_(body_bytes_max) {
    Serve("PutSchedule", &ScheduleService::Put);
    Serve("GetSchedule", &ScheduleService::Get);
    Serve("ListSchedules", &ScheduleService::List);
    Serve("DeleteSchedule", &ScheduleService::Delete);
    Serve("PauseSchedule", &ScheduleService::Pause);
    Serve("ResumeSchedule", &ScheduleService::Resume);
    Serve("RunSchedule", &ScheduleService::Run);
    Serve("PreviewSchedule", &ScheduleService::Preview);
  }

 private:
  void Put(rpc::Call* call, const sv1::PutScheduleRequest* request,
           sv1::PutScheduleResponse* response) {
    ScheduleSpec spec;
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    if (RefusesScheduleCall(call, CheckScheduleSpec(*request, body_bytes_max_, &spec))) return;
    const auto review = std::make_shared<ScheduleReview>(node_, engine_, call);
    ScheduleEdit edit = {.kind = ScheduleEdit::Kind::kPut,
                         .key = {request->queue(), request->name()},
                         .spec = EncodeScheduleSpec(spec),
                         .review = std::bind_front(&ScheduleReview::Run, review)};
    EditSchedule(
        engine_, std::move(edit), [this, call, response, review](const EditedSchedule& edited) {
          if (edited.failure.has_value()) return call->Finish(edited.failure->ToGrpc());
          response->set_created(edited.created);
          review->warnings().Report(response->mutable_warnings());
          Show(call, edited.schedule, response->mutable_schedule(), response->mutable_ticks());
        });
  }

  void Get(rpc::Call* call, const sv1::GetScheduleRequest* request,
           sv1::GetScheduleResponse* response) {
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    Find(call, {request->queue(), request->name()},
         [this, call, response](const ScheduleResult& found) {
           Show(call, found.schedules[0], response->mutable_schedule(), response->mutable_ticks());
         });
  }

  void List(rpc::Call* call, const sv1::ListSchedulesRequest* request,
            sv1::ListSchedulesResponse* response) {
    ScheduleListQuery query;
    if (RefusesScheduleCall(call, CheckScheduleList(*request, &query))) return;
    ListVisible(call, query, response);
  }

  // A page token must not reveal another tenant's names, so this reads on until it finds a schedule
  // that the caller may see. Each round passes a full page and the rest of its last queue.
  void ListVisible(rpc::Call* call, const ScheduleListQuery& query,
                   sv1::ListSchedulesResponse* response) {
    engine_->Ask(query, [this, call, query, response](const ScheduleListResult& result) {
      absl::Status status = result.status;
      const LogDuration shift = Shift();
      const ScheduleKey* last = nullptr;
      auto& missing = *response->mutable_missing_shards();
      for (const ShardId shard : result.missing_shards) {
        if (std::ranges::count(missing, shard.value()) == 0) missing.Add(shard.value());
      }
      std::sort(missing.begin(), missing.end());
      for (const ScheduleView& view : result.schedules) {
        if (!auth::CallerOf(call).May(auth::Permission::kInspect, view.key.queue)) continue;
        status.Update(FillSchedule(view, ScheduleParts::kWithoutJob, shift,
                                   response->add_schedules(), nullptr));
        last = &view.key;
      }
      if (!status.ok() || !result.more || result.schedules.empty())
        return FinishScheduleCall(call, status);
      if (last != nullptr) {
        response->set_next_page_token(last->queue + ":" + last->name);
        return call->Finish(grpc::Status::OK);
      }
      ScheduleListQuery rest = query;
      rest.after = {result.schedules.back().key.queue, "~"};  // after every valid name
      call->loop()->Post([this, call, rest, response] { ListVisible(call, rest, response); });
    });
  }

  void Delete(rpc::Call* call, const sv1::DeleteScheduleRequest* request,
              sv1::DeleteScheduleResponse*) {
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    engine_->Execute(
        {.request = {}, .body = DeleteScheduleCommand{request->queue(), request->name()}},
        [call](const ExecuteResult& result) {
          const std::optional<Failure> failure = WholeFailure(result, 0);
          call->Finish(failure.has_value() ? failure->ToGrpc() : grpc::Status::OK);
        },
        kNoClient);
  }

  void Pause(rpc::Call* call, const sv1::PauseScheduleRequest* request,
             sv1::PauseScheduleResponse* response) {
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    Switch(call, {ScheduleEdit::Kind::kPause, {request->queue(), request->name()}},
           response->mutable_schedule());
  }

  void Resume(rpc::Call* call, const sv1::ResumeScheduleRequest* request,
              sv1::ResumeScheduleResponse* response) {
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    Switch(call, {ScheduleEdit::Kind::kResume, {request->queue(), request->name()}},
           response->mutable_schedule());
  }

  void Run(rpc::Call* call, const sv1::RunScheduleRequest* request,
           sv1::RunScheduleResponse* response) {
    if (RefusesScheduleCall(call, CheckScheduleKey(*request))) return;
    RequestIdentity identity;
    const std::string method = "RunSchedule " + request->name();
    if (RefusesScheduleCall(call,
                            ReadRequestIdentity(method, request->queue(), *request, &identity)))
      return;
    Find(call, {request->queue(), request->name()},
         [this, call, identity, response](const ScheduleResult& found) {
           const auto& [key, row] = found.schedules[0];
           const absl::StatusOr<ScheduleSpec> spec = DecodeScheduleSpec(row.spec);
           if (!spec.ok()) return FinishScheduleCall(call, spec.status());
           const auto run = [this, call, identity, response, found] {
             EnqueueRun(call, identity, found, response);
           };
           if (!MayGuardScheduledJob(spec->job, key.queue)) return run();
           GuardRun(call, found.schedules[0], run);
         });
  }

  // A run meets the guards of an enqueue. Its command cannot carry them, because a guarded enqueue
  // compares the content of its retries, and a run's payload has the time of the call.
  void GuardRun(rpc::Call* call, const ScheduleView& view, std::function<void()> run) {
    const auto judge = [this, call, view, run = std::move(run)](const QueueResult& read) {
      if (!read.status.ok()) return FinishScheduleCall(call, read.status);
      const QueueOptions options = read.queues.empty() ? QueueOptions() : read.queues[0].options;
      CallWarnings guards(call, engine_->Info().level);
      SettingWarnings found =
          ScheduledJobWarnings(DecodeScheduleSpec(view.row.spec)->job, view.key.queue, options);
      std::erase_if(found, [&](const SettingWarning& each) { return !guards.Guards(*each.kind); });
      AddScheduleWarnings(found, view.key.queue, &guards);
      if (const auto rejection = guards.Rejection()) return call->Finish(rejection->ToGrpc());
      run();
    };
    engine_->Ask(QueueQuery{view.key.queue}, judge);
  }

  // REQUIRES: the schedule's definition can be decoded.
  void EnqueueRun(rpc::Call* call, const RequestIdentity& identity, const ScheduleResult& found,
                  sv1::RunScheduleResponse* response) {
    const auto& [key, row] = found.schedules[0];
    const ScheduleSpec spec = *DecodeScheduleSpec(row.spec);
    // On the same clock as the schedule's ticks.
    const ScheduledJob job(spec, key.name, spec.cron.empty() ? found.now : found.now + Shift());
    EnqueueEncoder command(identity, key.queue, job.payload().size());
    Rejections rejects = RejectionsOf(call);
    rejects.is_whole = true;  // so that the request id does not remember a refusal
    command.Reject(rejects);
    command.AddEncoded(job.spec(), job.payload());
    auth::EngineOf(call, engine_)
        ->Enqueue(
            key.queue, std::move(command),
            [call, response](const ExecuteResult& result) { FinishRun(call, result, response); },
            kNoClient);
  }

  static void FinishRun(rpc::Call* call, const ExecuteResult& result,
                        sv1::RunScheduleResponse* response) {
    if (auto failure = WholeFailure(result, 1)) {
      // A full queue fails the run at once, as it does an enqueue.
      if (result.status.ok()) failure->retry_after = {};
      return call->Finish(failure->ToGrpc());
    }
    const ItemOutcome& item = result.outcome.items[0];
    if (item.code != OutcomeCode::kOk) {
      Failure failure = ItemFailure(result.outcome, item);
      // Below kLevelOfGuards, a retry under the same request id would only replay this refusal.
      failure.retry_after = {};
      return call->Finish(failure.ToGrpc());
    }
    response->set_job_id(item.job.value());
    response->set_skipped(item.deduplicated);
    FillWarnings(result.outcome.warnings, response->mutable_warnings());
    call->Finish(grpc::Status::OK);
  }

  void Preview(rpc::Call* call, const sv1::PreviewScheduleRequest* request,
               sv1::PreviewScheduleResponse* response) {
    ScheduleSpec spec;
    if (RefusesScheduleCall(call, CheckTiming(request->timing(), &spec))) return;
    if (const std::optional<std::string> fault = AwsLineFault(spec.cron)) {
      return call->Finish(FailureOf(FieldError{"timing.cron", *fault}).ToGrpc());
    }
    if (RefusesScheduleCall(call, CheckAtMost("count", request->count(), kPreviewTicksMax))) return;
    LogDuration wall = LogDuration::Micros(call->loop()->WallMicros() + skipped_micros.load());
    if (request->has_after_time() &&
        RefusesScheduleCall(call, CheckTimeOfDay("after_time", request->after_time(), &wall))) {
      return;
    }
    const LogDuration shift = Shift();
    PlaceScheduleStart(shift, &spec);
    const Timetable timetable = *TimetableOf(spec);
    const ShiftedTime after = {LogTime() + (wall - shift), shift};
    FillTicks(timetable, FirstTick(timetable, after),
              request->count() == 0 ? kTicksShownByDefault : request->count(), shift,
              response->mutable_ticks());
    if (response->ticks().empty()) return call->Finish(NeverTicksFailure().ToGrpc());
    CallWarnings warnings(call, kFirstLevel);  // a preview changes nothing, so it has no guards
    AddSettingWarnings(TimingWarnings(spec), "", &warnings);
    if (const auto rejection = warnings.Rejection()) return call->Finish(rejection->ToGrpc());
    warnings.Report(response->mutable_warnings());
    call->Finish(grpc::Status::OK);
  }

  // Ends the call if the schedule cannot be read.
  void Find(rpc::Call* call, ScheduleQuery query,
            std::function<void(const ScheduleResult&)> found) {
    engine_->Ask(std::move(query), [call, found = std::move(found)](const ScheduleResult& result) {
      if (!result.status.ok()) return FinishScheduleCall(call, result.status);
      if (result.schedules.empty())
        return call->Finish(FailureOf(OutcomeCode::kScheduleNotFound).ToGrpc());
      found(result);
    });
  }

  void Switch(rpc::Call* call, ScheduleEdit edit, sv1::Schedule* out) {
    EditSchedule(engine_, std::move(edit), [this, call, out](const EditedSchedule& edited) {
      if (edited.failure.has_value()) return call->Finish(edited.failure->ToGrpc());
      Show(call, edited.schedule, out, nullptr);
    });
  }

  void Show(rpc::Call* call, const ScheduleView& view, sv1::Schedule* out,
            TickMessages* ticks) const {
    // Permission to pause a schedule does not include reading its job.
    const bool may_read = auth::CallerOf(call).May(auth::Permission::kInspect, view.key.queue);
    const ScheduleParts parts = may_read ? ScheduleParts::kWithJob : ScheduleParts::kWithoutJob;
    FinishScheduleCall(call, FillSchedule(view, parts, Shift(), out, ticks));
  }

  LogDuration Shift() const { return engine_->Info().wall_shift.Now(); }

  NodeEngine* const node_;
  Engine* const engine_;
  const size_t body_bytes_max_;
};

}  // namespace

std::unique_ptr<rpc::Service> MakeScheduleService(NodeEngine* node, Engine* engine,
                                                  size_t body_bytes_max) {
  // The first use may read files, so it must not happen on an event loop.
  if (const std::string note = SystemZonesNote(); !note.empty()) spdlog::info("{}", note);
  return std::make_unique<ScheduleService>(node, engine, body_bytes_max);
}

}  // namespace holdfast
