#include "tests/sim/scale/links.h"

#include <algorithm>

#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/node.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {
namespace {

// As in TransportOptions.
constexpr int64_t kUnacknowledgedMax = 2 * kSecond;
constexpr int64_t kKeepAliveMax = 8 * kSecond;
constexpr int64_t kRedialMin = 100 * kMillisecond;
constexpr int64_t kRedialMax = kSecond;

// Half of them are requests for votes.
constexpr size_t kRememberedMax = 12;

bool Expects(const Node& node, const Node& peer) {
  return node.process()->members().ReplicaOf(peer.id()) == peer.replica();
}

}  // namespace

Links::Links(Cluster* cluster)
    : cluster_(cluster),
      width_(size_t{cluster->shape().founders} + cluster->shape().spares + 1),
      random_(cluster->shape().seed ^ 0x11a5),
      links_(width_ * width_),
      sent_(width_) {}

Connection Links::Find(NodeId from, NodeId to) const {
  return {from, to, to == NodeId() ? 0 : At(from, to).number};
}

bool Links::AreFarApart(NodeId one, NodeId other) const {
  const Shape& shape = cluster_->shape();
  return !shape.distances.empty() &&
         (one.value() > shape.founders) != (other.value() > shape.founders);
}

void Links::Carry(const Connection& connection, Stream stream, ShardId shard, Task arrive) {
  Link& link = At(connection.from, connection.to);
  if (connection.number == 0 || link.number != connection.number) return;
  World& world = cluster_->world();
  const bool goes_back = stream == Stream::kReplies || stream == Stream::kSnapshotAnswers;
  ++sent_[(goes_back ? connection.to : connection.from).value()];
  ++world.stats().messages;
  const bool is_blocked = link.is_orphan || link.cut_until > world.now() + kUnacknowledgedMax;
  if (is_blocked && !std::exchange(link.is_doomed, true)) TimeOut(connection, kUnacknowledgedMax);
  if (link.is_orphan) return;

  int64_t at = std::max(world.now(), link.cut_until) + 50;
  at += DrawUpTo(random_, cluster_->shape().delay_max);
  if (world.now() < weather_.delay_until) at += DrawUpTo(random_, 300 * kMillisecond);
  const bool is_far = AreFarApart(connection.from, connection.to);
  if (is_far) at += cluster_->shape().distances[shard.value()];
  if (is_far && stream == Stream::kRaft) {
    const Jam& held = jam(connection.to, shard);
    at = std::max(at + (world.now() < held.slow_until ? held.slow_by : 0), held.stalled_until);
  }
  int64_t& busy_until =
      is_far ? link.far_busy_until[{stream, shard}] : link.busy_until[static_cast<size_t>(stream)];
  busy_until = std::max(busy_until, at);
  const NodeId receiver = goes_back ? connection.from : connection.to;
  world.After(busy_until - world.now(), [this, &link, number = connection.number, receiver, shard,
                                         arrive = std::move(arrive)]() mutable {
    if (link.number != number || link.is_orphan) return;
    cluster_->node(receiver).process()->LoopOf(shard).Post(std::move(arrive));
  });
}

bool Links::SendRaft(NodeId from, NodeId to, std::vector<PeerEnvelope> messages) {
  World& world = cluster_->world();
  const ShardId shard = messages.front().shard;
  if (AreFarApart(from, to) && messages.size() > 1) {
    for (PeerEnvelope& envelope : messages) SendRaft(from, to, {std::move(envelope)});
    return Find(from, to).number != 0;
  }
  for (const PeerEnvelope& envelope : messages) Remember(from, to, envelope);
  const Connection connection = Find(from, to);
  if (connection.number == 0) return false;
  if (world.now() < weather_.loss_until) {
    world.stats().lost += std::erase_if(messages, [&](const PeerEnvelope& envelope) {
      if (random_.Chance(3, 4)) return false;
      if (random_.Chance(1, 4)) DeliverLate(to, {from, envelope}, kSecond);
      return true;
    });
  }
  if (world.now() < weather_.echo_until && !messages.empty() && random_.Chance(1, 10)) {
    DeliverLate(to, {from, messages.back()}, 5 * kSecond);
  }
  Carry(connection, Stream::kRaft, shard,
        [this, from, to, shard, messages = std::move(messages)]() mutable {
          cluster_->node(to).process()->assembly().LoopOf(shard).detours->OnMessages(
              from, std::move(messages));
        });
  return true;
}

void Links::Remember(NodeId from, NodeId to, const PeerEnvelope& envelope) {
  if (!cluster_->shape().echoes) return;
  using raft::MessageType;
  const MessageType type = envelope.message.type;
  const bool asks_for_vote = type == MessageType::kVote || type == MessageType::kPreVote;
  if (!asks_for_vote && !random_.Chance(1, 16)) return;
  std::vector<Past>& past = past_[{to, envelope.shard}];
  past.resize(kRememberedMax);
  past[2 * random_.Below(kRememberedMax / 2) + (asks_for_vote ? 1 : 0)] = {from, envelope};
}

