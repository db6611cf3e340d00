// One WaitForJob call: waits in the engine, and ends that wait if the caller is gone or the node
// drains.
//
// A call with a key waits by id too. It looks up the key first, and again if it loses track of the
// job. Each further step needs a job to end, and the call's deadline bounds them all.

#include "server/services/jobs/wait_call.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/api/message_key.h"
#include "server/api/message_view.h"
#include "server/api/validation.h"
#include "server/engine/engine.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/service.h"
#include "server/services/jobs/wait_turns.h"

namespace holdfast {
namespace {

constexpr SpanRange kJobWaitRange = {LogDuration(), LogDuration::Seconds(3600)};

Violation ReadJobWait(const v1::WaitForJobRequest& request, JobWait* out) {
  if (!request.has_key()) {
    if (auto violation = CheckJobId("job_id", request.job_id())) return violation;
  } else if (request.job_id() != 0) {
    return MakeViolation("key", "cannot be combined with an id; set only one of them");
  } else if (auto violation = CheckJobKey(request.key())) {
    return violation;
  }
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
  // `key` is nullptr if `wait` names the job.
  WaitCall(CallEnvironment environment, rpc::Call* call, JobWait wait, const v1::JobKey* key,
           WaitResponder respond)
      : environment_(std::move(environment)),
        call_(call),
        client_(ClientOf(call)),
        key_(key),
        deadline_(MonotonicTime::Now() + wait.wait),
        wait_(std::move(wait)),
        respond_(std::move(respond)) {}

  // REQUIRES: Begin comes later, and there is no key.
  void RequireRecord() { must_check_record_ = true; }

  void Begin() {
    call_->Observe(this);
    CallRegistry* const calls = environment_.calls;
    if (!(wait_.wait > absl::ZeroDuration() ? calls->Enter(this) : calls->EnterBriefly(this))) {
      return call_->Finish(DrainingFailure().ToGrpc());
    }
    if (must_check_record_) wait_.wait = absl::ZeroDuration();
    key_ == nullptr ? Wait() : LookUp();
  }

 private:
  // Runs on the call's loop, as OnDone does, so `this` lives until it returns.
  void Wait() {
    wait_.client = client_;
    const WaitId id = environment_.engine->WaitForJob(
        wait_, [this](JobResult result) { WaitEnded(std::move(result)); });
    {
      absl::MutexLock lock(&mutex_);
      id_ = id;
      if (!draining_ && !cancelled_) return;
    }
    EndWait();
  }

  absl::Duration TimeLeft() const {
    return std::max(deadline_ - MonotonicTime::Now(), absl::ZeroDuration());
  }

  void Follow(JobId job) {
    wait_.job = job;
    wait_.wait = TimeLeft();
    call_->loop()->Post([this] { Wait(); });
  }

  // Its result has the parts of a wait's result, so it can be the response.
  void LookUp() {
    JobKeyQuery query = {.queue = key_->queue(),
                         .dedup_key = DedupKeyOf(*key_),
                         .failures_max = 1,
                         .with_finished = true,
                         .with_note = true,
                         .with_payload = false};
    environment_.engine->Ask(std::move(query), [this](JobResult found) {
      const bool goes_on = !found.jobs.empty() && found.jobs.front().job.ending == Ending::kNone;
      if (goes_on && TimeLeft() > absl::ZeroDuration()) return Follow(found.jobs.front().job.id);
      Answered(std::move(found));
    });
  }

  void WaitEnded(JobResult result) {
    if (std::exchange(must_check_record_, false) && !result.jobs.empty()) {
      const JobView& view = result.jobs.front();
      const bool goes_on = view.job.ending == Ending::kNone && view.job.state != JobState::kBuried;
      if (goes_on && view.keeps_record && TimeLeft() > absl::ZeroDuration()) {
        return Follow(view.job.id);
      }
    }
    if (key_ == nullptr || !result.status.ok()) return Answered(std::move(result));
    // A job that is gone, or whose end was missed, may have been replaced.
    if (result.jobs.empty()) return LookUp();
    const JobView& view = result.jobs.front();
    if (view.job.ending == Ending::kUnknown) {
      if_gone_ = std::make_unique<JobView>(view);
      return LookUp();
    }
    if (view.job.ending != Ending::kReplaced) return Answered(std::move(result));
    // The successor is found by its id, because it may have lost the key already.
    if (!view.note.has_value() || wait_.wait == absl::ZeroDuration()) return LookUp();
    Follow(view.note->successor);
  }

  void Answered(JobResult result) {
    if (!result.status.ok()) return call_->Finish(FailureOfWait(result.status).ToGrpc());
    if (result.jobs.empty() && if_gone_ == nullptr) {
      return call_->Finish(respond_(nullptr, result.now));
    }
    JobView& view = result.jobs.empty() ? *if_gone_ : result.jobs.front();
    if (view.note.has_value() && view.note->as_result().value.size() > WaitTurns::kLargeBytes &&
        !std::exchange(needs_turn_, true)) {
      // Without a turn it drops the result, and reads the record again later.
      if_gone_ = WithLostResult(view, &*view.note);
      if (!TurnsOfProcess().Begin(client_, [this, job = view.job.id] { ReadAgain(job); })) return;
    }
    call_->Finish(respond_(&view, result.now));
  }

  void ReadAgain(JobId job) {
    environment_.engine->WaitForJob({.job = job, .client = client_},
                                    [this](JobResult result) { Answered(std::move(result)); });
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

  void OnCancel() override {
    cancelled_ = true;
    EndWait();
  }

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
  const v1::JobKey* const key_;
  const MonotonicTime deadline_;
  JobWait wait_;  // the latest
  const WaitResponder respond_;
  bool must_check_record_ = false;    // the first wait only reads the job
  std::unique_ptr<JobView> if_gone_;  // the answer if a further read finds nothing
  bool needs_turn_ = false;           // written before Finish, read in OnDone
  bool cancelled_ = false;            // used only on the call's loop

  absl::Mutex mutex_;
  WaitId id_ ABSL_GUARDED_BY(mutex_);
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

void WaitForRecord(CallEnvironment environment, rpc::Call* call, JobWait wait,
                   WaitResponder respond) {
  auto* const waiting =
      new WaitCall(std::move(environment), call, std::move(wait), nullptr, std::move(respond));
  waiting->RequireRecord();
  waiting->Begin();
}

void HoldfastService::WaitForJob(rpc::Call* call, const v1::WaitForJobRequest* request,
                                 v1::WaitForJobResponse* response) {
  JobWait wait;
  if (const Violation violation = ReadJobWait(*request, &wait)) return Refuse(call, *violation);
  const v1::JobKey* const key = request->has_key() ? &request->key() : nullptr;
  const auto respond = [this, key, response](const JobView* view, LogTime now) {
    if (view == nullptr) {
      return (key == nullptr ? FailureOf(OutcomeCode::kJobNotFound) : UnknownKeyFailure(*key))
          .ToGrpc();
    }
    FillAwaitedJob(*view, now, environment_.wall_shift.Now(), response->mutable_job());
    return grpc::Status();
  };
  auto* const waiting = new WaitCall(EnvironmentOf(call), call, std::move(wait), key, respond);
  waiting->Begin();
}

}  // namespace holdfast
