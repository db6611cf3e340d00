// One loop's way to the other nodes: the daemon's PeerLoop and Detours, over Links in place of the
// transport.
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
#include "replication/transport/peer_transport.h"
#include "server/cluster/detours/detours.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/cluster/peers/peer_loop.h"
#include "tests/sim/scale/links.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

class Process;

class Port final : private PeerLinks {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  // REQUIRES: the process has its replicas, and `first_shard` is the lowest one of the loop.
  Port(Cluster* cluster, Process* process, ShardId first_shard);

  PeerLiveness* liveness() { return &liveness_; }
  PeerLoop& peers() { return peers_; }
  Detours& detours() { return detours_; }
  void SetMembers(const Membership::View& members);

  void OnConnected(const Connection& connection);
  void OnDisconnected(NodeId node);

 private:
  struct Asked {
    Connection connection;
    ForwardDone done;
  };

  PeerLoop::Parts PeersParts(ShardId first_shard);
  Detours::Parts DetoursParts(ShardId first_shard);
  void OnForward(const Connection& connection, ShardId shard, uint64_t number, Bytes request);
  void OnReply(uint64_t number, Bytes reply);

  void Send(NodeId to, std::vector<PeerEnvelope> messages) override;
  void Forward(NodeId to, ShardId shard, Bytes request, ForwardDone done) override;
  SnapshotSend SendSnapshot(NodeId to, SnapshotPart part) override;
  void AnswerSnapshot(NodeId to, ShardId shard, std::string answer) override;
  void HangUp(NodeId to, const std::string& why) override;

  Cluster* const cluster_;
  Process* const process_;
  Loop* const loop_;
  PeerLiveness liveness_;
  PeerLoop peers_;
  Detours detours_;
  // The connections that this loop was told of, and the replicas behind them.
  std::map<NodeId, std::pair<Connection, ReplicaId>> connections_;
  std::map<uint64_t, Asked> asked_;  // by number
  uint64_t requests_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PORT_H_
