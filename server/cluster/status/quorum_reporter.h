// Notices shards of one loop that can have no leader, because too few of their voters are reached,
// and refuses their clients instead of keeping them waiting.
//
// Thread-safety: loop-bound with the shards. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_REPORTER_H_
#define HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_REPORTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/node/group.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/cluster/placement/placement_table.h"
#include "server/cluster/status/quorum_watch.h"
#include "server/engine/routing/leader_client.h"

namespace holdfast {

class QuorumReporter {
 public:
  // Shard 0 has no quorum any more, or has it back.
  using OnQuorum = std::function<void(const QuorumReport& report)>;

  // `on_quorum` may be empty.
  QuorumReporter(NodeId self, const Executor* executor, const PeerLiveness* peers,
                 OnQuorum on_quorum)
      : self_(self), executor_(executor), peers_(peers), on_quorum_(std::move(on_quorum)) {}

  // To be called regularly for each shard. `has_leader`: as far as this node knows. `now_micros`:
  // monotonic. `row`: nullptr unless the shard is placed.
  void Observe(ShardId shard, Group* group, LeaderClient* leader_client, bool has_leader,
               const MembersView& members, const PlacementRow* row, int64_t now_micros);

 private:
  QuorumWatch::View Look(const Group& group, const MembersView& members) const;
  QuorumWatch::View Look(const PlacementRow& row) const;
  QuorumWatch::View LookAt(const std::vector<NodeId>& voters) const;

  const NodeId self_;
  const Executor* const executor_;
  const PeerLiveness* const peers_;
  const OnQuorum on_quorum_;
  std::map<ShardId, QuorumWatch> watches_;  // of shards without a leader
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_STATUS_QUORUM_REPORTER_H_
