#include "tests/sim/scale/port.h"

#include "server/engine/routing/forward/request_kind.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/node.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {
namespace {

Port& PortAt(Cluster* cluster, NodeId node, ShardId shard) {
  return cluster->node(node).process()->PortOf(shard);
}

bool IsUnknownToOldNodes(const std::string& request) {
  return IsRequestOfKind(request, RequestKind::kDetour, RequestKind::kDetour) ||
         IsRequestOfKind(request, RequestKind::kAilments, RequestKind::kReport);
}

}  // namespace

Port::Port(Cluster* cluster, Process* process, Executor* loop, Detours* detours)
    : cluster_(cluster), process_(process), loop_(loop), detours_(detours) {
  detours_->Attach(this);
}

void Port::Send(NodeId to, std::vector<PeerEnvelope> messages) {
  const bool is_connected = cluster_->links().Find(process_->id(), to).number != 0;
  for (const PeerEnvelope& envelope : messages) {
    if (is_connected || envelope.message.entries.empty()) continue;
    loop_->Post([this, shard = envelope.shard, replica = envelope.message.to] {
      detours_->OnUnreachable(shard, replica);
    });
  }
  cluster_->links().SendRaft(process_->id(), to, std::move(messages));
}

SnapshotSend Port::SendSnapshot(NodeId to, SnapshotPart part) {
  const Connection connection = cluster_->links().Find(process_->id(), to);
  if (connection.number == 0) {
    loop_->Post([this, to] { detours_->OnSnapshotStream(to, SnapshotStream::kBroken); });
  }
  const ShardId shard = part.shard;
  cluster_->links().Carry(connection, Stream::kSnapshot, shard,
                          [cluster = cluster_, connection, part = std::move(part)] {
                            PortAt(cluster, connection.to, part.shard)
                                .detours_->OnSnapshotPart(connection.from, part, nullptr);
                          });
  return SnapshotSend::kQueued;
}

void Port::AnswerSnapshot(NodeId to, ShardId shard, std::string answer) {
  const Connection connection = cluster_->links().Find(to, process_->id());
  cluster_->links().Carry(connection, Stream::kSnapshotAnswers, shard,
                          [cluster = cluster_, connection, shard, answer = std::move(answer)] {
                            PortAt(cluster, connection.from, shard)
                                .detours_->OnSnapshotAnswer(connection.to, shard, answer);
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
  detours_->OnForward(connection.from, shard, std::move(request), std::move(reply));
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
  detours_->OnPeerChange({PeerChange::Kind::kUp, connection.to, replica, ""});
}

void Port::OnDisconnected(NodeId node) {
  const auto [broken, replica] = connections_.at(node);
  std::vector<uint64_t> unanswered;
  for (const auto& [number, asked] : asked_) {
    if (asked.connection.number == broken.number) unanswered.push_back(number);
  }
  for (const uint64_t number : unanswered) OnReply(number, nullptr);
  detours_->OnSnapshotStream(node, SnapshotStream::kBroken);
  detours_->OnPeerChange({PeerChange::Kind::kDown, node, replica, ""});
}

}  // namespace holdfast::sim::scale
