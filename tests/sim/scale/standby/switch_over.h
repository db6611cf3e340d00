// Promotes standbys and demotes the voters, as `cluster switchover` does or a hasty operator may.
//
//   promotions come first       no shard demotes a voter before all successors vote in it
//   a hand-over has its time    in calm, no leader abandons one
//   a switch-over ends          within 20 s of calm, under load and beside faults that last
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_SWITCH_OVER_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_SWITCH_OVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "base/types.h"
#include "server/cluster/members/member_change.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/operator.h"
#include "tests/sim/scale/standby/standby_plan.h"
#include "tests/sim/scale/standby/traffic.h"

namespace holdfast::sim::scale {

class SwitchOver {
 public:
  SwitchOver(Cluster* cluster, Operator* admin, Traffic* traffic)
      : cluster_(cluster), world_(cluster->world()), admin_(admin), traffic_(traffic) {}

  // Runs the world until `successors` are the only voters. False: a rule is broken.
  bool Run(const std::vector<NodeId>& successors, const SwitchOverPlan& plan);

 private:
  struct HandOver {
    Term term;
    int64_t began = 0;
  };

  bool Change(MemberChange::Kind kind, NodeId node);
  bool Await(const char* what, const std::function<bool()>& is_done);
  bool AwaitAllShards(const char* what, bool (SwitchOver::*is_done)(ShardId) const);
  size_t CountVoters(ShardId shard, const std::vector<NodeId>& nodes) const;
  bool HasPromoted(ShardId shard) const;
  bool HasSwitched(ShardId shard) const;
  void Watch();
  void WatchHandOver(ShardId shard);

  Cluster* const cluster_;
  World& world_;
  Operator* const admin_;
  Traffic* const traffic_;
  std::vector<NodeId> successors_;
  std::vector<NodeId> old_voters_;
  int64_t began_ = -1;  // -1: none has begun
  std::map<ShardId, HandOver> hand_overs_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_SWITCH_OVER_H_
