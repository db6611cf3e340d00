// Assembles a node's replicas from executors, a disk and a network, and holds what they share.
//
// It owns no thread, clock or file, so the daemon, the simulators and the tests of the engine all
// run this wiring. Order of use: Add for each shard, Connect, NewRouter, ShardReplica::Start.
//
// Thread-safety: Add, Connect and Clear from one thread while the replicas do not run. The rest is
// thread-safe. Ownership: it owns the replicas.

#ifndef HOLDFAST_SERVER_ENGINE_ASSEMBLY_REPLICA_ASSEMBLY_H_
#define HOLDFAST_SERVER_ENGINE_ASSEMBLY_REPLICA_ASSEMBLY_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/engine/assembly/node_peers.h"
#include "server/engine/assembly/shard_replica.h"
#include "server/engine/routing/leader_table.h"
#include "server/engine/routing/router.h"

namespace holdfast {

class ReplicaAssembly final : public Forwarder {
 public:
  struct Options {
    NodeId node = {};
    ReplicaId self = {};
    uint64_t incarnation = 1;
    uint32_t shards = 1;
    SnapshotPins::Options pins = {};
    // For tests: replaces the announcement to all shards that this node was declared lost.
    std::function<void()> on_lost = nullptr;
  };

  explicit ReplicaAssembly(const Options& options);

  // Assembles the replica of the next shard.
  ShardReplica* Add(ShardReplica::Options options, ShardReplica::Parts parts);
  // nullptr, as at first: there are no other nodes.
  void Connect(NodePeers* peers) { peers_ = peers; }
  // Fills in the node and the number of shards. REQUIRES: all shards have been added.
  std::unique_ptr<Router> NewRouter(const Admission::Limits& limits, EngineInfo info);
  // Destroys the replicas. What they share stays.
  void Clear() { replicas_.clear(); }

  const Options& options() const { return options_; }
  ShardReplica* at(ShardId shard) const { return replicas_[shard.value()].get(); }
  const std::vector<std::unique_ptr<ShardReplica>>& all() const { return replicas_; }
  NodePeers* peers() const { return peers_; }
  HolderRegistry* holders() { return &holders_; }
  LeaderTable* leaders() { return &leaders_; }
  EnqueueGate* gate() { return &gate_; }
  std::atomic<size_t>* served_watches() { return &served_watches_; }
  std::atomic<uint64_t>* overlay_bytes() { return &overlay_bytes_; }
  uint64_t unflushed_bytes() const { return overlay_bytes_.load(std::memory_order_relaxed); }

  // --- Forwarder: through the peers, if there are any.
  void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
               Done done) override;
  ReplicaId ReplicaOfNode(NodeId node) const override;

 private:
  void OnLost();

  const Options options_;
  NodePeers* peers_ = nullptr;
  LeaderTable leaders_;
  std::atomic<uint64_t> overlay_bytes_ = 0;
  std::atomic<uint64_t> hot_jobs_ = 0;
  std::atomic<size_t> served_watches_ = 0;
  Shard::Paces paces_;
  HolderRegistry holders_;
  EnqueueGate gate_;
  SnapshotPins pins_;
  std::vector<std::unique_ptr<ShardReplica>> replicas_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ASSEMBLY_REPLICA_ASSEMBLY_H_
