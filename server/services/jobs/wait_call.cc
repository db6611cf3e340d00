// One WaitForJob call: waits in the engine, and ends that wait if the caller is gone or the node
// drains.

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/api/message_view.h"
#include "server/api/validation.h"
#include "server/engine/engine.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/unary.h"
#include "server/services/jobs/wait_turns.h"

namespace holdfast {
namespace {

constexpr SpanRange kJobWaitRange = {LogDuration(), LogDuration::Seconds(3600)};

Violation ReadJobWait(const v1::WaitForJobRequest& request, JobWait* out) {
  if (auto violation = CheckJobId("job_id", request.job_id())) return violation;
  out->job = JobId(request.job_id());
  LogDuration wait;
  if (auto violation = CheckSpan("wait", request.wait(), kJobWaitRange, &wait)) return violation;
  out->wait = absl::Microseconds(wait.micros());
  if (request.until_progress()) out->known_progress = request.known_progress();
  return nullptr;
}

// No two open connections of a process have the same key.
WaitTurns& TurnsOfProcess() {
  static auto* const turns = new WaitTurns;
  return *turns;
}

// Copies all of `view` but its result. `note` is the view's, and is unchanged afterwards.
std::unique_ptr<JobView> WithLostResult(const JobView& view, JobNote* note) {
  std::string value = "the job's record was removed before its result could be sent";
  note->value.swap(value);
  const ResultKind kind = std::exchange(note->result, ResultKind::kLost);
  auto lost = std::make_unique<JobView>(view);
  note->result = kind;
  note->value.swap(value);
  return lost;
}

// Thread-safety: thread-safe (its loop and the engine's meet here). Ownership: deletes itself in
// OnDone.
class WaitCall final : private rpc::Observer, private LastingCall {
 public:
  WaitCall(CallEnvironment environment, rpc::Call* call, JobId job,
           v1::WaitForJobResponse* response)
      : environment_(std::move(environment)),
        call_(call),
        client_(ClientOf(call)),
        job_(job),
        response_(response) {}

  // Events arrive only after the handler has returned, so `this` lives until the end of Begin.
  void Begin(JobWait wait) {
    call_->Observe(this);
    CallRegistry* const calls = environment_.calls;
    if (!(wait.wait > absl::ZeroDuration() ? calls->Enter(this) : calls->EnterBriefly(this))) {
      return call_->Finish(DrainingFailure().ToGrpc());
    }
    const WaitId id = Ask(std::move(wait));
    {
      absl::MutexLock lock(&mutex_);
      id_ = id;
      if (!draining_) return;
    }
    EndWait();
  }

 private:
  WaitId Ask(JobWait wait) {
    wait.client = client_;
    return environment_.engine->WaitForJob(
        std::move(wait), [this](JobResult result) { Answered(std::move(result)); });
  }

  void Answered(JobResult result) {
    if (!result.status.ok()) return call_->Finish(FailureOfWait(result.status).ToGrpc());
    if (result.jobs.empty() && if_gone_ == nullptr) {
      return call_->Finish(FailureOf(OutcomeCode::kJobNotFound).ToGrpc());
    }
    JobView& view = result.jobs.empty() ? *if_gone_ : result.jobs.front();
    if (view.note.has_value() && view.note->as_result().value.size() > WaitTurns::kLargeBytes &&
        !std::exchange(needs_turn_, true)) {
      // Without a turn it drops the result, and reads the record again later.
      if_gone_ = WithLostResult(view, &*view.note);
      if (!TurnsOfProcess().Begin(client_, [this] { Ask({.job = job_}); })) return;
    }
    FillAwaitedJob(view, result.now, environment_.wall_shift.Now(), response_->mutable_job());
    call_->Finish(grpc::Status::OK);
  }

  Failure FailureOfWait(const absl::Status& status) {
    absl::MutexLock lock(&mutex_);
    if (draining_) return DrainingFailure();
    return FailureOf(status, absl::Seconds(absl::IsResourceExhausted(status) ? 1 : 0));
  }

  // The engine ignores a wait that it has answered.
  void EndWait() {
    WaitId id;
    {
      absl::MutexLock lock(&mutex_);
      id = id_;
    }
    if (id != WaitId()) environment_.engine->CancelWait(id);
  }

  void OnCancel() override { EndWait(); }

  void Drain(MonotonicTime /*deadline*/) override {
    {
      absl::MutexLock lock(&mutex_);
      draining_ = true;
    }
    EndWait();
  }

  void Abort() override { call_->Abort(DrainingFailure().ToGrpc()); }

  void OnDone() override {
    if (needs_turn_) TurnsOfProcess().End(client_);
    environment_.calls->Leave(this);
    delete this;
  }

  const CallEnvironment environment_;
  rpc::Call* const call_;
  const ClientKey client_;
  const JobId job_;
  v1::WaitForJobResponse* const response_;
  std::unique_ptr<JobView> if_gone_;  // the answer if the record goes before the call's turn
  bool needs_turn_ = false;           // written before Finish, read in OnDone

  absl::Mutex mutex_;
  WaitId id_ ABSL_GUARDED_BY(mutex_);
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

void HoldfastService::WaitForJob(rpc::Call* call, const v1::WaitForJobRequest* request,
                                 v1::WaitForJobResponse* response) {
  JobWait wait;
  if (const Violation violation = ReadJobWait(*request, &wait)) return Refuse(call, *violation);
  auto* const waiting = new WaitCall(EnvironmentOf(call), call, wait.job, response);
  waiting->Begin(std::move(wait));
}

}  // namespace holdfast
