#include "replication/node/peer_sender.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "replication/raft/config_changer.h"
#include "replication/raft/configuration.h"

namespace holdfast {

PeerSender::PeerSender(ReplicaId self, int64_t pin_micros, const Parts& parts)
    : self_(self), pin_micros_(pin_micros), parts_(parts), round_trips_(parts.executor) {}

void PeerSender::Send(absl::Span<raft::Message> messages, raft::Core* core) {
  for (raft::Message& message : messages) {
    if (message.to == self_) {
      core->Step(std::move(message));
    } else if (message.type == raft::MessageType::kSnapshot) {
      SendSnapshot(std::move(message), core);
    } else {
      if (wants_commits_ || !eager_.empty()) MarkUrgency(&message);
      round_trips_.OnSent(message);
      parts_.io->Send({std::move(message), parts_.clock->Tell()});
    }
  }
}

void PeerSender::MarkUrgency(raft::Message* message) const {
  if (message->type == raft::MessageType::kAppendResponse) {
    message->context = wants_commits_ ? 1 : 0;
  } else if (std::ranges::find(eager_, message->to) != eager_.end()) {
    message->may_wait = false;
  }
}

// A follower reads before it waits. Its question counts until its next response, because the other
// followers may commit the next entry before that arrives.
void PeerSender::Hear(const raft::Message& message) {
  round_trips_.OnReceived(message);
  const bool is_response = message.type == raft::MessageType::kAppendResponse;
  if (!is_response && message.type != raft::MessageType::kReadIndex) return;
  std::erase(eager_, message.from);
  if (is_response && message.context == 0) return;
  constexpr size_t kEagerMax = 16;  // former members may be among them
  if (eager_.size() == kEagerMax) eager_.erase(eager_.begin());
  eager_.push_back(message.from);
}

void PeerSender::SendSnapshot(raft::Message message, raft::Core* core) {
  const bool pinned = state_ != nullptr && message.snapshot->source == source_;
  if (!pinned || !raft::IsMember(message.snapshot->configuration, message.to)) {
    // A state from before the receiver joined is of no use to it. The next one may be.
    if (pinned) ReleaseState();
    return core->ReportSnapshot(message.to, raft::Core::SnapshotResult::kFailed);
  }
  expires_micros_ = parts_.executor->MonotonicMicros() + pin_micros_;
  parts_.io->SendSnapshot({std::move(message), parts_.clock->Tell()}, state_);
}

void PeerSender::PinState(absl::AnyInvocable<void(const absl::Status&) &&> done) {
  CHECK(NeedsState());
  pinning_ = true;
  parts_.machine->Pin([this, clears = clears_, done = std::move(done)](
                          absl::StatusOr<std::shared_ptr<const PinnedState>> state) mutable {
    CHECK(parts_.executor->IsCurrent());
    pinning_ = false;
    parts_.log->OfferSnapshot(std::nullopt);
    if (state.ok() && clears == clears_) std::move(done)(Offer(*std::move(state)));
  });
}

absl::Status PeerSender::Offer(std::shared_ptr<const PinnedState> state) {
  state_ = std::move(state);
  expires_micros_ = parts_.executor->MonotonicMicros() + pin_micros_;
  const AppliedState& applied = state_->applied();
  source_ = absl::StrCat(self_.value(), "/", applied.position.index.value(), "/", ++pins_made_);
  std::optional<raft::Configuration> configuration =
      raft::DecodeConfiguration(applied.configuration);
  if (!configuration.has_value()) {
    return absl::DataLossError("the stored configuration cannot be read");
  }
  parts_.log->OfferSnapshot(raft::SnapshotDescriptor{.index = applied.position.index,
                                                     .term = applied.position.term,
                                                     .configuration = *std::move(configuration),
                                                     .source = source_});
  return absl::OkStatus();
}

void PeerSender::Tick(int64_t now) {
  round_trips_.Tick();
  if (state_ != nullptr && now >= expires_micros_) ReleaseState();
}

LogIndex PeerSender::LimitCut(LogIndex cut, LogIndex least, const raft::Status& status) {
  const std::vector<ReplicaId> before = std::exchange(catching_up_, {});
  const std::map<ReplicaId, LogIndex> stalled = std::exchange(stalled_, {});
  LogIndex limit = cut;
  for (const auto& [peer, progress] : status.progress) {
    if (const auto it = stalled.find(peer); it != stalled.end() && progress.match < it->second) {
      stalled_.insert(*it);
    }
    const bool receives = progress.state == raft::ProgressState::kSnapshot;
    const bool catches_up = receives || std::ranges::count(before, peer) > 0;
    if (!catches_up && (parts_.standbys == nullptr || !parts_.standbys->NeedsLog(peer))) continue;
    LogIndex has = receives ? progress.pending_snapshot : progress.match;
    // A snapshot has been delivered, but perhaps not acknowledged yet.
    if (progress.state == raft::ProgressState::kProbe) has = Previous(progress.next);
    if (catches_up && has < std::min(least, cut)) stalled_[peer] = status.hard_state.commit;
    // A new leader does not know what an absent standby has.
    if (!catches_up && progress.match == LogIndex() && has >= least) {
      has = std::max(least, Previous(parts_.log->First()));
    }
    if (has < least || Next(has) < parts_.log->First() || (!receives && has >= cut)) continue;
    if (catches_up) catching_up_.push_back(peer);
    limit = std::min(limit, has);
  }
  return limit;
}

bool PeerSender::HasStalled(const raft::Status& status) const {
  return std::ranges::any_of(status.progress, [this](const auto& follower) {
    const auto it = stalled_.find(follower.first);
    return it != stalled_.end() && follower.second.match < it->second;
  });
}

void PeerSender::Clear() {
  ReleaseState();
  ++clears_;
  catching_up_.clear();
  stalled_.clear();
  eager_.clear();
}

void PeerSender::ReleaseState() {
  state_ = nullptr;
  parts_.log->OfferSnapshot(std::nullopt);
}

}  // namespace holdfast
