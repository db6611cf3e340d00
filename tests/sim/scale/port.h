// One loop's way to the other nodes. It does what PeerLoop does, with Links in place of the
// transport, and has the daemon's outbox, snapshot sender and snapshot receiver.
//
// Thread-safety: loop-bound. Ownership: its process owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_PORT_H_
#define HOLDFAST_TESTS_SIM_SCALE_PORT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "replication/node/group_io.h"
#include "replication/transport/peer_types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/cluster/peers/pending_messages.h"
#include "server/cluster/peers/snapshot_receiver.h"
#include "server/cluster/peers/snapshot_sender.h"
#include "server/engine/routing/forward/forwarder.h"
#include "tests/sim/scale/links.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

class Process;

class Port {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  Port(Cluster* cluster, Process* process, Loop* loop);

  PeerLiveness* liveness() { return &liveness_; }
  void SetMembers(Membership::View members) { members_ = std::move(members); }

  // `state`: only with a snapshot.
  void Send(ShardId shard, PeerMessage message, std::shared_ptr<const PinnedState> state);
  void Forward(NodeId to, ShardId shard, Bytes request, Forwarder::Done done);

  void OnMessages(NodeId from, std::vector<PeerEnvelope> messages);
  void OnConnected(const Connection& connection);
  void OnDisconnected(NodeId node);

 private:
  class Reply;
  struct Asked {
    Connection connection;
    Forwarder::Done done;
  };

  SnapshotSender::Parts SenderParts();
  SnapshotReceiver::Parts ReceiverParts();
  void Flush(PeerOutbox::Which which);
  void OnForward(NodeId from, ShardId shard, Bytes request, Reply reply);
  void OnReply(uint64_t number, Bytes reply);

  Cluster* const cluster_;
  Process* const process_;
  Loop* const loop_;
  Membership::View members_;
  PeerLiveness liveness_;
  PeerOutbox outbox_;
  bool is_flush_posted_ = false;
  bool is_flush_timed_ = false;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  // The connections that this loop was told of, and the replicas behind them.
  std::map<NodeId, std::pair<Connection, ReplicaId>> peers_;
  std::map<uint64_t, Asked> asked_;  // by number
  uint64_t requests_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PORT_H_
