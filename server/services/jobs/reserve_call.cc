#include "server/services/jobs/reserve_call.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/types/span.h"
#include "base/check.h"
#include "server/api/failure.h"
#include "server/api/message_job.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/engine/hand_out.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

// More than two readings of a clock can differ by rounding.
constexpr absl::Duration kEarly = absl::Milliseconds(1);

Violation ToRequest(const v1::ReserveRequest& message, ReserveRequest* out) {
  if (auto violation = CheckQueueNames("queues", message.queues(), &out->queues)) {
    return violation;
  }
  if (auto violation = CheckAtMost("max_jobs", message.max_jobs(), kItemsPerCommandMax)) {
    return violation;
  }
  out->max = std::max(message.max_jobs(), 1u);
  LogDuration wait;
  if (auto violation = CheckSpan("wait", message.wait(), kWaitRange, &wait)) return violation;
  out->wait = absl::Microseconds(wait.micros());
  std::string joined;
  if (!message.request_id().empty() && out->queues.size() > 1) {
    // A repeat may name the same queues in another order.
    std::vector<std::string> sorted = out->queues;
    std::sort(sorted.begin(), sorted.end());
    joined = absl::StrJoin(sorted, ",");
  }
  const std::string& names = joined.empty() ? out->queues.front() : joined;
  if (auto violation = ReadRequestIdentity("Reserve", names, message, &out->request)) {
    return violation;
  }
  out->revision = QueueRevision(message.give_back() ? 0 : message.expected_revision());
  if (out->revision != QueueRevision() && out->queues.size() > 1) {
    return MakeViolation("expected_revision", "requires a single queue");
  }
  out->notes_start = message.note_start() && !message.give_back();
  out->knows_waits = message.knows_waits();
  out->give_back = message.give_back();
  if (out->give_back && message.request_id().empty()) {
    return MakeViolation("give_back", "requires a request_id");
  }
  return CheckSpan("lease", message.lease(), kLeaseRange, &out->lease);
}

}  // namespace

void ReserveCall::Start(const CallEnvironment& environment, Engine* engine, rpc::Call* call,
                        const v1::ReserveRequest& message, v1::ReserveResponse* response) {
  ReserveRequest request;
  if (const Violation violation = ToRequest(message, &request)) return Refuse(call, *violation);
  request.client = ClientOf(call);
  auto* const reserve = new ReserveCall(environment, engine, call, response);
  call->Observe(reserve);
  if (request.give_back) request.wait = absl::ZeroDuration();
  const bool waits = request.wait > absl::ZeroDuration();
  if (!(waits ? environment.calls->Enter(reserve) : environment.calls->EnterBriefly(reserve))) {
    absl::MutexLock lock(&reserve->mutex_);
    reserve->answered_ = true;
    return call->Finish(DrainingFailure().ToGrpc());
  }
  if (const auto& worker = message.worker();
      environment.workers != nullptr && !worker.name().empty()) {
    reserve->presence_ =
        environment.workers->Arrive({.protocol = WorkerProtocol::kReserve,
                                     .address = call->connection().peer,
                                     .queues = request.queues,
                                     .name = worker.name(),
                                     .version = worker.version(),
                                     .start_unix_seconds = worker.start_time().seconds(),
                                     .knows_waits = message.knows_waits()});
  } else if (environment.workers != nullptr) {
    environment.workers->NotePoll(request.queues);
  }
  reserve->Begin(std::move(request));
}

// Events arrive only after the handler has returned: `this` lives until the end of Begin, and
// OnCancel finds the id.
void ReserveCall::Begin(ReserveRequest&& request) {
  identity_ = request.request;
  notes_start_ = request.notes_start;
  knows_waits_ = request.knows_waits;
  if (request.wait > absl::ZeroDuration()) waits_until_ = MonotonicTime::Now() + request.wait;
  const ReserveId id = engine_->Reserve(
      std::move(request), [this](ExecuteResult&& result) { Answered(std::move(result)); });
  bool cancel = false;
  {
    absl::MutexLock lock(&mutex_);
    id_ = id;
    cancel = draining_ && !answered_;
  }
  if (cancel) engine_->CancelReserve(id);
}

