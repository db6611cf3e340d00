#include "server/services/basic/reserve_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/executor.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "server/api/request_gate.h"
#include "server/auth/call_guard.h"
#include "server/auth/caller.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/calls/unary.h"

namespace holdfast {
namespace {

// Proxies end idle streams, often after a minute.
constexpr absl::Duration kBasicHeartbeat = absl::Seconds(15);
// For a worker that has left to finish its jobs.
constexpr LogDuration kBasicGrace = LogDuration::Seconds(30);
// The client's own timer would look like a cancel.
constexpr absl::Duration kBasicDeadlineMargin = absl::Seconds(2);
constexpr absl::Duration kBasicReserveWait = absl::Hours(1);
constexpr absl::Duration kBasicReservePause = absl::Milliseconds(10);
constexpr absl::Duration kBasicRetryPause = absl::Milliseconds(250);
// A timer is always set for at most this long, and one that is this late shows a frozen node.
constexpr absl::Duration kBasicWakeEvery = absl::Seconds(4);
// After the end: how long the worker waits for its status, and how long commands are repeated.
constexpr absl::Duration kBasicStatusWait = absl::Seconds(1);
constexpr absl::Duration kBasicRetryTime = absl::Minutes(1);

grpc::Status BasicStatusOf(const absl::Status& status) { return FailureOf(status).ToGrpc(); }

grpc::Status BasicDrainStatus() {
  return BasicStatusOf(absl::UnavailableError(
      "The node is about to stop. Call Reserve again. The worker keeps the jobs that it has."));
}

MonotonicTime EndBeforeDeadline(const rpc::Call& call) {
  if (call.deadline_micros() == INT64_MAX) return MonotonicTime::InfiniteFuture();
  const absl::Duration left =
      absl::Microseconds(call.deadline_micros() - call.loop()->MonotonicMicros());
  return MonotonicTime::Now() + std::max(left - kBasicDeadlineMargin, left / 2);
}

}  // namespace

template <class Change>
void ReserveStream::Post(Change change) {
  call_->loop()->PostInBatch(
      [this, alive = std::weak_ptr(alive_), change = std::move(change)]() mutable {
        if (alive.expired()) return;
        change();
        Advance();
      });
}

template <class Result, class Then>
auto ReserveStream::Await(Then then) {
  ++awaited_;
  return [this, then = std::move(then)](Result result) mutable {
    Post([this, then = std::move(then), result = std::move(result)]() mutable {
      --awaited_;
      then(std::move(result));
    });
  };
}

ReserveStream::ReserveStream(const CallEnvironment* environment, rpc::Call* call)
    : environment_(environment),
      call_(call),
      callers_engine_(auth::EngineOf(call, environment->engine).get()),
      outbox_(environment->engine, &slots_) {}

void ReserveStream::Start(const CallEnvironment* environment, rpc::Call* call) {
  auto* const stream = new ReserveStream(environment, call);
  call->Observe(stream);
  if (environment->calls->Enter(stream)) return call->StartRead();
  stream->End(Phase::kExtending, BasicDrainStatus());
  stream->Advance();
}

void ReserveStream::OnRead(const rpc::Received* received) {
  if (phase_ != Phase::kOpening) return;
  grpc::Status status = received != nullptr
                            ? Open(*received)
                            : grpc::Status(grpc::INTERNAL, "The call ended without a request.");
  if (!status.ok()) End(Phase::kExtending, std::move(status));
  Advance();
}

grpc::Status ReserveStream::Open(const rpc::Received& received) {
  basic::v1::ReserveRequest request;
  if (const Violation violation = environment_->gate->Parse(received, &request)) {
    return FailureOf(*violation).ToGrpc();
  }
  if (grpc::Status status = call_->Admit(request, received.size); !status.ok()) return status;
  BasicSubscription subscription;
  if (const Violation violation = ToSubscription(request, &subscription)) {
    return FailureOf(*violation).ToGrpc();
  }
  if (environment_->level != nullptr && *environment_->level < kLevelOfSlots.value()) {
    return BasicStatusOf(absl::UnimplementedError(
        absl::StrCat("A worker of the basic API needs feature level ", kLevelOfSlots.value(),
                     ", but the cluster has ", environment_->level->load(),
                     ". Once all nodes run 0.5.0 or later, run: holdfast cluster upgrade")));
  }
  phase_ = Phase::kRunning;
  queues_ = std::move(subscription.queues);
  slots_ = WorkerSlots(subscription.slots, subscription.run_max);
  end_at_ = EndBeforeDeadline(*call_);
  holder_ = environment_->engine->OpenHolder(
      LeasesAtClose::kExpire,
      [this](const EndedLease& notice) { Post([this, notice] { Hear(notice); }); },
      EndsHeard::kSlots);
  if (environment_->workers != nullptr) {
    presence_ = environment_->workers->Arrive({.address = call_->connection().peer,
                                               .queues = queues_,
                                               .holder = holder_,
                                               .version = "basic API"});
  }
  return grpc::Status::OK;
}

void ReserveStream::Advance() {
  if (phase_ == Phase::kOpening || phase_ == Phase::kFinished) return;
  const MonotonicTime now = MonotonicTime::Now();
  if (now >= end_at_) {
    End(Phase::kExtending,
        BasicStatusOf(absl::DeadlineExceededError(
            "The call has almost reached its deadline. Call Reserve again, and give it none. The "
            "worker keeps the jobs that it has.")));
  }
  if (phase_ == Phase::kRunning) Write(now);
  if (phase_ != Phase::kAbandoning) KeepLeases(now);
  if (phase_ == Phase::kRunning && now >= reserve_at_) Reserve();
  // An extension that is still in flight would undo it.
  if (now >= abandon_at_ && awaited_ == 0) Abandon();
  Publish(slots_.taken());
  const bool has_more =
      phase_ == Phase::kExtending ? slots_.next_due() != kNever : abandon_at_ != kNever;
  if (phase_ != Phase::kRunning && awaited_ == 0 && (!has_more || now >= give_up_at_)) {
    phase_ = Phase::kFinished;
    return call_->Finish(why_);
  }
  if (now >= abort_at_) {
    abort_at_ = kNever;
    call_->Abort(why_);
  }
  WakeAt(NextWake(), now);
}

void ReserveStream::Write(MonotonicTime now) {
  if (is_writing_) {
    // The worker does not read. Others can have these jobs before their leases expire.
    if (now >= outbox_.stale_at()) outbox_.GiveBackWaiting();
    return;
  }
  if (outbox_.empty() && now < write_at_) return;
  absl::StatusOr<std::string> response = outbox_.TakeResponse();
  if (!response.ok()) return End(Phase::kExtending, BasicStatusOf(response.status()));
  is_writing_ = true;
  write_at_ = now + kBasicHeartbeat;
  call_->StartWrite(*std::move(response));
}

void ReserveStream::OnWriteDone(bool ok) {
  is_writing_ = !ok;  // OnCancel follows, and says who ended the call
  outbox_.Written(ok);
  if (!ok) return;
  if (presence_ != nullptr) presence_->Heard();
  Advance();
}

void ReserveStream::Reserve() {
  reserve_at_ = MonotonicTime();
  if (reserving_.has_value() || is_writing_ || !outbox_.empty() || slots_.free() == 0) return;
  reserving_ = callers_engine_->Reserve(
      {.queues = queues_,
       .max = static_cast<uint32_t>(slots_.free()),
       .wait = kBasicReserveWait,
       .holder = holder_,
       .lease = {},
       .request = {},
       .client = ClientOf(call_)},
      Await<ExecuteResult>([this](ExecuteResult&& result) { Reserved(std::move(result)); }));
}

void ReserveStream::Reserved(ExecuteResult&& result) {
  reserving_.reset();
  const MonotonicTime now = MonotonicTime::Now();
  const absl::Status& status = result.status;
  if (!result.outcome.grants.empty()) {
    outbox_.Add(std::move(result), now);
    if (phase_ != Phase::kRunning) outbox_.GiveBackWaiting();
  } else if (!status.ok() && !absl::IsResourceExhausted(status) && status != LeasesEndedError()) {
    End(Phase::kExtending, BasicStatusOf(status));
  } else if (status.ok() && !AnswerFor(result.outcome.code).ok()) {
    End(Phase::kExtending, FailureOf(result.outcome.code).ToGrpc());
  } else {
    reserve_at_ = now + std::max(result.retry_after, kBasicReservePause);
  }
}

void ReserveStream::KeepLeases(MonotonicTime now) {
  WorkerSlots::Due due = slots_.TakeDue(now);
  Engine* const engine = environment_->engine;
  for (const auto& [length, leases] : due.touches) {
    const auto touched = [this, leases = leases](const ExecuteResult& result) {
      const MonotonicTime again = MonotonicTime::Now() + kBasicRetryPause;
      if (result.status.ok() || again >= give_up_at_) return;
      for (const LeaseRef& lease : leases) slots_.Retry(lease, again);
    };
    const TouchCommand touch = {leases, LogDuration::Micros(absl::ToInt64Microseconds(length))};
    engine->Execute({.request = {}, .body = touch}, Await<ExecuteResult>(touched), kNoClient);
  }
  for (const LeaseRef& lease : due.looks) {
    const auto looked = [this, lease](const JobResult& found) {
      const Job job = found.jobs.empty() ? Job() : found.jobs.front().job;
      const bool is_current = job.state == JobState::kReserved && job.token == lease.token;
      if (found.status.ok() && !is_current) slots_.Vanished(lease);
    };
    engine->Ask(JobQuery{.job = lease.job, .with_payload = false}, Await<JobResult>(looked));
  }
  if (due.overdue == JobId()) return;
  End(Phase::kExtending,
      BasicStatusOf(absl::UnavailableError(absl::StrCat(
          "Job ", due.overdue.value(),
          " has not been settled for an hour after its longest run time. Call Reserve again."))));
}

void ReserveStream::Abandon() {
  abandon_at_ = kNever;
  const AbandonCommand command = {.leases = slots_.Running(), .grace = kBasicGrace};
  if (command.leases.empty()) return;
  const auto abandoned = [this](const ExecuteResult& result) {
    if (!result.status.ok()) abandon_at_ = MonotonicTime::Now() + kBasicRetryPause;
  };
  environment_->engine->Execute({.request = {}, .body = command}, Await<ExecuteResult>(abandoned),
                                kNoClient);
}

void ReserveStream::Hear(const EndedLease& notice) {
  using Why = EndedLease::Why;
  // A cancelled job that waits for its worker must still reach it, or it would wait until expiry.
  const bool has_ended = notice.why != Why::kLast && notice.why != Why::kCancelling;
  if (has_ended) outbox_.Withdraw({notice.job, notice.token});
  slots_.Hear(notice);
}

void ReserveStream::End(Phase phase, grpc::Status why) {
  if (phase_ != Phase::kOpening && phase_ != Phase::kRunning) return;
  const MonotonicTime now = MonotonicTime::Now();
  phase_ = phase;
  why_ = std::move(why);
  end_at_ = kNever;
  abort_at_ = now + kBasicStatusWait;
  give_up_at_ = now + kBasicRetryTime;
  outbox_.GiveBackWaiting();
  if (reserving_.has_value()) environment_->engine->CancelReserve(*reserving_);
  if (phase == Phase::kExtending) return slots_.ExtendAll(now);
  abandon_at_ = now;
}

void ReserveStream::Publish(size_t jobs) {
  if (std::exchange(is_busy_, jobs > 0) != (jobs > 0)) {
    uint32_t& busy_calls = call_->connection().busy_calls;
    busy_calls = is_busy_ ? busy_calls + 1 : busy_calls - 1;
  }
  if (presence_ == nullptr || phase_ == Phase::kFinished) return;
  presence_->Holds(slots_.taken() - slots_.ended());
  const WorkerReport report = {static_cast<uint32_t>(slots_.ended()), slots_.is_stuck()};
  if (report.abandoned_handlers != reported_.abandoned_handlers ||
      report.stuck != reported_.stuck) {
    presence_->Reports(reported_ = report);
  }
}

// Leaves out the times that only an event can unblock.
MonotonicTime ReserveStream::NextWake() const {
  if (phase_ == Phase::kAbandoning)
    return std::min(abort_at_, awaited_ == 0 ? abandon_at_ : kNever);
  if (phase_ == Phase::kExtending) return std::min(abort_at_, slots_.next_due());
  return std::min({end_at_, slots_.next_due(), is_writing_ ? outbox_.stale_at() : write_at_,
                   reserve_at_ == MonotonicTime() ? kNever : reserve_at_});
}

// A timer cannot be cancelled, so none is set for long.
void ReserveStream::WakeAt(MonotonicTime at, MonotonicTime now) {
  at = std::min(at, now + kBasicWakeEvery);
  if (at >= wake_at_) return;
  wake_at_ = at;
  Executor* const loop = call_->loop();
  loop->RunAt(loop->MonotonicMicros() + absl::ToInt64Microseconds(at - now) + 1,
              [this, at, alive = std::weak_ptr(alive_)] {
                if (alive.expired() || at != wake_at_) return;
                NoteFreeze();
                wake_at_ = kNever;
                Advance();
              });
}

void ReserveStream::NoteFreeze() {
  const MonotonicTime now = MonotonicTime::Now();
  if (wake_at_ + kBasicWakeEvery < now) thawed_at_ = now;
}

void ReserveStream::OnCancel() {
  const bool by_node = auth::WasEndedByGuard(*call_) || call_->was_ended_by_server();
  const bool stays = by_node && !auth::WasRevoked(*call_);
  if (phase_ == Phase::kRunning && !by_node && slots_.taken() > 0 && presence_ != nullptr) {
    presence_->Lost();
  }
  End(stays ? Phase::kExtending : Phase::kAbandoning, grpc::Status::CANCELLED);
  // A worker gives up on a frozen node, and goes on with its jobs. So their leases stay as they
  // are.
  NoteFreeze();
  if (!by_node && MonotonicTime::Now() < thawed_at_ + kBasicWakeEvery) abandon_at_ = kNever;
  Advance();
}

void ReserveStream::OnDone() {
  Publish(0);
  if (!holder_.none()) environment_->engine->CloseHolder(holder_, LeasesAtClose::kExpire);
  environment_->calls->Leave(this);
  delete this;
}

void ReserveStream::Drain(MonotonicTime) {
  Post([this] { End(Phase::kExtending, BasicDrainStatus()); });
}

void ReserveStream::EndNow() {
  Post([this] {
    End(Phase::kExtending, BasicDrainStatus());
    give_up_at_ = MonotonicTime();
  });
}

void ReserveStream::Abort() { call_->Abort(BasicDrainStatus()); }

}  // namespace holdfast
