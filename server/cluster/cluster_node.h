// A node's place in its cluster: connects the engine's groups to those of the other nodes.
//
//   NodeEngine ◀──▶ ClusterAssembly ◀──▶ PeerTransport ◀──▶ the other nodes
//
// Order of use: NodeEngine, ClusterNode, NodeEngine::Start(peers()), a server with service(),
// Start, ... LeaveLeadership, Stop, the server's end, NodeEngine::Stop.
//
// Thread-safety: Start, LeaveLeadership and Stop from one thread; the rest as said.
// Ownership: engine and membership outlive it; the engine must have stopped before it is destroyed.

#ifndef HOLDFAST_SERVER_CLUSTER_CLUSTER_NODE_H_
#define HOLDFAST_SERVER_CLUSTER_CLUSTER_NODE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "replication/transport/peer_transport.h"
#include "server/cluster/cluster_assembly.h"
#include "server/cluster/members/full_disks.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/placement_agent.h"
#include "server/cluster/status/quorum_reporter.h"
#include "server/cluster/status/replica_progress.h"
#include "server/engine/node/node_engine.h"
#include "server/net/dial/http2_dialer.h"

namespace holdfast {

class ClusterNode final {
 public:
  struct Options : ClusterAssembly::Options {
    uint64_t snapshot_bytes_per_second = 64 << 20;  // of the node; > 0
    TransportOptions transport;                     // bounds and times; the rest is filled in
    NewTlsSession new_tls_session;                  // empty: it dials in plaintext
  };

  // Of the engine's node, disk, cluster, incarnation, shards.
  ClusterNode(Options options, NodeEngine* engine, Membership* membership);
  ~ClusterNode();

  // For the server that the other nodes dial; see PeerTransport::service.
  rpc::Service* service() { return transport_->service(); }
  // For forwarding and status. Thread-safe.
  PeerTransport* transport() { return transport_.get(); }
  PlacementAgent* placement() const { return assembly_.placement(); }
  const LeaderTable& leaders() const { return *engine_->leaders(); }
  NodePeers* peers() { return &assembly_; }

  // Dials the others, and listens to them, from now on. `address`: where they reach this node.
  void Start(const std::string& address);
  // Hands over what this node leads and waits until others lead it, or until `deadline`: true if
  // nothing is left. At once if nobody can take over.
  bool LeaveLeadership(MonotonicTime deadline);
  // Hangs up. Nothing reaches the engine any more.
  void Stop();

  // How far this node's copies of shards are, ascending; those that are starting are left out.
  // `done` is called once, on a loop. Thread-safe.
  void AskReplicas(absl::AnyInvocable<void(std::vector<ReplicaProgress>) &&> done);
  // This node's clocks; the executor of shard 0. Thread-safe.
  Executor* executor() const { return engine_->loop(engine_->LoopIndexOf(ShardId(0))); }

  // The caller keeps it up to date, and leaders avoid the nodes that are full. Thread-safe.
  FullDisks* full_disks() { return assembly_.full_disks(); }

  // What is wrong with this node, as far as the others need to know. Thread-safe.
  Ailments OwnAilments() const {
    return placement()->facts()->at(engine_->options().node).ailments;
  }
  // The nodes that are connected, directly or by a detour, and this one. Thread-safe.
  std::set<NodeId> NodesUp() const;
  // All other members. Thread-safe.
  std::vector<PeerStatus> PeersStatus() const;
  // Why there is no quorum, as QuorumText says it; "": there is one. Thread-safe.
  std::string QuorumLoss() const;
  // The forced recoveries of shard 0, as far as this node knows. Thread-safe.
  uint32_t GenerationOfFirstShard() const;
  // Whoever leads the shard hands over to the node, if it can. Thread-safe.
  void TransferLeadership(ShardId shard, NodeId to);

 private:
  // Told of the members, also after this object has gone.
  struct Audience {
    absl::Mutex mutex;
    ClusterNode* node ABSL_GUARDED_BY(mutex) = nullptr;
  };

  ClusterAssembly::Options AssemblyOptions();
  TransportOptions MakeTransportOptions() const;
  void SetMembers(const Membership::View& view);
  bool OthersLead() const;

  const Options options_;
  NodeEngine* const engine_;
  Membership* const membership_;
  std::shared_ptr<Audience> audience_ = std::make_shared<Audience>();
  ClusterAssembly assembly_;
  std::unique_ptr<PeerTransport> transport_;
  absl::Mutex leaders_mutex_;  // OthersLead may have changed when it is released
  mutable absl::Mutex quorum_mutex_;
  std::string quorum_loss_ ABSL_GUARDED_BY(quorum_mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_CLUSTER_NODE_H_