void Links::Haunt(NodeId node, ShardId shard) {
  if (cluster_->world().now() >= weather_.echo_until) return;
  for (const Past& past : past_[{node, shard}]) {
    if (past.from != NodeId()) DeliverLate(node, past, 200 * kMillisecond);
  }
}

void Links::DeliverLate(NodeId to, Past past, int64_t span) {
  World& world = cluster_->world();
  const int64_t left = std::max(weather_.echo_until, weather_.loss_until) - world.now();
  ++world.stats().duplicated;
  world.After(DrawUpTo(random_, std::min(span, left)), [this, to, past = std::move(past)] {
    Process* const process = cluster_->node(to).process();
    if (process == nullptr) return;
    process->LoopOf(past.envelope.shard).Post([process, past] {
      process->assembly().LoopOf(past.envelope.shard).peers->OnMessages(past.from, {past.envelope});
    });
  });
}

void Links::Redial(NodeId node) {
  const Node& self = cluster_->node(node);
  for (const auto& peer : cluster_->nodes()) {
    if (peer->id() == node) continue;
    if (peer->process() != nullptr && !Expects(self, *peer)) {
      Break(node, peer->id());
      Break(peer->id(), node);
    }
    // A machine that is back refuses the connections of its former life.
    if (At(peer->id(), node).is_orphan) Break(peer->id(), node);
    Dial(node, peer->id(), 10 * kMillisecond);
  }
}

void Links::Dial(NodeId from, NodeId to, int64_t pause) {
  Link& link = At(from, to);
  const Process* const process = cluster_->node(from).process();
  if (link.number != 0 || process == nullptr || process->members().ReplicaOf(to) == ReplicaId() ||
      std::exchange(link.is_dialing, true)) {
    return;
  }
  cluster_->world().After(pause - DrawUpTo(random_, pause / 2), [this, &link, from, to, pause] {
    link.is_dialing = false;
    if (!Greet(from, to)) return Dial(from, to, std::clamp(2 * pause, kRedialMin, kRedialMax));
    link = {.number = ++connections_,
            .cut_until = link.cut_until,
            .sound_since = cluster_->world().now()};
    cluster_->node(from).process()->OnPeerChange(to, PeerChange::Kind::kUp);
  });
}

bool Links::Greet(NodeId from, NodeId to) {
  const Node& caller = cluster_->node(from);
  const Node& called = cluster_->node(to);
  if (!caller.is_awake()) return false;
  if (At(from, to).is_refused || At(from, to).cut_until > cluster_->world().now()) return false;
  if (const auto stranger = strangers_.find(to); stranger != strangers_.end()) {
    cluster_->world().stats().false_fences += stranger->second != called.replica() ? 1 : 0;
    caller.process()->OnRefused(to, stranger->second);
  }
  if (!called.is_awake()) return false;
  if (Expects(caller, called) && Expects(called, caller)) return true;
  // After a refusal, the daemon asks the others for their members.
  caller.process()->Learn(called.process()->members());
  return false;
}

void Links::TimeOut(const Connection& connection, int64_t span) {
  cluster_->world().After(span, [this, connection] {
    if (At(connection.from, connection.to).number != connection.number) return;
    Break(connection.from, connection.to);
  });
}

void Links::Break(NodeId from, NodeId to) {
  Link& link = At(from, to);
  if (std::exchange(link.number, 0) == 0) return;
  link.is_orphan = false;
  Process* const process = cluster_->node(from).process();
  if (process == nullptr) return;
  process->OnPeerChange(to, PeerChange::Kind::kDown);
  Dial(from, to, kRedialMin);
}

void Links::Refuse(NodeId from, NodeId to) {
  At(from, to).is_refused = true;
  Break(from, to);
}

void Links::OnExit(NodeId node, Exit exit) {
  for (const auto& peer : cluster_->nodes()) {
    Break(node, peer->id());
    const Connection inbound = Find(peer->id(), node);
    if (inbound.number == 0) continue;
    Link& link = At(peer->id(), node);
    link.is_orphan = true;
    const bool is_told = exit == Exit::kNoticed && link.cut_until <= cluster_->world().now();
    TimeOut(inbound, is_told ? DrawUpTo(random_, cluster_->shape().delay_max) : kKeepAliveMax);
  }
}

void Links::Cut(NodeId one, NodeId other, int64_t span) {
  if (one == other) return;
  for (const Connection& connection : {Find(one, other), Find(other, one)}) {
    Link& link = At(connection.from, connection.to);
    link.cut_until = std::max(link.cut_until, cluster_->world().now() + span);
    if (span > kKeepAliveMax && connection.number != 0) TimeOut(connection, kKeepAliveMax);
  }
}

bool Links::WereConnected(NodeId one, NodeId other, int64_t since) const {
  const auto was_sound = [since](const Link& link) {
    return link.number != 0 && !link.is_orphan &&
           std::max(link.sound_since, link.cut_until) <= since;
  };
  return was_sound(At(one, other)) && was_sound(At(other, one));
}

}  // namespace holdfast::sim::scale
