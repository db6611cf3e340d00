// The home region is cut off or loses its power, a standby takes over with a fence, and the region
// returns. The new cluster is a model that only rejects handshakes. A fenced node takes up to 3 s
// to stop.
//
//   no other node is fenced                  than those of a cluster whose standby has taken over
//   a fenced node never leads again          unless a leader that has not stopped yet hands over
//   a starting node waits for its standbys   for 10 s, before it leads
//   the fence stops every old node           that can reach the standby
//
// The first rule holds from the constructor on.
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_FAILOVER_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_FAILOVER_H_

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/prng.h"
#include "base/types.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/standby/standby_faults.h"

namespace holdfast::sim::scale {

class Failover {
 public:
  Failover(Cluster* cluster, const StandbyFaults* faults);

  // Runs the world until the old cluster has stopped. REQUIRES: all faults that pass have passed.
  void Run(Node* standby);

 private:
  void CutPower(int64_t span);
  void OnFenced(NodeId node);
  void OnLeaderStart(NodeId node, ShardId shard);

  Cluster* const cluster_;
  World& world_;
  const StandbyFaults* const faults_;
  Prng random_;
  int64_t took_over_at_ = kForGood;
  std::map<NodeId, int64_t> fenced_at_;
  std::set<std::pair<NodeId, ShardId>> handed_over_;  // its last campaign was for a hand-over
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_FAILOVER_H_
