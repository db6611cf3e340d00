// Decides which node leads each shard that this node leads now: spreads the leaders over the
// cluster, and hands all of them over when this node leaves or its disk is sick or nearly full.
//
// leader_balancer.h has the rules. This class adds when and how often leadership may move.
//
// Thread-safety: loop-bound with the shards. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_LEADER_PLACEMENT_H_
#define HOLDFAST_SERVER_CLUSTER_LEADER_PLACEMENT_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/types.h"
#include "replication/node/group.h"
#include "replication/raft/core.h"
#include "server/cluster/members/full_disks.h"
#include "server/cluster/members/leader_balancer.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/peer_liveness.h"

namespace holdfast {

class LeaderPlacement {
 public:
  // `balance_after_micros`: this node must have led for so long, and the other been up for so long.
  // `next_balance_micros`: of the node; before that moment no leader is moved for balance.
  LeaderPlacement(int64_t balance_after_micros, const PeerLiveness* peers, const FullDisks* disks,
                  std::atomic<int64_t>* next_balance_micros)
      : balance_after_micros_(balance_after_micros),
        peers_(peers),
        disks_(disks),
        next_balance_micros_(next_balance_micros) {}

  // No shard is handed to these nodes.
  void SetSickNodes(std::set<NodeId> nodes) { sick_ = std::move(nodes); }
  // Hands the shard to any node that can take over, because this node's disk is sick.
  void Evacuate(ShardId shard, Group* group, const raft::Status& status, const MembersView& members,
                int64_t now_micros);
  // Hands the shard to the node whose turn it is, if it is another's, and without delay if this
  // node's disk is nearly full. `status`: of `group`, which leads. Times are monotonic.
  // `planned`: as PlacementTable::LeaderForBalance.
  void Balance(ShardId shard, Group* group, const raft::Status& status, const MembersView& members,
               std::optional<NodeId> planned, int64_t now_micros);
  // This node does not lead the shard.
  void Forget(ShardId shard) { leads_since_.erase(shard); }

  // Hands the shard to the node that can take over best, because this one leaves. If that node does
  // not take over, the next call asks another one.
  void HandOver(ShardId shard, Group* group, const MembersView& members, int64_t now_micros);

 private:
  // False if no other node with room can take the shard now.
  bool MoveToRoom(ShardId shard, Group* group, const raft::Status& status,
                  const MembersView& members, int64_t now_micros);
  void MoveUrgently(ShardId shard, Group* group, ReplicaId to, int64_t now_micros);
  std::vector<Candidate> Candidates(const raft::Status& status, const MembersView& members,
                                    int64_t up_for_micros, int64_t now_micros) const;

  const int64_t balance_after_micros_;
  const PeerLiveness* const peers_;
  const FullDisks* const disks_;
  std::atomic<int64_t>* const next_balance_micros_;
  // When this node was first seen to lead the shard, or last tried to hand it over.
  std::map<ShardId, int64_t> leads_since_;
  std::map<ShardId, int64_t> next_urgent_move_micros_;
  std::set<NodeId> sick_;
  std::map<ShardId, ReplicaId> successors_;  // that HandOver asked last; 0: none was left
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_LEADER_PLACEMENT_H_
