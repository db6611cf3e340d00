#include "replication/node/round_trips.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace holdfast {
namespace {

constexpr size_t kTimedFollowersMax = 16;  // former members may be among them
// A longer wait is an outage, and says nothing about the distance.
constexpr int64_t kRoundTripMicrosMax = 1'000'000;

}  // namespace

void RoundTrips::OnSent(const raft::Message& message) {
  if (message.type != raft::MessageType::kAppend || message.entries.empty()) return;
  auto follower = std::ranges::find(followers_, message.to, &Follower::replica);
  if (follower == followers_.end()) {
    if (followers_.size() == kTimedFollowersMax) followers_.erase(followers_.begin());
    follower = followers_.insert(followers_.end(), {.replica = message.to});
  }
  if (follower->state == State::kWaits) return;
  // A repeated append is not timed, because the response to an earlier copy would end the wait.
  const LogIndex last = message.entries.back().index;
  if (std::exchange(follower->awaited, last) == last || follower->state == State::kRests) return;
  follower->state = State::kWaits;
  follower->sent_micros = executor_->MonotonicMicros();
}

void RoundTrips::OnReceived(const raft::Message& message) {
  if (message.type != raft::MessageType::kAppendResponse || message.reject) return;
  const auto follower = std::ranges::find(followers_, message.from, &Follower::replica);
  if (follower == followers_.end() || follower->state != State::kWaits) return;
  if (message.index < follower->awaited) return;
  follower->state = State::kRests;
  const int64_t now = executor_->MonotonicMicros();
  const int64_t sample = now - follower->sent_micros;
  // The appends that were sent meanwhile may be repeated too, so the next sample waits for them.
  follower->sent_micros = now + std::min(sample, kRoundTripMicrosMax);
  int64_t& estimate = follower->estimate_micros;
  if (sample > kRoundTripMicrosMax) return;
  estimate = ++follower->samples == 1 ? sample : std::min(sample, estimate + estimate / 16 + 1'000);
}

void RoundTrips::Tick() {
  for (Follower& follower : followers_) {
    if (follower.state == State::kWantsSample) continue;
    // An append that stays unanswered must not take the place of the next term's first sample.
    const int64_t patience = follower.state == State::kWaits ? kRoundTripMicrosMax : 0;
    if (executor_->MonotonicMicros() >= follower.sent_micros + patience) {
      follower.state = State::kWantsSample;
    }
  }
}

int64_t RoundTrips::MicrosTo(ReplicaId replica, uint64_t samples_min) const {
  const auto follower = std::ranges::find(followers_, replica, &Follower::replica);
  if (follower == followers_.end() || follower->samples < samples_min) return 0;
  return follower->estimate_micros;
}

}  // namespace holdfast
