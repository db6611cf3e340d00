// The replicas of one loop: makes them follow the placement table, and describes them.
//
// It polls the replicas whose rows are open, so that the planner hears at once when a move ends.
//
// Bounds: a poll looks at 64 replicas, in turn.
// Thread-safety: loop-bound, except for the constructor and loop().
// Ownership: it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_LOOP_REPLICAS_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_LOOP_REPLICAS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/local_replica.h"
#include "server/cluster/moves/paced_task.h"
#include "server/cluster/moves/ping_codec.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

class LoopReplicas {
 public:
  struct Parts {
    Executor* loop = nullptr;
    std::map<ShardId, PlacedShardParts> shards = {};
    std::function<void()> on_change = nullptr;  // a polled replica differs from the last Look
    std::function<void(ShardId)> on_drop = nullptr;
  };
  struct Seen {
    std::vector<ReplicaFacts> replicas = {};
    std::vector<LedShard> leads = {};
  };

  LoopReplicas(NodeId self, Parts parts);

  Executor* loop() const { return parts_.loop; }

  void Follow(std::shared_ptr<const PlacementTable> table, Membership::View members);
  // Also brings the roles up to date with the groups. REQUIRES: Follow was called.
  Seen Look();
  void Stop() { stopped_ = true; }

 private:
  struct Kept {
    LocalReplica replica;
    std::optional<ReplicaFacts> seen = std::nullopt;
  };

  // Returns true if it has changed.
  bool UpdateStanding();
  void Steer(LocalReplica* replica);
  void Poll();

  const Parts parts_;
  std::vector<Kept> kept_;
  std::shared_ptr<const PlacementTable> table_;
  Membership::View members_;
  LocalReplica::Standing standing_;
  int64_t learner_until_micros_ = 0;
  bool stopped_ = false;

  PacedTask poll_;
  std::vector<size_t> moving_;  // places in kept_
  size_t turn_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_LOOP_REPLICAS_H_
