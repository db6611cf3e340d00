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

}  // namespace

// As ForwardReply: the asker also learns if it is destroyed without an answer.
class Port::Reply {
 public:
  Reply(Cluster* cluster, const Connection& connection, ShardId shard, uint64_t number)
      : cluster_(cluster), connection_(connection), shard_(shard), number_(number) {}
  Reply(Reply&& other) noexcept
      : Reply(std::exchange(other.cluster_, nullptr), other.connection_, other.shard_,
              other.number_) {}
  ~Reply() {
    if (cluster_ != nullptr) (*this)(nullptr);
  }

  void operator()(Bytes bytes) {
    Cluster* const cluster = std::exchange(cluster_, nullptr);
    cluster->links().Carry(connection_, Stream::kReplies, shard_,
                           [cluster, asker = connection_.from, shard = shard_, number = number_,
                            bytes = std::move(bytes)]() mutable {
                             PortAt(cluster, asker, shard).OnReply(number, std::move(bytes));
                           });
  }

 private:
  Cluster* cluster_;
  const Connection connection_;
  const ShardId shard_;
  const uint64_t number_;
};

Port::Port(Cluster* cluster, Process* process, Loop* loop)
    : cluster_(cluster),
      process_(process),
      loop_(loop),
      members_(std::make_shared<const MembersView>()),
      liveness_(2 * LeaderDuties::Options().balance_every_micros),
      // Small chunks, so that a fault can come in the middle of a state.
      sender_({.incarnation = process->incarnation(),
               .chunk_bytes = 4096,
               .bytes_per_second = 100'000,
               .patience_micros = 3 * kSecond},
              SenderParts()),
      receiver_({}, ReceiverParts()) {}

SnapshotSender::Parts Port::SenderParts() {
  SnapshotSender::Parts parts;
  parts.executor = loop_;
  parts.send = [this](NodeId to, SnapshotPart part) {
    const Connection connection = cluster_->links().Find(process_->id(), to);
    if (connection.number == 0) {
      loop_->Post([this, to] { sender_.OnStream(to, SnapshotStream::kBroken); });
    }
    const ShardId shard = part.shard;
    cluster_->links().Carry(connection, Stream::kSnapshot, shard,
                            [cluster = cluster_, connection, part = std::move(part)] {
                              Port& there = PortAt(cluster, connection.to, part.shard);
                              there.liveness_.Heard(connection.from);
                              there.receiver_.OnPart(connection.from, part, nullptr);
                            });
    return SnapshotSend::kQueued;
  };
  parts.report = [this](ShardId shard, ReplicaId replica, raft::Core::SnapshotResult result) {
    process_->at(shard).group().ReportSnapshot(replica, result);
  };
  return parts;
}

SnapshotReceiver::Parts Port::ReceiverParts() {
  SnapshotReceiver::Parts parts;
  parts.executor = loop_;
  parts.reader = [this](ShardId) { return &process_->reader(); };
  parts.stage = [this](ShardId shard, const raft::SnapshotDescriptor& snapshot) {
    return process_->at(shard).shard().Stage(snapshot);
  };
  parts.received = [this](ShardId shard, PeerMessage message, std::shared_ptr<StagedState> staged) {
    process_->at(shard).group().StepSnapshot(std::move(message), std::move(staged));
  };
  parts.is_wanted = [this](ShardId shard) {
    const Group& group = process_->at(shard).group();
    return group.is_listening() && !(group.is_vacant() && process_->LacksRoom());
  };
  parts.answer = [this](NodeId to, ShardId shard, std::string answer) {
    const Connection connection = cluster_->links().Find(to, process_->id());
    cluster_->links().Carry(connection, Stream::kSnapshotAnswers, shard,
                            [cluster = cluster_, connection, shard, answer = std::move(answer)] {
                              Port& there = PortAt(cluster, connection.from, shard);
                              there.liveness_.Heard(connection.to);
                              there.sender_.OnAnswer(connection.to, shard, answer);
                            });
  };
  return parts;
}

