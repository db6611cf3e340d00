// What a node does regularly for the shards of one loop that it leads: ends the leases of dead
// nodes, keeps the groups' members as the table says, and lets the right node lead.
//
//   every 0.25 s ─▶ for each shard ─▶ QuorumReporter            is there a quorum?
//                         ├─────────▶ Group, LeaderClient       whose disk is failing?
//                         │ leads here
//                         ├─────────▶ Shard::ExpireDeadNodes    which nodes are dead?
//                         ├─────────▶ MemberReconciler          which nodes are members?
//                         ├─────────▶ ShardMover                the same, if the shard is placed
//                         └─────────▶ LeaderPlacement           which node should lead?
//
// Thread-safety: loop-bound, except for the constructor and AwaitStandbys. Ownership: what Parts
// points to outlives it.

#ifndef HOLDFAST_SERVER_CLUSTER_LEADER_DUTIES_H_
#define HOLDFAST_SERVER_CLUSTER_LEADER_DUTIES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "replication/raft/core.h"
#include "server/cluster/leader_placement.h"
#include "server/cluster/members/full_disks.h"
#include "server/cluster/members/member_reconciler.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/members/replicas_in_use.h"
#include "server/cluster/moves/placement_agent.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/cluster/shard_mover.h"
#include "server/cluster/status/quorum_reporter.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/leader_table.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class LeaderDuties {
 public:
  struct Options {
    size_t loop = 0;  // index among the node's loops
    NodeId self;
    // How often the shards are looked at. 0: never.
    int64_t balance_every_micros = 250'000;
    // Leadership moves for balance if the leader has led, and the other node been up, for so long.
    int64_t balance_after_micros = 5'000'000;
    // A node of which this loop has heard nothing for so long, while it ran and led, is dead. > 0.
    int64_t lost_after_micros = 10'000'000;
  };
  struct ShardParts {
    Group* group = nullptr;
    Shard* shard = nullptr;
    LeaderClient* leader_client = nullptr;
  };
  struct Parts {
    Executor* executor = nullptr;
    std::map<ShardId, ShardParts> shards;  // of this loop
    PeerLiveness* peers = nullptr;         // of this loop
    // Of the node.
    const LeaderTable* leaders = nullptr;
    const FullDisks* disks = nullptr;
    const PlacementAgent* placement = nullptr;
    ReplicasInUse* in_use = nullptr;
    std::atomic<int64_t>* next_balance_micros = nullptr;  // see LeaderPlacement
    MemberReconciler::OnLeft on_left;
    QuorumReporter::OnQuorum on_quorum;
    std::function<void()> on_round;  // may be empty
  };

  LeaderDuties(const Options& options, Parts parts);

  // Keeps the groups from campaigning until the standbys of `members` have responded, or for 10 s
  // from the start of the duties (members/standbys.h). REQUIRES: the groups have not started.
  void AwaitStandbys(const MembersView& members);
  // A standby has taken over: the groups never campaign again.
  void Fence();

  // The first call starts the duties.
  void SetMembers(Membership::View members);

  // This node leaves: hands each shard that it leads to the node that can take over best, and ends
  // all other duties. May be called again.
  void HandOver();

 private:
  enum class Phase : uint8_t { kIdle, kRunning, kLeaving };

  void Run();
  void RunFor(ShardId shard, const ShardParts& parts, int64_t now);
  void SetAmbitions(Group::Ambition ambition);
  bool AwaitsStandbys(int64_t now) const;
  void NoteDisks(const ClusterFacts& facts);
  void AvoidFailingDisks(ShardId shard, const ShardParts& parts, int64_t now);
  void ReportEmptied(int64_t now);
  void ExpectFollowers(const raft::Status& status, int64_t now);
  void ExpireDeadNodes(ShardId id, Shard* shard);

  const Options options_;
  const Parts parts_;
  std::map<ShardId, const Group*> groups_;  // of parts_
  Membership::View members_;
  std::shared_ptr<const PlacementTable> table_;  // of the present round
  bool is_sick_ = false;
  std::set<NodeId> failing_;  // the nodes with a sick disk, and other nodes with a full one
  int64_t next_report_micros_ = 0;
  Phase phase_ = Phase::kIdle;
  int64_t started_micros_ = 0;
  bool awaits_standbys_ = false;
  bool is_fenced_ = false;
  std::map<ShardId, int64_t> listens_since_;  // shards that are led here; as PeerLiveness::now()
  QuorumReporter quorums_;
  MemberReconciler reconciler_;
  ShardMover mover_;
  LeaderPlacement placement_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_LEADER_DUTIES_H_
