// Carries out the faults of the `standby` profile, and knows which standbys are well.
//
// A standby's fault does not end the cluster's calm, because no client may notice it.
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_FAULTS_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_FAULTS_H_

#include <cstdint>
#include <map>

#include "base/prng.h"
#include "base/types.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/faults.h"
#include "tests/sim/scale/operator.h"
#include "tests/sim/scale/standby/standby_plan.h"

namespace holdfast::sim::scale {

class StandbyFaults {
 public:
  // `successors`: as in StandbyPlan.
  StandbyFaults(Cluster* cluster, Clients* clients, Operator* admin, uint32_t successors);

  // Their times count from now.
  void Schedule(const Troubles& troubles);
  bool have_all_begun() const { return world_.now() > last_at_; }
  // The target has just committed a transfer.
  void OnDelivered(ShardId source, ShardId target);

  // Whether the node has run, and had time to catch up after its own faults, by `since`.
  bool IsWell(NodeId node, int64_t since) const;
  bool HasLastingFault(NodeId node) const;
  // It will never sync another entry.
  bool IsDead(NodeId node) const { return cluster_->node(node).fate() == Node::Fate::kDead; }

 private:
  void Do(const Act& act);
  void Do(const Blow& blow);
  void StrikeHome(const Blow& blow, Prng& random);
  // nullptr: none runs that may have this fault.
  Node* ChooseStandby(const Blow& blow, Prng& random) const;
  void StrikeStandby(const Blow& blow, Node* node, Prng& random);
  void JamStream(const Blow& blow, NodeId node, Prng& random);
  void CrashFor(int64_t span, Node* node, Links::Exit exit);
  void CutOff(NodeId node, int64_t span);
  void PauseFor(int64_t span, Node* node);
  // A voter starts in `span`. If it must then wait for a standby, the calm comes later.
  void AllowForStart(int64_t span);

  Cluster* const cluster_;
  World& world_;
  Operator* const admin_;
  Faults home_faults_;
  const uint32_t successors_;
  std::map<NodeId, int64_t> troubled_until_;
  int64_t last_at_ = 0;
  int64_t loses_responses_until_ = 0;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_FAULTS_H_
