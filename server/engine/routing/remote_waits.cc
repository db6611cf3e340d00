#include "server/engine/routing/remote_waits.h"

#include <algorithm>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/wait_server.h"

namespace holdfast {
namespace {

constexpr int64_t kRemoteWaitTickMicros = 500'000;
constexpr int64_t kRemoteWaitGraceMicros = JobWaits::kLeaderlessMicrosMax;
// Per request, so that the leader's loop stays responsive.
constexpr size_t kRemoteWaitsAtOnce = 1024;
static_assert(kRemoteWaitsAtOnce <= kReadItemsMax);

absl::Status RemoteWaitEndedByStop() { return absl::UnavailableError("the node is stopping"); }

absl::Status RemoteWaitLostLeader() {
  return absl::UnavailableError(
      "this node cannot reach a leader of the job's shard, so it may miss the job's end");
}

}  // namespace

void RemoteWaits::Add(MovingWait wait) {
  if (stopped_ || (draining_ && wait.request.wait > absl::ZeroDuration())) {
    return std::move(wait.done)(FailedQuery(RemoteWaitEndedByStop()));
  }
  const int64_t now = executor_->MonotonicMicros();
  if (waits_.empty()) give_up_micros_ = std::max(give_up_micros_, now + kRemoteWaitGraceMicros);
  const WaitId id = wait.id;
  const int64_t deadline = now + absl::ToInt64Microseconds(wait.request.wait);
  if (!wait.queue.empty()) ++by_queue_[wait.queue];
  by_deadline_.emplace(deadline, id);
  unsent_.insert(id);
  waits_.emplace(id, Wait{std::move(wait), deadline});
  SetTick();
  PumpSoon();
}

std::vector<MovingWait> RemoteWaits::TakeAll() {
  std::vector<MovingWait> taken;
  while (!waits_.empty()) {
    Wait wait = Remove(waits_.begin());
    wait.moving.request = RequestOf(wait);
    taken.push_back(std::move(wait.moving));
  }
  ForgetSession();
  return taken;
}

bool RemoteWaits::Cancel(WaitId id) {
  const auto it = waits_.find(id);
  if (it == waits_.end()) return false;
  Fail(it, absl::CancelledError("the wait was cancelled"));
  return true;
}

void RemoteWaits::OnLeaderChanged() {
  ForgetSession();
  failures_ = 0;
  give_up_micros_ = executor_->MonotonicMicros() + kRemoteWaitGraceMicros;
  Pump();
}

void RemoteWaits::Drain() {
  draining_ = true;
  const int64_t now = executor_->MonotonicMicros();
  while (!by_deadline_.empty() && by_deadline_.rbegin()->first > now) {
    Fail(waits_.find(by_deadline_.rbegin()->second), RemoteWaitEndedByStop());
  }
}

void RemoteWaits::Stop() {
  stopped_ = true;
  FailAll(RemoteWaitEndedByStop());
}

// --- The session.

// The waits of one turn of the loop travel together.
void RemoteWaits::PumpSoon() {
  if (std::exchange(is_pump_posted_, true)) return;
  executor_->Post([this] {
    is_pump_posted_ = false;
    Pump();
  });
}

void RemoteWaits::Pump() {
  if (is_paused_ || forwarder_ == nullptr || route_->leader == ReplicaId()) return;
  const WaitSession session = {route_->self, session_};
  // With one update at a time, a cancel never overtakes its wait.
  if (!is_updating_ && !cancelled_.empty()) {
    const size_t kept = cancelled_.size() - std::min(cancelled_.size(), kReadItemsMax);
    const auto first = cancelled_.begin() + static_cast<std::ptrdiff_t>(kept);
    Send(Purpose::kUpdate, CancelWaits{session, std::vector<WaitId>(first, cancelled_.end())});
    cancelled_.resize(kept);
  } else if (!is_updating_ && !unsent_.empty()) {
    Send(Purpose::kUpdate, AddWaits{session, TakeUnsent()});
  }
  if (session_ != 0 && !is_polling_) Send(Purpose::kPoll, AddWaits{.session = session});
}

std::vector<PeerWait> RemoteWaits::TakeUnsent() {
  std::vector<PeerWait> taken;
  while (!unsent_.empty() && taken.size() < kRemoteWaitsAtOnce) {
    const Wait& wait = waits_.at(*unsent_.begin());
    unsent_.erase(unsent_.begin());
    taken.push_back({wait.moving.id, RequestOf(wait), wait.moving.queue});
  }
  return taken;
}

void RemoteWaits::Send(Purpose purpose, const ReadRequest& request) {
  (purpose == Purpose::kPoll ? is_polling_ : is_updating_) = true;
  forwarder_->Forward(
      route_->leader, route_->shard,
      std::make_shared<const std::string>(EncodeReadRequest(request)),
      [this, purpose, round = round_](Forwarder::Result result,
                                      const std::shared_ptr<const std::string>& bytes) {
        if (round != round_) return;
        if (result != Forwarder::Result::kReplied) return OnFailure();
        absl::StatusOr<WaitReply> reply = DecodeWaitReply(*bytes);
        if (!reply.ok()) return OnFailure();
        OnReply(purpose, *std::move(reply));
      });
}

void RemoteWaits::OnReply(Purpose purpose, WaitReply reply) {
  session_ = reply.session;
  if (purpose == Purpose::kUpdate) {
    is_updating_ = false;
    return Pump();
  }
  // An idle session stays for one poll, because callers often wait for one job after another.
  if (reply.news.empty() && waits_.empty()) return ForgetSession();
  is_polling_ = false;
  failures_ = 0;
  give_up_micros_ =
      executor_->MonotonicMicros() + 2 * WaitServer::kTickMicros + kRemoteWaitGraceMicros;
  for (WaitNews& news : reply.news) OnNews(std::move(news));
  Pump();
}

void RemoteWaits::OnNews(WaitNews news) {
  const auto it = waits_.find(news.id);
  if (it == waits_.end()) return;
  MovingWait& wait = it->second.moving;
  if (news.kind == WaitNews::Kind::kAnswer) {
    QueryResult result =
        DecodeQueryReply(JobQuery(), std::make_shared<const std::string>(std::move(news.value)));
    Remove(it).moving.done(std::move(result));
  } else if (news.kind == WaitNews::Kind::kAgain) {
    unsent_.insert(news.id);
  } else if (wait.queue.empty() && !news.value.empty()) {
    wait.queue = std::move(news.value);
    const size_t others = by_queue_[wait.queue]++;
    if (others > 0 && others >= wait.queue_share) {
      Fail(it, QueueHasTooManyWaits(wait.queue, others));
    }
  }
}

void RemoteWaits::OnFailure() {
  ForgetSession();
  is_paused_ = true;
  executor_->RunAt(executor_->MonotonicMicros() + ReadPauseMicros(++failures_),
                   [this, round = round_] {
                     if (round != round_) return;
                     is_paused_ = false;
                     Pump();
                   });
}

// The leader ends the session when the next one opens or the polls stop.
void RemoteWaits::ForgetSession() {
  ++round_;
  session_ = 0;
  cancelled_.clear();
  is_updating_ = false;
  is_polling_ = false;
  is_paused_ = false;
  if (unsent_.size() == waits_.size()) return;
  for (const auto& [id, wait] : waits_) unsent_.insert(id);
}

// --- Giving up.

void RemoteWaits::SetTick() {
  if (waits_.empty() || std::exchange(is_tick_set_, true)) return;
  executor_->RunAt(executor_->MonotonicMicros() + kRemoteWaitTickMicros, [this] {
    is_tick_set_ = false;
    OnTick();
    SetTick();
  });
}

void RemoteWaits::OnTick() {
  const int64_t now = executor_->MonotonicMicros();
  if (now >= give_up_micros_) return FailAll(RemoteWaitLostLeader());
  // The leader answers a wait at its deadline. Leaders that keep changing must not prolong it.
  while (!by_deadline_.empty() && by_deadline_.begin()->first + kRemoteWaitGraceMicros <= now) {
    Fail(waits_.find(by_deadline_.begin()->second), RemoteWaitLostLeader());
  }
}

JobWait RemoteWaits::RequestOf(const Wait& wait) const {
  JobWait request = wait.moving.request;
  request.wait =
      absl::Microseconds(std::max<int64_t>(wait.deadline_micros - executor_->MonotonicMicros(), 0));
  return request;
}

RemoteWaits::Wait RemoteWaits::Remove(Waits::iterator it) {
  Wait wait = std::move(it->second);
  unsent_.erase(it->first);
  by_deadline_.erase({wait.deadline_micros, it->first});
  const auto counted = by_queue_.find(wait.moving.queue);
  if (counted != by_queue_.end() && --counted->second == 0) by_queue_.erase(counted);
  waits_.erase(it);
  return wait;
}

void RemoteWaits::Fail(Waits::iterator it, const absl::Status& why) {
  if (!unsent_.contains(it->first)) {
    cancelled_.push_back(it->first);
    PumpSoon();
  }
  Remove(it).moving.done(FailedQuery(why));
}

void RemoteWaits::FailAll(const absl::Status& why) {
  for (MovingWait& wait : TakeAll()) std::move(wait.done)(FailedQuery(why));
}

}  // namespace holdfast