void Port::Send(ShardId shard, PeerMessage message, std::shared_ptr<const PinnedState> state) {
  const ReplicaId replica = message.message.to;
  const NodeId to = NodeOfReplica(*members_, replica);
  if (state != nullptr && to != NodeId()) {
    return sender_.Start(to, shard, std::move(message), std::move(state), &process_->reader());
  }
  if (state != nullptr) {
    return loop_->Post([this, shard, replica] {
      process_->at(shard).group().ReportSnapshot(replica, raft::Core::SnapshotResult::kFailed);
    });
  }
  if (to == NodeId()) return;
  const bool is_urgent = outbox_.Add(to, {shard, message.wall_micros, std::move(message.message)});
  if (is_urgent && !std::exchange(is_flush_posted_, true)) {
    loop_->Post([this] {
      is_flush_posted_ = false;
      Flush(PeerOutbox::Which::kUrgent);
    });
  }
  if (!is_urgent && !std::exchange(is_flush_timed_, true)) {
    loop_->RunAt(loop_->MonotonicMicros() + 5 * kMillisecond, [this] {
      is_flush_timed_ = false;
      Flush(PeerOutbox::Which::kAll);
    });
  }
}

void Port::Flush(PeerOutbox::Which which) {
  outbox_.Take(which, [this](NodeId to, std::vector<PeerEnvelope> messages) {
    const bool is_connected = cluster_->links().Find(process_->id(), to).number != 0;
    for (const PeerEnvelope& envelope : messages) {
      if (is_connected || envelope.message.entries.empty()) continue;
      loop_->Post([this, shard = envelope.shard, replica = envelope.message.to] {
        process_->at(shard).group().ReportUnreachable(replica);
      });
    }
    cluster_->links().SendRaft(process_->id(), to, std::move(messages));
  });
}

void Port::OnMessages(NodeId from, std::vector<PeerEnvelope> messages) {
  using raft::MessageType;
  liveness_.Heard(from);
  for (PeerEnvelope& envelope : messages) {
    const MessageType type = envelope.message.type;
    const bool is_passed_on =
        type == MessageType::kTransferLeader || type == MessageType::kReadIndex;
    if (!is_passed_on && NodeOfReplica(*members_, envelope.message.from) != from) continue;
    process_->at(envelope.shard).Step({std::move(envelope.message), envelope.wall_micros});
  }
}

void Port::Forward(NodeId to, ShardId shard, Bytes request, Forwarder::Done done) {
  const Connection connection = cluster_->links().Find(process_->id(), to);
  if (connection.number == 0) {
    return loop_->Post([done = std::move(done)]() mutable {
      std::move(done)(Forwarder::Result::kNotSent, nullptr);
    });
  }
  asked_.emplace(++requests_, Asked{connection, std::move(done)});
  cluster_->links().Carry(connection, Stream::kForward, shard,
                          [cluster = cluster_, connection, shard, number = requests_,
                           request = std::move(request)]() mutable {
                            PortAt(cluster, connection.to, shard)
                                .OnForward(connection.from, shard, std::move(request),
                                           Reply(cluster, connection, shard, number));
                          });
}

void Port::OnForward(NodeId from, ShardId shard, Bytes request, Reply reply) {
  liveness_.Heard(from);
  if (IsNodeRequest(*request)) {
    return process_->agent().Handle(from, std::move(request), std::move(reply));
  }
  process_->at(shard).server().Handle(std::move(request), std::move(reply));
}

void Port::OnReply(uint64_t number, Bytes reply) {
  auto asked = asked_.extract(number);
  if (asked.empty()) return;
  const auto result = reply != nullptr ? Forwarder::Result::kReplied : Forwarder::Result::kUnknown;
  std::move(asked.mapped().done)(result, std::move(reply));
}

void Port::OnConnected(const Connection& connection) {
  peers_[connection.to] = {connection, cluster_->node(connection.to).replica()};
  liveness_.Connected(connection.to, loop_->MonotonicMicros());
}

void Port::OnDisconnected(NodeId node) {
  const auto [broken, replica] = peers_.at(node);
  std::vector<uint64_t> unanswered;
  for (const auto& [number, asked] : asked_) {
    if (asked.connection.number == broken.number) unanswered.push_back(number);
  }
  for (const uint64_t number : unanswered) OnReply(number, nullptr);
  sender_.OnStream(node, SnapshotStream::kBroken);
  liveness_.Disconnected(node);
  for (const auto& kept : process_->replicas()) {
    if (&process_->LoopOf(kept->id()) == loop_) kept->group().ReportBroken(replica);
  }
}

}  // namespace holdfast::sim::scale
