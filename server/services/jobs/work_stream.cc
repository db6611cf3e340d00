#include "server/services/jobs/work_stream.h"

#include <algorithm>
#include <utility>

#include "base/executor.h"
#include "base/mutant.h"
#include "base/warnings/warning_table.h"
#include "server/api/call_warnings.h"
#include "server/auth/call_guard.h"

namespace holdfast {
void WorkStreamCall::Start(const CallEnvironment& environment, rpc::Call* call) {
  auto* stream = new WorkStreamCall(environment, call);
  call->Observe(stream);
  const bool entered = environment.calls->Enter(stream);
  Next next;
  {
    absl::MutexLock lock(&stream->mutex_);
    ++stream->acting_;
    if (!entered) stream->End(DrainingFailure().ToGrpc(), &next);
    stream->Decide(&next);
  }
  stream->Act(&next);
}

// A read and a write are begun by whoever sets the flag, so at most once at a time.
void WorkStreamCall::Decide(Next* next) {
  if (phase_ == Phase::kClosed) return;
  if (presence_ != nullptr)
    presence_->Holds(static_cast<size_t>(std::max<int64_t>(budget_.held(), 0)));
  const bool settled_all = order_.size() == 0;
  if (phase_ == Phase::kRunning && draining_ && budget_.held() <= 0 && settled_all) {
    End(DrainingFailure().ToGrpc(), next);
  }
  DecideReserve(next);
  if (watches_credits_) WatchCredits();
  if (stop_notice_ == StopNotice::kOwed && waiting_.empty() && !broken_) {
    stop_notice_ = StopNotice::kTold;
    outbox_.pushing_stopped = true;
  }
  if (phase_ == Phase::kRunning && budget_.knows_leases()) DecideLook(next);
  const bool more_to_say = phase_ == Phase::kOpening || phase_ == Phase::kRunning;
  if (more_to_say && !reading_ && !read_all_ &&
      order_.size() + outbox_.settled.size() < kSettlementsMax) {
    reading_ = true;
    next->read = true;
  }
  if (!writing_ && !broken_ && !outbox_.empty()) {
    writing_ = true;
    next->write = true;
  }
}

void WorkStreamCall::WatchCredits() {
  const bool lacks = pushing_ && budget_.free() == 0 && waiting_.empty() && budget_.held() <= 0;
  if (std::exchange(lacks_credits_, lacks) != lacks && presence_ != nullptr) {
    presence_->Credits(lacks ? WorkerCredits::kLacking : WorkerCredits::kEnough);
  }
  if (lacks && !first_credits_.set && std::exchange(awaits_credits_, false)) {
    outbox_.warnings.push_back(ReportWarning(kWarnWorkerWithoutCredits, queues_.front(), ""));
  }
}

bool WorkStreamCall::DecideClose() {
  const bool engine_owes = !waiting_.empty() || order_.size() > 0 || looking_ > 0;
  if (phase_ != Phase::kEnding || acting_ > 0 || engine_owes || writing_ ||
      (!broken_ && !outbox_.empty())) {
    return false;
  }
  phase_ = Phase::kClosed;
  return true;
}

void WorkStreamCall::Act(Next* next) {
  for (const ReserveId id : next->cancel) environment_.engine->CancelReserve(id);
  next->give_back.GiveBack();
  if (next->write) Write();
  if (next->read) call_->StartRead();
  for (const LeaseRef& lease : next->look_at) LookAt(lease);
  if (next->reserve_number != 0) Reserve(next->reserve_number, next->reserve_max);
  bool close = false;
  {
    absl::MutexLock lock(&mutex_);
    --acting_;
    close = DecideClose();
  }
  if (close) Close();
}

void WorkStreamCall::Set(Timer* timer, absl::Duration delay) {
  if (timer->set) return;
  timer->set = true;
  Task fire = [this, timer, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    Next next;
    {
      absl::MutexLock lock(&mutex_);
      ++acting_;
      timer->set = false;
      Decide(&next);
    }
    Act(&next);
  };
  Executor* const loop = call_->loop();
  const int64_t at_micros = loop->MonotonicMicros() + absl::ToInt64Microseconds(delay);
  loop->Post([loop, at_micros, fire = std::move(fire)]() mutable {
    loop->RunAt(at_micros, std::move(fire));
  });
}

// --- Ending.

void WorkStreamCall::End(grpc::Status why, Next* next) {
  if (phase_ == Phase::kEnding || phase_ == Phase::kClosed) return;
  phase_ = Phase::kEnding;
  why_ = std::move(why);
  StopPushing(next);
}

void WorkStreamCall::Break(Next* next) {
  broken_ = true;
  read_all_ = true;
  End(grpc::Status::OK, next);
  outbox_ = WorkOutbox();
  Decide(next);
}

void WorkStreamCall::Close() {
  grpc::Status why;
  {
    absl::MutexLock lock(&mutex_);
    why = why_;
  }
  call_->Finish(why);
}

void WorkStreamCall::OnCancel() {
  const bool by_server = auth::WasEndedByGuard(*call_) || call_->was_ended_by_server();
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    vanished_ = !by_server || MutantIs(Mutant::kRevocationCountsLoss);
    Break(&next);
  }
  Act(&next);
}

void WorkStreamCall::Drain(MonotonicTime deadline) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    draining_ = true;
    if (phase_ == Phase::kOpening) End(DrainingFailure().ToGrpc(), &next);
    if (phase_ == Phase::kRunning) {
      outbox_.drain = std::max(deadline - MonotonicTime::Now(), absl::ZeroDuration());
      StopPushing(&next);
    }
    Decide(&next);
  }
  Act(&next);
}

void WorkStreamCall::EndNow() {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    End(DrainingFailure().ToGrpc(), &next);
    Decide(&next);
  }
  Act(&next);
}

void WorkStreamCall::Abort() { call_->Abort(DrainingFailure().ToGrpc()); }

void WorkStreamCall::OnDone() {
  LeasesAtClose at_close = at_close_;
  {
    // A connection that broke and a half-close look alike until it is known whether the status
    // arrived. If the server ended the stream first, the client's reaction does not count.
    absl::MutexLock lock(&mutex_);
    const bool lost = vanished_ && !draining_ && why_.ok();
    if (lost && presence_ != nullptr) presence_->Lost();
    if (lost && at_close == LeasesAtClose::kRelease) at_close = LeasesAtClose::kLose;
  }
  if (!holder_.none()) environment_.engine->CloseHolder(holder_, at_close);
  environment_.calls->Leave(this);
  delete this;
}

}  // namespace holdfast
