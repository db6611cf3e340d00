#include "server/engine/routing/remote_reads.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/engine/routing/forward/read_codec.h"

namespace holdfast {
namespace {

absl::Status ReadEndedByStop() { return absl::UnavailableError("the node is stopping"); }

}  // namespace

void RemoteReads::Ask(std::string request, Freshness freshness, Done done) {
  if (stopped_) return std::move(done)(ReadEndedByStop());
  if (calls_.size() >= kCallsMax) {
    return std::move(done)(absl::ResourceExhaustedError(absl::StrCat(
        "the node is busy: ", kCallsMax, " queries wait for shard ", route_->shard.value())));
  }
  Call call = {.request = std::make_shared<const std::string>(std::move(request)),
               .freshness = freshness,
               .done = std::move(done),
               .deadline_micros = executor_->MonotonicMicros() + kWaitMicrosMax};
  Enqueue(calls_.emplace(++calls_made_, std::move(call)).first);
  Pump();
}

void RemoteReads::OnRouteChanged() {
  for (auto it = calls_.begin(); it != calls_.end(); ++it) {
    const Call& call = it->second;
    if (call.sent_to == ReplicaId() || call.sent_to != route_->leader) Enqueue(it);
  }
  Pump();
}

void RemoteReads::Stop() {
  stopped_ = true;
  while (!calls_.empty()) Finish(calls_.begin(), ReadEndedByStop());
}

void RemoteReads::Enqueue(Calls::iterator it) {
  LeaveFlight(&it->second);
  unsent_.insert(it->first);
  SetDue(it, it->second.deadline_micros);
}

void RemoteReads::Pump() {
  // An answered caller may ask again.
  if (std::exchange(pumping_, true)) return;
  while (!unsent_.empty() && in_flight_ < kInFlightMax) {
    const uint64_t number = *unsent_.begin();
    unsent_.erase(unsent_.begin());
    Send(calls_.find(number));
  }
  pumping_ = false;
  SetTimer();
}

void RemoteReads::Send(Calls::iterator it) {
  Call& call = it->second;
  if (route_->IsLocal(call.freshness)) return Finish(it, std::shared_ptr<const std::string>());
  const bool stale = call.freshness == Freshness::kStale;
  const ReplicaId to = NextTarget(call);
  if (to == ReplicaId()) {
    // Otherwise it waits for a late answer, a leader or its deadline.
    if (stale ? call.unanswered == 0 : route_->is_blocked()) GiveUp(it);
    return;
  }
  if (stale) {
    call.tried.push_back(to);
    SetDue(it, executor_->MonotonicMicros() + kPatienceMicros);
  }
  call.sent_to = to;
  ++call.unanswered;
  ++in_flight_;
  forwarder_->Forward(to, route_->shard, call.request,
                      [this, number = it->first, attempt = ++call.attempts](
                          Forwarder::Result result, std::shared_ptr<const std::string> reply) {
                        if (result != Forwarder::Result::kReplied) reply = nullptr;
                        OnReply(number, attempt, std::move(reply));
                        Pump();
                      });
}

ReplicaId RemoteReads::NextTarget(const Call& call) const {
  if (forwarder_ == nullptr) return {};
  if (call.freshness != Freshness::kStale) return route_->leader;
  const auto is_new = [&call](ReplicaId replica) {
    return replica != ReplicaId() && std::ranges::count(call.tried, replica) == 0;
  };
  if (is_new(route_->leader)) return route_->leader;
  for (const NodeId node : route_->role.others) {
    if (const ReplicaId replica = forwarder_->ReplicaOfNode(node); is_new(replica)) return replica;
  }
  return {};
}

void RemoteReads::OnReply(uint64_t number, uint32_t attempt,
                          std::shared_ptr<const std::string> reply) {
  const auto it = calls_.find(number);
  if (it == calls_.end()) return;
  const absl::Status status =
      reply != nullptr ? StatusOfReadReply(*reply)
                       : absl::UnavailableError("the node that was asked cannot be reached");
  if (status.ok()) return Finish(it, std::move(reply));
  if (!absl::IsUnavailable(status)) return Finish(it, status);
  Call& call = it->second;
  call.refusal = status;
  --call.unanswered;
  if (call.sent_to != ReplicaId() && attempt != call.attempts) return;
  if (call.freshness == Freshness::kStale) return Enqueue(it);
  if (call.sent_to == ReplicaId()) return;
  LeaveFlight(&call);
  SetDue(it, executor_->MonotonicMicros() + ReadPauseMicros(call.attempts));
}

void RemoteReads::LeaveFlight(Call* call) {
  if (std::exchange(call->sent_to, ReplicaId()) != ReplicaId()) --in_flight_;
}

void RemoteReads::SetDue(Calls::iterator it, int64_t at_micros) {
  Call& call = it->second;
  due_.erase({call.due_micros, it->first});
  call.due_micros = std::min(at_micros, call.deadline_micros);
  due_.emplace(call.due_micros, it->first);
}

void RemoteReads::SetTimer() {
  if (due_.empty()) return;
  const int64_t next = due_.begin()->first;
  // A timer cannot be cancelled, so none is set while an earlier one will look again.
  if (!timers_.empty() && *timers_.begin() <= next) return;
  timers_.insert(next);
  executor_->RunAt(next, [this, next] {
    timers_.erase(next);
    OnTimer();
  });
}

void RemoteReads::OnTimer() {
  const int64_t now = executor_->MonotonicMicros();
  while (!due_.empty() && due_.begin()->first <= now) {
    const auto it = calls_.find(due_.begin()->second);
    it->second.deadline_micros <= now ? GiveUp(it) : Enqueue(it);
  }
  Pump();
}

void RemoteReads::GiveUp(Calls::iterator it) {
  const Call& call = it->second;
  std::string why = "no answer came in time";
  if (route_->is_blocked()) {
    why = route_->obstacle;
  } else if (route_->leader == ReplicaId()) {
    why = "it has no known leader";
  } else if (!call.refusal.ok()) {
    why = std::string(call.refusal.message());
  }
  Finish(it, absl::UnavailableError(
                 absl::StrCat("could not read from shard ", route_->shard.value(), ": ", why)));
}

void RemoteReads::Finish(Calls::iterator it,
                         absl::StatusOr<std::shared_ptr<const std::string>> reply) {
  Done done = std::move(it->second.done);
  LeaveFlight(&it->second);
  unsent_.erase(it->first);
  due_.erase({it->second.due_micros, it->first});
  calls_.erase(it);
  std::move(done)(std::move(reply));
}

}  // namespace holdfast
