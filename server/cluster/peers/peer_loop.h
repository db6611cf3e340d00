// One loop's messages to and from the other nodes, for all shards of that loop. It only passes them
// on: leader_duties.h decides.
//
//   Group ──Send──▶ PeerOutbox ──once a turn──▶ PeerLinks::Send
//         ──SendSnapshot──▶ SnapshotSender ──parts──▶ PeerLinks::SendSnapshot
//   the links     ──OnMessages──▶ Group::Step, if the sender is who the stream says
//                 ──OnSnapshotPart──▶ SnapshotReceiver ──▶ Group::StepSnapshot
//                 ──OnForward──▶ ForwardServer
//                 ──OnPeerChange──▶ Group::ReportBroken, PeerLiveness
//
// Bounds: the outbox holds what the groups said in one turn, and for some milliseconds what may
// wait. Thread-safety: loop-bound, except for the constructor. Ownership: what Parts points to
// outlives it.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LOOP_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LOOP_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "replication/transport/peer_transport.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/cluster/peers/pending_messages.h"
#include "server/cluster/peers/snapshot_receiver.h"
#include "server/cluster/peers/snapshot_sender.h"
#include "server/engine/routing/forward/forward_server.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class PeerLoop final : public PeerHandler {
 public:
  struct Options {
    SnapshotSender::Options send;
    SnapshotReceiver::Options receive;
  };
  struct ShardParts {
    Group* group = nullptr;
    Shard* shard = nullptr;
    Executor* reader = nullptr;
    ForwardServer* forwards = nullptr;  // takes what other nodes pass on
  };
  struct Parts {
    Executor* executor = nullptr;
    std::map<ShardId, ShardParts> shards;  // of this loop
    PeerLiveness* peers = nullptr;         // of this loop; told of all that is heard
    // Called on the loop for each change of a connection, in order. May be empty.
    std::function<void(const PeerChange& change)> on_peer_change;
    // Takes the requests that are for the node and not for a shard. Only at the loop of shard 0.
    std::function<void(NodeId, std::shared_ptr<const std::string>, ForwardServer::Reply)>
        on_node_request;
    // While it is true, a vacant replica refuses the state of its shard. May be empty.
    std::function<bool()> lacks_room = nullptr;
    // For checkers: takes each message in the place of its group. May be empty.
    std::function<void(ShardId, PeerMessage)> step = nullptr;
  };

  PeerLoop(const Options& options, Parts parts);

  // Before anything else that sends.
  void Attach(PeerLinks* links) { links_ = links; }
  void SetMembers(Membership::View members);

  // --- From the groups.
  void Send(ShardId shard, PeerMessage message, std::shared_ptr<const PinnedState> state);

  // As Forwarder::Forward.
  void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
               Forwarder::Done done);

  // This node leaves: from now on it refuses leadership, even if another node offers it.
  void RefuseLeadership();

  // --- PeerHandler.
  void OnMessages(NodeId from, std::vector<PeerEnvelope> messages) override;
  void OnUnreachable(ShardId shard, ReplicaId replica) override;
  void OnPeerChange(const PeerChange& change) override;
  void OnForward(NodeId from, ShardId shard, std::shared_ptr<const std::string> request,
                 ForwardReply reply) override;
  void OnSnapshotPart(NodeId from, SnapshotPart part, std::shared_ptr<void> credit) override;
  void OnSnapshotAnswer(NodeId from, ShardId shard, std::string answer) override;
  void OnSnapshotStream(NodeId to, SnapshotStream event) override;

 private:
  bool IsSender(NodeId from, const raft::Message& message) const;
  SnapshotSender::Parts SenderParts();
  SnapshotReceiver::Parts ReceiverParts();
  void Flush(PeerOutbox::Which which);

  const Parts parts_;
  PeerLinks* links_ = nullptr;
  Membership::View members_;
  PeerOutbox outbox_;
  bool flush_posted_ = false;
  bool flush_timed_ = false;  // of what may wait
  bool refuses_leadership_ = false;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LOOP_H_
