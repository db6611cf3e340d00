#include "tests/sim/scale/port.h"

#include "server/engine/routing/forward/request_kind.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/node.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

Port& PortAt(Cluster* cluster, NodeId node, ShardId shard) {
  return cluster->node(node).process()->PortOf(shard);
}

PeerLoop::Options PeerLoopOptions(const Process& process) {
  // Small chunks, so that a fault can come in the middle of a state.
  return {.send = {.incarnation = process.incarnation(),
                   .chunk_bytes = 4096,
                   .bytes_per_second = 100'000,
                   .patience_micros = 3 * kSecond},
          .receive = {}};
}

bool IsUnknownToOldNodes(const std::string& request) {
  return IsRequestOfKind(request, RequestKind::kDetour, RequestKind::kDetour) ||
         IsRequestOfKind(request, RequestKind::kAilments, RequestKind::kReport);
}

}  // namespace

Port::Port(Cluster* cluster, Process* process, ShardId first_shard)
    : cluster_(cluster),
      process_(process),
      loop_(&process->LoopOf(first_shard)),
      liveness_(2 * LeaderDuties::Options().balance_every_micros),
      peers_(PeerLoopOptions(*process), PeersParts(first_shard)),
      detours_(DetoursParts(first_shard)) {
  peers_.Attach(&detours_);
  detours_.Attach(this);
}

PeerLoop::Parts Port::PeersParts(ShardId first_shard) {
  PeerLoop::Parts parts;
  parts.executor = loop_;
  parts.peers = &liveness_;
  for (const auto& kept : process_->replicas()) {
    if (&process_->LoopOf(kept->id()) != loop_) continue;
    parts.shards[kept->id()] = {&kept->group(), &kept->shard(), &process_->reader(),
                                &kept->server()};
  }
  parts.lacks_room = [this] { return process_->LacksRoom(); };
  parts.step = [this](ShardId shard, PeerMessage message) {
    process_->at(shard).Step(std::move(message));
  };
  if (first_shard != ShardId(0)) return parts;
  parts.on_peer_change = [this](const PeerChange& change) {
    PlacementAgent& agent = process_->agent();
    change.kind == PeerChange::Kind::kUp ? agent.OnConnected(change.node)
                                         : agent.OnDisconnected(change.node);
  };
  parts.on_node_request = [this](NodeId from, Bytes request, ForwardServer::Reply reply) {
    process_->agent().Handle(from, std::move(request), std::move(reply));
  };
  return parts;
}

Detours::Parts Port::DetoursParts(ShardId first_shard) {
  const auto on_broken_link = [this, first_shard](NodeId node, NodeId via) {
    if (first_shard != ShardId(0)) return;
    cluster_->world().Trace("node ", process_->id().value(), ": detour to ", node.value(), " via ",
                            via.value());
    process_->agent().OnBrokenLink(node, via);
  };
  return {process_->id(), first_shard, loop_, &peers_, on_broken_link};
}

void Port::SetMembers(const Membership::View& members) {
  peers_.SetMembers(members);
  detours_.SetMembers(*members);
}

void Port::Send(NodeId to, std::vector<PeerEnvelope> messages) {
  const bool is_connected = cluster_->links().Find(process_->id(), to).number != 0;
  for (const PeerEnvelope& envelope : messages) {
    if (is_connected || envelope.message.entries.empty()) continue;
    loop_->Post([this, shard = envelope.shard, replica = envelope.message.to] {
      detours_.OnUnreachable(shard, replica);
    });
  }
  cluster_->links().SendRaft(process_->id(), to, std::move(messages));
}

SnapshotSend Port::SendSnapshot(NodeId to, SnapshotPart part) {
  const Connection connection = cluster_->links().Find(process_->id(), to);
  if (connection.number == 0) {
    loop_->Post([this, to] { detours_.OnSnapshotStream(to, SnapshotStream::kBroken); });
  }
  const ShardId shard = part.shard;
  cluster_->links().Carry(connection, Stream::kSnapshot, shard,
                          [cluster = cluster_, connection, part = std::move(part)] {
                            PortAt(cluster, connection.to, part.shard)
                                .detours_.OnSnapshotPart(connection.from, part, nullptr);
                          });
  return SnapshotSend::kQueued;
}

void Port::AnswerSnapshot(NodeId to, ShardId shard, std::string answer) {
  const Connection connection = cluster_->links().Find(to, process_->id());
  cluster_->links().Carry(connection, Stream::kSnapshotAnswers, shard,
                          [cluster = cluster_, connection, shard, answer = std::move(answer)] {
                            PortAt(cluster, connection.from, shard)
                                .detours_.OnSnapshotAnswer(connection.to, shard, answer);
                          });
}

void Port::HangUp(NodeId to, const std::string& why) {
  cluster_->world().Trace("node ", process_->id().value(), " hangs up on ", to.value(), ": ", why);
  cluster_->links().Break(process_->id(), to);
}

void Port::Forward(NodeId to, ShardId shard, Bytes request, ForwardDone done) {
  const Connection connection = cluster_->links().Find(process_->id(), to);
  if (connection.number == 0) {
    return loop_->Post([done = std::move(done)]() mutable { std::move(done)(ForwardResult()); });
  }
  asked_.emplace(++requests_, Asked{connection, std::move(done)});
  cluster_->links().Carry(connection, Stream::kForward, shard,
                          [cluster = cluster_, connection, shard, number = requests_,
                           request = std::move(request)]() mutable {
                            PortAt(cluster, connection.to, shard)
                                .OnForward(connection, shard, number, std::move(request));
                          });
}

void Port::OnForward(const Connection& connection, ShardId shard, uint64_t number, Bytes request) {
  ForwardReply reply([cluster = cluster_, connection, shard, number](Bytes bytes) {
    cluster->links().Carry(connection, Stream::kReplies, shard,
                           [=, asker = connection.from, bytes = std::move(bytes)]() mutable {
                             PortAt(cluster, asker, shard).OnReply(number, std::move(bytes));
                           });
    return true;
  });
  if (cluster_->links().weather().has_old_nodes && IsUnknownToOldNodes(*request)) {
    reply.Answer(std::make_shared<const std::string>());
    return;
  }
  detours_.OnForward(connection.from, shard, std::move(request), std::move(reply));
}

void Port::OnReply(uint64_t number, Bytes reply) {
  auto asked = asked_.extract(number);
  if (asked.empty()) return;
  const auto outcome = reply != nullptr ? ForwardOutcome::kReplied : ForwardOutcome::kUnknown;
  std::move(asked.mapped().done)({outcome, std::move(reply)});
}

void Port::OnConnected(const Connection& connection) {
  const ReplicaId replica = cluster_->node(connection.to).replica();
  connections_[connection.to] = {connection, replica};
  detours_.OnPeerChange({PeerChange::Kind::kUp, connection.to, replica, ""});
}

void Port::OnDisconnected(NodeId node) {
  const auto [broken, replica] = connections_.at(node);
  std::vector<uint64_t> unanswered;
  for (const auto& [number, asked] : asked_) {
    if (asked.connection.number == broken.number) unanswered.push_back(number);
  }
  for (const uint64_t number : unanswered) OnReply(number, nullptr);
  detours_.OnSnapshotStream(node, SnapshotStream::kBroken);
  detours_.OnPeerChange({PeerChange::Kind::kDown, node, replica, ""});
}

}  // namespace holdfast::sim::scale
