#include "server/services/manage/call_lane.h"

#include <cstddef>
#include <functional>
#include <memory>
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

constexpr size_t kLaneCallsMax = 1024;
constexpr size_t kLaneCallsPerIdentityMax = 64;
constexpr absl::Duration kLaneWaitMax = absl::Seconds(10);

void RefuseAsBusy(rpc::Call* call) {
  call->Finish(
      FailureOf(absl::ResourceExhaustedError("The node is busy with other management requests."),
                absl::Seconds(1))
          .ToGrpc());
}

}  // namespace

void CallLane::Run(rpc::Call* call, std::function<void()> work) {
  absl::MutexLock lock(&mutex_);
  if (stopped_) return call->Finish(DrainingFailure().ToGrpc());
  const std::string& identity = auth::CallerOf(call).name();
  if (waiting_.size() >= kLaneCallsMax || waiting_.count(identity) >= kLaneCallsPerIdentityMax)
    return RefuseAsBusy(call);
  waiting_.emplace(identity, Waiting{call, std::move(work), MonotonicTime::Now()});
  if (loop_ == nullptr) loop_ = std::make_unique<EventLoop>(name_);
  loop_->Post([this] {
    const Waiting next = TakeNext();
    if (stopped_) return next.call->Finish(DrainingFailure().ToGrpc());
    if (MonotonicTime::Now() - next.since > kLaneWaitMax) return RefuseAsBusy(next.call);
    next.work();
  });
}

CallLane::Waiting CallLane::TakeNext() {
  absl::MutexLock lock(&mutex_);
  auto next = waiting_.upper_bound(last_served_);
  if (next == waiting_.end()) next = waiting_.begin();
  last_served_ = next->first;
  return std::move(waiting_.extract(next).mapped());
}

void CallLane::Answer(rpc::Call* call, std::function<std::optional<Failure>()> work) {
  Run(call, [call, work = std::move(work)] {
    const std::optional<Failure> failure = work();
    call->Finish(failure.has_value() ? failure->ToGrpc() : grpc::Status::OK);
  });
}

void CallLane::Stop() {
  std::unique_ptr<EventLoop> loop;
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
    loop = std::move(loop_);
  }
  if (loop != nullptr) loop->Stop();
}

}  // namespace holdfast
