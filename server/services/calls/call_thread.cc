#include "server/services/calls/call_thread.h"

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/auth/caller.h"

namespace holdfast {
namespace {

constexpr size_t kThreadCallsMax = 1024;
constexpr size_t kThreadCallsPerIdentityMax = 64;
constexpr absl::Duration kThreadWaitMax = absl::Seconds(10);

Failure BusyThreadFailure() {
  return FailureOf(absl::ResourceExhaustedError("The node is busy with other management requests."),
                   absl::Seconds(1));
}

}  // namespace

void CallThread::Run(rpc::Call* call, std::function<void()> work) {
  Run(auth::CallerOf(call).name(), std::move(work),
      [call](const Failure& failure) { call->Finish(failure.ToGrpc()); });
}

void CallThread::Run(const std::string& identity, std::function<void()> work,
                     std::function<void(const Failure&)> refuse) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (stopped_ || waiting_.size() >= kThreadCallsMax ||
      waiting_.count(identity) >= kThreadCallsPerIdentityMax) {
    lock.Release();
    return refuse(stopped_ ? DrainingFailure() : BusyThreadFailure());
  }
  waiting_.emplace(identity, Waiting{std::move(work), std::move(refuse), MonotonicTime::Now()});
  loop_.Post([this] {
    const Waiting next = TakeNext();
    if (stopped_) return next.refuse(DrainingFailure());
    if (MonotonicTime::Now() - next.since > kThreadWaitMax) return next.refuse(BusyThreadFailure());
    next.work();
  });
}

CallThread::Waiting CallThread::TakeNext() {
  absl::MutexLock lock(&mutex_);
  auto next = waiting_.upper_bound(last_served_);
  if (next == waiting_.end()) next = waiting_.begin();
  last_served_ = next->first;
  return std::move(waiting_.extract(next).mapped());
}

void CallThread::Answer(rpc::Call* call, std::function<std::optional<Failure>()> work) {
  Run(call, [call, work = std::move(work)] {
    const std::optional<Failure> failure = work();
    call->Finish(failure.has_value() ? failure->ToGrpc() : grpc::Status::OK);
  });
}

void CallThread::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
  }
  loop_.Stop();
}

}  // namespace holdfast
