#include "server/services/basic/reserve_stream.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "base/executor.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "server/api/request_gate.h"
#include "server/auth/call_guard.h"
#include "server/auth/caller.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/basic/loop_local.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/stream_key.h"

namespace holdfast {
namespace {

// Proxies end idle streams, often after a minute.
constexpr absl::Duration kBasicHeartbeat = absl::Seconds(15);
// The client's own timer would look like a cancel. gRPC's C core rounds its timeout up to three
// digits, so the margin also grows by a fiftieth of it.
constexpr absl::Duration kBasicDeadlineMargin = absl::Seconds(2);
constexpr absl::Duration kBasicReserveWait = absl::Hours(1);
constexpr absl::Duration kBasicReservePause = absl::Milliseconds(10);
constexpr absl::Duration kBasicRoomPause = absl::Milliseconds(250);
// A worker must respond to a ping before its next job if it has been silent for this long, or for
// the shorter time since it was sent a job.
constexpr int64_t kBasicSilenceMicros = 10'000'000;
constexpr int64_t kBasicUnansweredMicros = 1'000'000;
// How long a job waits for that response, or for the settlement that frees its slot.
constexpr absl::Duration kBasicHoldTime = absl::Seconds(1);
// After the end: how long the worker waits for its status, and how long a node repeats commands
// when it is stopping or the worker has left.
constexpr absl::Duration kBasicStatusWait = absl::Seconds(1);
constexpr absl::Duration kBasicRetryTime = absl::Minutes(1);
// A connection that closes this soon after its call was only made for it, as by a proxy.
constexpr int64_t kBasicSingleUseMicros = 1'500'000;

grpc::Status BasicStatusOf(const absl::Status& status) { return FailureOf(status).ToGrpc(); }

grpc::Status BasicDrainStatus() {
  return BasicStatusOf(absl::UnavailableError(
      "The node is about to stop. Call Reserve again. The worker keeps the jobs that it has."));
}

grpc::Status BasicDeadlineStatus() {
  return BasicStatusOf(absl::DeadlineExceededError(
      "The call has almost reached its deadline. Call Reserve again, and give it none. The worker "
      "keeps the jobs that it has."));
}

grpc::Status CheckBasicLevel(const CallEnvironment& environment, const BasicSubscription& call) {
  const bool needs_takeover = call.is_stopping && !call.leases.empty();
  if (!needs_takeover || environment.Has(kLevelOfTakeovers)) return grpc::Status::OK;
  return BasicStatusOf(absl::UnimplementedError(
      absl::StrCat("A stopping call needs feature level ", kLevelOfTakeovers.value(),
                   ", but the cluster has ", environment.level->load(),
                   ". Once all nodes run 0.6.0 or later, run: holdfast cluster upgrade")));
}

MonotonicTime EndBeforeDeadline(const rpc::Call& call) {
  if (call.deadline_micros() == INT64_MAX) return MonotonicTime::InfiniteFuture();
  const absl::Duration left =
      absl::Microseconds(call.deadline_micros() - call.loop()->MonotonicMicros());
  return MonotonicTime::Now() + std::max(left - kBasicDeadlineMargin - left / 50, left / 2);
}

// By Holder::n.
using BasicStreams = absl::flat_hash_map<uint64_t, ReserveStream*>;

ReserveStream* FindBasicStream(const Executor* loop, const Holder& holder) {
  const BasicStreams& streams = LoopLocal<BasicStreams>(loop);
  const auto found = streams.find(holder.n);
  return found == streams.end() ? nullptr : found->second;
}

}  // namespace

ReserveStream::ReserveStream(const CallEnvironment* environment, rpc::Call* call)
    : environment_(environment),
      call_(call),
      connection_(call->shared_connection()),
      callers_engine_(auth::EngineOf(call, environment->engine)),
      tasks_(call->loop(), this),
      keeper_(environment, &tasks_, &slots_),
      outbox_(environment->engine, environment->wall_shift, &slots_) {}

void ReserveStream::Start(const CallEnvironment* environment, rpc::Call* call) {
  auto* const stream = new ReserveStream(environment, call);
  call->Observe(stream);
  if (environment->calls->Enter(stream)) return call->StartRead();
  stream->End(Phase::kExtending, BasicDrainStatus());
  stream->Advance();
}

void ReserveStream::ExpectSettlements(const Executor* loop, const Holder& holder,
                                      std::string_view queue, const LeaseRefs& leases) {
  ReserveStream* const stream = FindBasicStream(loop, holder);
  if (stream == nullptr || std::ranges::find(stream->queues_, queue) == stream->queues_.end()) {
    return;
  }
  for (const LeaseRef& lease : leases) stream->slots_.ExpectSettlement(lease);
  stream->Advance();
}

bool ReserveStream::IsReadyFor(const Executor* loop, const Holder& holder, size_t settlements) {
  const ReserveStream* const stream = FindBasicStream(loop, holder);
  return stream != nullptr && stream->MayReserve() &&
         2 * settlements >= stream->slots_.taken() + stream->slots_.free();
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
  if (grpc::Status status = CheckBasicLevel(*environment_, subscription); !status.ok()) {
    return status;
  }
  phase_ = Phase::kTakingOver;
  is_stopping_ = subscription.is_stopping;
  slots_ = WorkerSlots(is_stopping_ ? 0 : subscription.slots, subscription.run_max);
  end_at_ = EndBeforeDeadline(*call_);
  std::string secret = NewStreamSecret();
  holder_ = environment_->engine->OpenHolder(
      LeasesAtClose::kExpire,
      [this](const EndedLease& notice) { tasks_.Post([this, notice] { Hear(notice); }); },
      EndsHeard::kSlots, DigestOfStreamSecret(secret));
  if (environment_->Has(kLevelOfTakeovers)) name_ = BasicCallText(std::move(secret), holder_);
  LoopLocal<BasicStreams>(tasks_.loop())[holder_.n] = this;
  keeper_.Open(holder_, subscription, callers_engine_, ClientOf(call_));
  if (!is_stopping_) queues_ = std::move(subscription.queues);
  if (environment_->workers != nullptr) {
    presence_ = environment_->workers->Arrive({.address = connection_->peer,
                                               .queues = queues_,
                                               .holder = holder_,
                                               .name = request.worker(),
                                               .version = "basic API"});
  }
  return grpc::Status::OK;
}

void ReserveStream::Advance() {
  if (phase_ == Phase::kOpening) return;
  const MonotonicTime now = MonotonicTime::Now();
  if (!has_ended()) Run(now);
  if (has_ended()) WindDown(now);
  if (call_ == nullptr && phase_ != Phase::kWatching && !tasks_.awaits() &&
      keeper_.next_due() == kNever) {
    return Close();
  }
  if (call_ != nullptr) call_->HoldOutput(outbox_.bytes());
  Publish(slots_.taken(), now);
  tasks_.WakeAt(NextWake(), now);
}

void ReserveStream::Run(MonotonicTime now) {
  if (now >= end_at_) return End(Phase::kWatching, BasicDeadlineStatus());
  keeper_.Advance(now);
  if (!keeper_.trouble().ok()) {
    // A worker with a later call may never have read this one. It can name the jobs that it has.
    return End(keeper_.has_successor() ? Phase::kAbandoning : Phase::kWatching,
               BasicStatusOf(keeper_.trouble()));
  }
  if (phase_ == Phase::kTakingOver) {
    if (tasks_.awaits()) return;
    const absl::Status status = keeper_.TakeoverStatus();
    if (!status.ok()) return End(Phase::kWatching, BasicStatusOf(status));
    phase_ = Phase::kRunning;
  }
  Write(now);
  if (has_ended()) return;
  // A worker that runs several jobs keeps reading, so the list of workers should show its silence.
  if (slots_.taken() > 1 && SilentMicros() >= kBasicSilenceMicros) Ping(now);
  if (now >= reserve_at_) Reserve();
  if (is_stopping_ && slots_.taken() == 0 && writing_ == Writing::kIdle) {
    End(Phase::kExtending, grpc::Status::OK);
  }
}

void ReserveStream::Write(MonotonicTime now) {
  if (writing_ != Writing::kIdle) {
    // The worker does not read. Others can have these jobs before their leases expire.
    if (now >= outbox_.stale_at()) outbox_.GiveBackWaiting();
    return;
  }
  const size_t jobs = !outbox_.empty() && CheckAwake(now) ? slots_.free() : 0;
  if (jobs == 0 && !outbox_.empty() && now >= outbox_.added_at() + kBasicHoldTime) {
    outbox_.GiveBackWaiting();
    slots_.ExpectNoSettlement();
  }
  if (jobs == 0 && now < write_at_) return;
  absl::StatusOr<std::string> response = outbox_.TakeResponse(jobs, name_);
  if (!response.ok()) return End(Phase::kWatching, BasicStatusOf(response.status()));
  writing_ = Writing::kBusy;
  write_at_ = now + kBasicHeartbeat;
  if (jobs > 0 && sent_micros_ < connection_->heard_micros) {
    sent_micros_ = tasks_.loop()->MonotonicMicros();
  }
  call_->StartWrite(*std::move(response));
}

// A finished write is no sign of life, because the kernel of a frozen worker accepts it.
bool ReserveStream::CheckAwake(MonotonicTime now) {
  const bool is_unanswered =
      sent_micros_ >= connection_->heard_micros &&
      tasks_.loop()->MonotonicMicros() - sent_micros_ >= kBasicUnansweredMicros;
  if (is_unanswered || SilentMicros() >= kBasicSilenceMicros) Ping(now);
  return pinged_at_ == kNever;
}

void ReserveStream::Ping(MonotonicTime now) {
  if (pinged_at_ != kNever || connection_->probe == nullptr) return;
  pinged_at_ = now;
  connection_->probe(tasks_.TaskOf([this] { pinged_at_ = kNever; }));
}

int64_t ReserveStream::SilentMicros() const {
  return tasks_.loop()->MonotonicMicros() - connection_->heard_micros;
}

void ReserveStream::OnWriteDone(bool ok) {
  // After a failure, OnCancel says who ended the call.
  writing_ = ok ? Writing::kIdle : Writing::kFailed;
  if (ok) outbox_.Written(MonotonicTime::Now());
  Advance();
}

bool ReserveStream::MayReserve() const {
  return !reserving_.has_value() && writing_ == Writing::kIdle && pinged_at_ == kNever &&
         outbox_.empty();
}

void ReserveStream::Reserve() {
  reserve_at_ = MonotonicTime();
  if (!MayReserve() || slots_.soon_free() == 0) return;
  if (lacking_bytes_ > 0 && !call_->HoldOutput(lacking_bytes_)) {
    reserve_at_ = MonotonicTime::Now() + kBasicRoomPause;
    return;
  }
  lacking_bytes_ = 0;
  const auto reserved = [this](ExecuteResult&& result) { Reserved(std::move(result)); };
  reserving_ = callers_engine_->Reserve({.queues = queues_,
                                         .max = static_cast<uint32_t>(slots_.soon_free()),
                                         .wait = kBasicReserveWait,
                                         .holder = holder_,
                                         .lease = {},
                                         .request = {},
                                         .client = ClientOf(call_)},
                                        tasks_.Await<ExecuteResult>(reserved));
}

void ReserveStream::Reserved(ExecuteResult&& result) {
  reserving_.reset();
  const MonotonicTime now = MonotonicTime::Now();
  const absl::Status& status = result.status;
  if (!result.outcome.grants.empty()) {
    outbox_.Add(std::move(result), now);
    if (!has_ended() && call_->HoldOutput(outbox_.bytes())) return;
    lacking_bytes_ = outbox_.bytes();
    outbox_.GiveBackWaiting();
  } else if (!status.ok() && !absl::IsResourceExhausted(status) && status != LeasesEndedError()) {
    End(Phase::kWatching, BasicStatusOf(status));
  } else if (status.ok() && result.outcome.code == OutcomeCode::kHolderGone) {
    End(Phase::kExtending,
        BasicStatusOf(absl::UnavailableError("A later call has taken over from this one.")));
  } else if (status.ok() && !AnswerFor(result.outcome.code).ok()) {
    End(Phase::kWatching, FailureOf(result.outcome.code).ToGrpc());
  } else {
    reserve_at_ = now + std::max(result.retry_after, kBasicReservePause);
  }
}

void ReserveStream::Hear(const EndedLease& notice) {
  using Why = EndedLease::Why;
  // A cancelled job that waits for its worker must still reach it, or it would wait until expiry.
  const bool is_end = notice.why != Why::kLast && notice.why != Why::kCancelling;
  if (is_end) outbox_.Withdraw({notice.job, notice.token});
  keeper_.Hear(notice);
}

void ReserveStream::End(Phase phase, grpc::Status why) {
  if (has_ended()) return;
  const MonotonicTime now = MonotonicTime::Now();
  phase_ = phase;
  why_ = std::move(why);
  finish_at_ = now + kBasicStatusWait;
  outbox_.GiveBackWaiting();
  if (reserving_.has_value()) environment_->engine->CancelReserve(*reserving_);
  if (phase == Phase::kAbandoning) return Abandon();
  slots_.ExtendAll(now);
}

void ReserveStream::WindDown(MonotonicTime now) {
  if (writing_ == Writing::kFailed) {
    phase_ == Phase::kAbandoning ? outbox_.CutOff() : outbox_.Unwritten();
    writing_ = Writing::kIdle;
  }
  if (phase_ == Phase::kWatching && call_ == nullptr) {
    const rpc::ConnectionEnd end = connection_->end;
    if (end >= rpc::ConnectionEnd::kBroken &&
        connection_->end_micros > ended_micros_ + kBasicSingleUseMicros) {
      Abandon();
    } else if (end != rpc::ConnectionEnd::kOpen || slots_.taken() == slots_.ended()) {
      phase_ = Phase::kExtending;
    } else if (now >= write_at_ && connection_->probe != nullptr) {
      // A TCP proxy would close an idle connection, which would look like the worker's death.
      write_at_ = now + kBasicHeartbeat;
      connection_->probe(nullptr);
    }
  }
  if (phase_ == Phase::kExtending) slots_.StopLooking();
  if (now >= give_up_at_) keeper_.Stop();
  keeper_.Advance(now);
  if (finish_at_ == kNever || (tasks_.awaits() && now < finish_at_)) return;
  finish_at_ = kNever;
  ended_micros_ = tasks_.loop()->MonotonicMicros();
  call_->Finish(why_);
}

void ReserveStream::Abandon() {
  const MonotonicTime now = MonotonicTime::Now();
  phase_ = Phase::kAbandoning;
  give_up_at_ = std::min(give_up_at_, now + kBasicRetryTime);
  const bool is_lost = connection_->end >= rpc::ConnectionEnd::kBroken && slots_.taken() > 0;
  if (is_lost && presence_ != nullptr) presence_->Lost();
  // A worker gives up on a frozen node, and goes on with its jobs. So their leases stay as they
  // are.
  if (tasks_.WasJustFrozen(now)) return keeper_.Stop();
  if (keeper_.has_successor()) return keeper_.Abandon(MonotonicTime());
  // A cancel may have crossed the last jobs. A broken connection may be their fault.
  if (connection_->end == rpc::ConnectionEnd::kOpen) {
    return keeper_.Abandon(now - WorkerSlots::kExitTime);
  }
  const bool has_vanished = connection_->end == rpc::ConnectionEnd::kTimedOut;
  keeper_.Abandon(has_vanished ? now - absl::Microseconds(SilentMicros()) : now);
}

void ReserveStream::Publish(size_t jobs, MonotonicTime now) {
  if (std::exchange(is_busy_, jobs > 0) != (jobs > 0)) {
    uint32_t& busy_calls = connection_->busy_calls;
    busy_calls = is_busy_ ? busy_calls + 1 : busy_calls - 1;
  }
  if (presence_ == nullptr) return;
  if (std::exchange(heard_micros_, connection_->heard_micros) != connection_->heard_micros) {
    presence_->Heard();
  }
  presence_->Holds(slots_.taken() - slots_.ended());
  const WorkerReport report = {.abandoned_handlers = static_cast<uint32_t>(slots_.ended()),
                               .stuck = slots_.is_stuck(),
                               .is_silent = now >= pinged_at_ + kBasicHoldTime,
                               .has_no_call = call_ == nullptr && jobs > 0};
  if (report != reported_) presence_->Reports(reported_ = report);
}

// Leaves out the times that only an event can unblock.
MonotonicTime ReserveStream::NextWake() const {
  if (has_ended()) return std::min(finish_at_, keeper_.next_due());
  const MonotonicTime due = std::min(end_at_, keeper_.next_due());
  if (phase_ == Phase::kTakingOver) return due;
  const MonotonicTime held_until = outbox_.empty() ? kNever : outbox_.added_at() + kBasicHoldTime;
  return std::min(
      {due, reserve_at_ == MonotonicTime() ? kNever : reserve_at_,
       writing_ == Writing::kIdle ? std::min(write_at_, held_until) : outbox_.stale_at()});
}

void ReserveStream::Close() {
  Publish(0, MonotonicTime::Now());
  if (!holder_.none()) {
    LoopLocal<BasicStreams>(tasks_.loop()).erase(holder_.n);
    environment_->engine->CloseHolder(holder_, LeasesAtClose::kExpire);
  }
  environment_->calls->Leave(this);
  delete this;
}

void ReserveStream::OnCancel() {
  const bool by_node = auth::WasEndedByGuard(*call_) || call_->was_ended_by_server();
  const bool stays = by_node && !auth::WasRevoked(*call_);
  // If the node is slow, the client's timer comes first.
  if (!by_node && MonotonicTime::Now() >= end_at_) End(Phase::kWatching, BasicDeadlineStatus());
  End(stays ? Phase::kWatching : Phase::kAbandoning, grpc::Status::CANCELLED);
  Advance();
}

void ReserveStream::OnDone() {
  call_ = nullptr;
  Advance();
}

void ReserveStream::Drain(MonotonicTime) {
  tasks_.Post([this] { Stop(MonotonicTime::Now() + kBasicRetryTime); });
}

void ReserveStream::EndNow() {
  tasks_.Post([this] { Stop(MonotonicTime()); });
}

void ReserveStream::Abort() {
  tasks_.Post([this] {
    if (call_ != nullptr) call_->Abort(BasicDrainStatus());
  });
}

void ReserveStream::Stop(MonotonicTime give_up_at) {
  End(Phase::kExtending, BasicDrainStatus());
  if (phase_ == Phase::kWatching) phase_ = Phase::kExtending;
  give_up_at_ = std::min(give_up_at_, give_up_at);
}

}  // namespace holdfast
