// The replicas of all loops, as seen from the loop of shard 0. It posts tables and claims to them,
// and gathers their facts.
//
// Bounds: one look at a time, and a pause after each that grows with the number of replicas.
// Thread-safety: loop-bound to the loop of shard 0. The constructor and the first Follow may run on
// any thread. Ownership: it outlives the tasks of all loops.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_NODE_REPLICAS_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_NODE_REPLICAS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/local_replica.h"
#include "server/cluster/moves/loop_replicas.h"
#include "server/cluster/moves/paced_task.h"
#include "server/cluster/moves/ping_codec.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

class NodeReplicas {
 public:
  struct Parts {
    std::vector<PlacedShardParts> shards = {};
    // The result of a look, ascending. `version` is what SetVersion said before the look began.
    std::function<void(uint64_t version, LoopReplicas::Seen)> on_seen = nullptr;
    std::function<void(ShardId)> on_drop = nullptr;  // on the shard's loop; may be empty
  };

  NodeReplicas(NodeId self, Parts parts);

  void Follow(const std::shared_ptr<const PlacementTable>& table, const Membership::View& members);
  void SetVersion(uint64_t version) { version_ = version; }
  // Tells the shards' finders how the node's claims differ from its last ones.
  void SetClaims(NodeId node, ReplicaId replica, const std::vector<LedShard>& leads);

  // Looks soon. `done` runs after on_seen, and may be nullptr.
  void Look(Task done = nullptr);
  size_t waiting() const { return waiting_.size(); }
  // No look begins before this call.
  void Start();
  // Runs the tasks that wait for a look. The loops no longer touch their shards.
  void Stop();

 private:
  void BeginLook();
  void OnSeen(LoopReplicas::Seen seen);

  const Parts parts_;
  Executor* const loop_;
  std::vector<std::unique_ptr<LoopReplicas>> loops_;
  std::map<NodeId, std::vector<LedShard>> claims_;
  uint64_t version_ = 0;
  bool is_running_ = false;

  PacedTask look_;
  bool is_wanted_ = false;
  std::vector<Task> waiting_;  // for the next look
  // Of the look in progress.
  size_t loops_left_ = 0;
  uint64_t seen_version_ = 0;
  LoopReplicas::Seen seen_;
  std::vector<Task> served_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_NODE_REPLICAS_H_
