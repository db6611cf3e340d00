// Assembles the parts that connect a node's replicas to the other nodes.
//
//   ReplicaAssembly ◀──▶ PeerLoop and Detours, for each loop ◀──▶ PeerLinks
//        ▲                      ▲
//        └── LeaderDuties ── Membership, PlacementAgent
//
// It owns no thread or socket, so the daemon and the simulator both run this wiring. The owner
// attaches each loop's Detours to its links, and starts and stops the placement agent.
//
// Thread-safety: NodePeers is called on the shards' loops. The rest is thread-safe.
// Ownership: the loops, the replicas and the membership outlive its run.

#ifndef HOLDFAST_SERVER_CLUSTER_CLUSTER_ASSEMBLY_H_
#define HOLDFAST_SERVER_CLUSTER_CLUSTER_ASSEMBLY_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/detours/detours.h"
#include "server/cluster/leader_duties.h"
#include "server/cluster/peers/peer_loop.h"
#include "server/engine/assembly/replica_assembly.h"

namespace holdfast {

// Called when something about the other nodes changes. Each may be empty. Called on loops.
struct PeerHooks {
  // On each loop, in order.
  std::function<void(size_t loop, const PeerChange& change)> on_peer_change;
  // The table says that the member is leaving, and it is in no group any more: to be forgotten. At
  // the node that leads shard 0, again and again.
  MemberReconciler::OnLeft on_left;
  // Shard 0 has no quorum any more, or has it back; on its loop.
  QuorumReporter::OnQuorum on_quorum;
  // As Detours::Parts::on_broken_link, on the loop of shard 0.
  std::function<void(NodeId node, NodeId via)> on_broken_link;
  // Another node asks for this one's report by a detour; on the loop of shard 0.
  std::function<void(const std::string& request, ForwardServer::Reply)> on_report_request;
  // The standby has taken over from this cluster, so the node must store that and stop
  // (members/standbys.h). On the loop of shard 0, perhaps more than once.
  std::function<void(NodeId standby)> on_fenced;
  // As PeerLoop::Parts::step.
  std::function<void(ShardId, PeerMessage)> step;
};

class ClusterAssembly final : public NodePeers {
 public:
  struct Options {
    PeerLoop::Options loop;             // the incarnation is filled in
    LeaderDuties::Options duties;       // loop and self are filled in
    PlacementAgent::Options placement;  // self and incarnation are filled in
    // Its ways to the disk and the log; the rest is filled in.
    PlacementAgent::Parts placement_parts;
    PeerHooks hooks;
    // The table of members cannot be read: the node goes on with the one before. May be empty.
    std::function<void(const absl::Status&)> on_problem;
  };
  // The parts that are bound to one loop.
  struct LoopParts {
    Executor* executor = nullptr;
    std::unique_ptr<PeerLiveness> liveness = nullptr;
    std::unique_ptr<PeerLoop> peers = nullptr;
    std::unique_ptr<Detours> detours = nullptr;
    std::unique_ptr<LeaderDuties> duties = nullptr;
  };

  // REQUIRES: shard i runs on loops[i % loops.size()], and the replicas have not started.
  ClusterAssembly(Options options, const std::vector<Executor*>& loops, ReplicaAssembly* replicas,
                  Membership* membership);

  // Posts the members to each loop.
  void SetMembers(const Membership::View& view);

  const std::vector<LoopParts>& loops() const { return loops_; }
  const LoopParts& LoopOf(ShardId shard) const { return loops_[shard.value() % loops_.size()]; }
  std::vector<ShardId> ShardsOf(size_t loop) const;
  PlacementAgent* placement() const { return placement_.get(); }
  // The owner keeps it up to date, and leaders avoid the nodes that are full.
  FullDisks* full_disks() { return &full_disks_; }

  // --- NodePeers.
  void Send(ShardId shard, PeerMessage message, std::shared_ptr<const PinnedState> state) override;
  void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
               Done done) override;
  NodeId NodeOf(ReplicaId replica) const override { return membership_->Get()->NodeOf(replica); }
  ReplicaId ReplicaOfNode(NodeId node) const override {
    return membership_->Get()->ReplicaOf(node);
  }
  void OnClusterRecord(const ClusterRecordRow& record) override;
  void OnOwnLeadership() override { placement_->OnLeadersChanged(); }

 private:
  void MakePlacementAgent();
  PeerLoop::Parts PeersParts(size_t index);
  Detours::Parts DetoursParts(size_t index);
  LeaderDuties::Parts DutiesParts(size_t index);

  const Options options_;
  ReplicaAssembly* const replicas_;
  Membership* const membership_;
  std::atomic<int64_t> next_balance_micros_ = 0;
  ReplicasInUse in_use_;
  FullDisks full_disks_;
  std::unique_ptr<PlacementAgent> placement_;
  std::vector<LoopParts> loops_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_CLUSTER_ASSEMBLY_H_