void ReserveCall::Answered(ExecuteResult&& result) {
  bool cancelled = false;
  bool draining = false;
  {
    absl::MutexLock lock(&mutex_);
    CHECK(!answered_);
    answered_ = true;
    cancelled = cancelled_;
    draining = draining_;
  }
  if (const auto failure = WholeFailure(result, 0)) {
    call_->Finish(failure->ToGrpc());
    return;
  }
  replayed_ = identity_.has_digest() && result.outcome.replayed;
  if (cancelled) {
    if (!replayed_) told_ = std::move(result.outcome.grants);
    call_->Finish(FailureOf(absl::CancelledError("")).ToGrpc());  // OnDone gives them back
    return;
  }
  // The engine ends a wait early only when the node drains.
  if (result.outcome.grants.empty() && !replayed_ &&
      (draining || waits_until_ - MonotonicTime::Now() > kEarly)) {
    call_->Finish(DrainingFailure().ToGrpc());
    return;
  }
  if (presence_ != nullptr) presence_->Granted(result.outcome.grants);
  response_->set_replayed(replayed_);
  const absl::Status told = TellGrants(&result);
  call_->Finish(told.ok() ? grpc::Status::OK : FailureOf(told).ToGrpc());
}

absl::Status ReserveCall::TellGrants(ExecuteResult* result) {
  std::vector<Grant>& grants = result->outcome.grants;
  CHECK_EQ(grants.size(), result->payloads.size());
  const LogDuration shift = environment_.wall_shift.Now();
  size_t count = 0;
  size_t bytes = 0;
  absl::Status status;
  for (; count < grants.size() && status.ok(); ++count) {
    bytes += result->payloads[count].bytes.size();
    if (count > 0 && bytes > kPayloadBytesMax) break;
    v1::Job* const job = response_->add_jobs();
    grants[count].allows_waits = knows_waits_;
    grants[count].allows_unread_rows = knows_waits_;
    status = FillGrant(grants[count], result->payloads[count], result->TimeOf(count), shift, job);
    if (notes_start_) FillStartTimes(grants[count].job, shift, job);
  }
  if (!status.ok()) count = 0;
  // Without the identity, which a later return of the other jobs needs.
  GiveBack(absl::MakeConstSpan(grants).subspan(count), {});
  grants.resize(count);
  // Jobs of a repeated answer may have been delivered by the first one.
  if (!replayed_) told_ = std::move(grants);
  return status;
}

// Nearly all calls give nothing back, so a call has no ReturnPath until it does.
void ReserveCall::GiveBack(absl::Span<const Grant> grants, const RequestIdentity& reserve) {
  if (grants.empty()) return;
  const ReturnPath path(engine_);
  HandOut(path, grants, reserve).GiveBack();
}

void ReserveCall::OnCancel() {
  ReserveId id;
  {
    absl::MutexLock lock(&mutex_);
    cancelled_ = true;
    if (answered_) return;
    id = id_;
  }
  engine_->CancelReserve(id);
}

void ReserveCall::Drain(MonotonicTime) {
  ReserveId id;
  {
    absl::MutexLock lock(&mutex_);
    draining_ = true;
    if (answered_ || id_ == ReserveId()) return;
    id = id_;
  }
  engine_->CancelReserve(id);
}

void ReserveCall::Abort() { call_->Abort(DrainingFailure().ToGrpc()); }

void ReserveCall::OnDone() {
  bool cancelled = false;
  {
    absl::MutexLock lock(&mutex_);
    cancelled = cancelled_;
  }
  if (cancelled) GiveBack(told_, identity_);
  environment_.calls->Leave(this);
  delete this;
}

}  // namespace holdfast
