#include "server/cluster/peers/peer_loop.h"

#include <utility>

#include "base/check.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

using raft::MessageType;

// A message that may wait for another one waits so long.
constexpr int64_t kMayWaitMicros = 5'000;

Forwarder::Result ResultOf(ForwardOutcome outcome) {
  switch (outcome) {
    case ForwardOutcome::kReplied:
      return Forwarder::Result::kReplied;
    case ForwardOutcome::kNotSent:
      return Forwarder::Result::kNotSent;
    case ForwardOutcome::kUnknown:
      break;
  }
  return Forwarder::Result::kUnknown;
}

}  // namespace

PeerLoop::PeerLoop(const Options& options, Parts parts)
    : parts_(std::move(parts)),
      members_(std::make_shared<const MembersView>()),
      sender_(options.send, SenderParts()),
      receiver_(options.receive, ReceiverParts()) {}

SnapshotSender::Parts PeerLoop::SenderParts() {
  return {.executor = parts_.executor,
          .send = [this](NodeId to,
                         SnapshotPart part) { return links_->SendSnapshot(to, std::move(part)); },
          .report =
              [this](ShardId shard, ReplicaId replica, raft::Core::SnapshotResult result) {
                parts_.shards.at(shard).group->ReportSnapshot(replica, result);
              }};
}

SnapshotReceiver::Parts PeerLoop::ReceiverParts() {
  return {.executor = parts_.executor,
          .reader = [this](ShardId shard) { return parts_.shards.at(shard).reader; },
          .stage =
              [this](ShardId shard, const raft::SnapshotDescriptor& snapshot) {
                return parts_.shards.at(shard).shard->Stage(snapshot);
              },
          .received =
              [this](ShardId shard, PeerMessage message, std::shared_ptr<StagedState> staged) {
                parts_.shards.at(shard).group->StepSnapshot(std::move(message), std::move(staged));
              },
          .answer =
              [this](NodeId to, ShardId shard, std::string answer) {
                links_->AnswerSnapshot(to, shard, std::move(answer));
              },
          .is_wanted =
              [this](ShardId shard) {
                const Group& group = *parts_.shards.at(shard).group;
                if (group.is_vacant() && parts_.lacks_room && parts_.lacks_room()) return false;
                return group.is_listening();
              }};
}

void PeerLoop::SetMembers(Membership::View members) {
  CHECK(parts_.executor->IsCurrent());
  members_ = std::move(members);
}

void PeerLoop::RefuseLeadership() {
  CHECK(parts_.executor->IsCurrent());
  refuses_leadership_ = true;
}

// --- Messages.

void PeerLoop::Send(ShardId shard, PeerMessage message, std::shared_ptr<const PinnedState> state) {
  CHECK(parts_.executor->IsCurrent());
  const NodeId to = members_->NodeOf(message.message.to);
  if (state != nullptr) {
    if (to == NodeId()) {
      // Not at once: the group is in the middle of its duties.
      parts_.executor->Post([this, shard, replica = message.message.to] {
        parts_.shards.at(shard).group->ReportSnapshot(replica, raft::Core::SnapshotResult::kFailed);
      });
      return;
    }
    return sender_.Start(to, shard, std::move(message), std::move(state),
                         parts_.shards.at(shard).reader);
  }
  if (to == NodeId() || links_ == nullptr) return;
  const bool urgent = outbox_.Add(
      to,
      {.shard = shard, .wall_micros = message.wall_micros, .message = std::move(message.message)});
  if (urgent && !std::exchange(flush_posted_, true)) {
    parts_.executor->Post([this] {
      flush_posted_ = false;
      Flush(PeerOutbox::Which::kUrgent);
    });
  }
  if (!urgent && !std::exchange(flush_timed_, true)) {
    parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kMayWaitMicros, [this] {
      flush_timed_ = false;
      Flush(PeerOutbox::Which::kAll);
    });
  }
}

void PeerLoop::Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
                       Forwarder::Done done) {
  CHECK(parts_.executor->IsCurrent());
  links_->Forward(members_->NodeOf(to), shard, std::move(request),
                  [done = std::move(done)](ForwardResult result) mutable {
                    std::move(done)(ResultOf(result.outcome), std::move(result.reply));
                  });
}

void PeerLoop::Flush(PeerOutbox::Which which) {
  outbox_.Take(which, [this](NodeId to, std::vector<PeerEnvelope> messages) {
    links_->Send(to, std::move(messages));
  });
}

// Who is passed on names a third replica: its own node may have asked another one.
bool PeerLoop::IsSender(NodeId from, const raft::Message& message) const {
  if (message.type == MessageType::kTransferLeader || message.type == MessageType::kReadIndex) {
    return true;
  }
  return members_->NodeOf(message.from) == from;
}

void PeerLoop::OnMessages(NodeId from, std::vector<PeerEnvelope> messages) {
  parts_.peers->Heard(from);
  for (PeerEnvelope& envelope : messages) {
    if (!IsSender(from, envelope.message)) continue;
    // The sender did not know yet that this node leaves. It will ask another one.
    if (refuses_leadership_ && envelope.message.type == MessageType::kTimeoutNow) continue;
    PeerMessage message = {.message = std::move(envelope.message),
                           .wall_micros = envelope.wall_micros};
    if (parts_.step) {
      parts_.step(envelope.shard, std::move(message));
    } else {
      parts_.shards.at(envelope.shard).group->Step(std::move(message));
    }
  }
}

void PeerLoop::OnUnreachable(ShardId shard, ReplicaId replica) {
  parts_.shards.at(shard).group->ReportUnreachable(replica);
}

void PeerLoop::OnPeerChange(const PeerChange& change) {
  if (change.kind == PeerChange::Kind::kUp) {
    parts_.peers->Connected(change.node, parts_.executor->MonotonicMicros());
  } else if (change.kind == PeerChange::Kind::kDown) {
    parts_.peers->Disconnected(change.node);
    for (const auto& [shard, parts] : parts_.shards) parts.group->ReportBroken(change.replica);
  }
  if (parts_.on_peer_change) parts_.on_peer_change(change);
}

void PeerLoop::OnForward(NodeId from, ShardId shard, std::shared_ptr<const std::string> request,
                         ForwardReply reply) {
  // Before the command runs: a node that returns after a long silence may ask for a job before it
  // sends any message, and must not be declared dead with its new lease.
  parts_.peers->Heard(from);
  auto answer = [reply = std::move(reply)](std::shared_ptr<const std::string> bytes) mutable {
    reply.Answer(std::move(bytes));
  };
  if (parts_.on_node_request && IsNodeRequest(*request)) {
    return parts_.on_node_request(from, std::move(request), std::move(answer));
  }
  parts_.shards.at(shard).forwards->Handle(std::move(request), std::move(answer));
}

void PeerLoop::OnSnapshotPart(NodeId from, SnapshotPart part, std::shared_ptr<void> credit) {
  parts_.peers->Heard(from);
  receiver_.OnPart(from, std::move(part), std::move(credit));
}

void PeerLoop::OnSnapshotAnswer(NodeId from, ShardId shard, std::string answer) {
  parts_.peers->Heard(from);
  sender_.OnAnswer(from, shard, answer);
}

void PeerLoop::OnSnapshotStream(NodeId to, SnapshotStream event) { sender_.OnStream(to, event); }

}  // namespace holdfast
