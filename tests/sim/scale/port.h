// One loop's way to the other nodes: Links in place of the daemon's transport.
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
#include "tests/sim/scale/links.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

class Process;

class Port final : private PeerLinks {
 public:
  using Bytes = std::shared_ptr<const std::string>;

  Port(Cluster* cluster, Process* process, Executor* loop, Detours* detours);

  void OnConnected(const Connection& connection);
  void OnDisconnected(NodeId node);

 private:
  struct Asked {
    Connection connection;
    ForwardDone done;
  };

  void OnForward(const Connection& connection, ShardId shard, uint64_t number, Bytes request);
  void OnReply(uint64_t number, Bytes reply);

  void Send(NodeId to, std::vector<PeerEnvelope> messages) override;
  void Forward(NodeId to, ShardId shard, Bytes request, ForwardDone done) override;
  SnapshotSend SendSnapshot(NodeId to, SnapshotPart part) override;
  void AnswerSnapshot(NodeId to, ShardId shard, std::string answer) override;
  void HangUp(NodeId to, const std::string& why) override;

  Cluster* const cluster_;
  Process* const process_;
  Executor* const loop_;
  Detours* const detours_;
  // The connections that this loop was told of, and the replicas behind them.
  std::map<NodeId, std::pair<Connection, ReplicaId>> connections_;
  std::map<uint64_t, Asked> asked_;  // by number
  uint64_t requests_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PORT_H_
