// Carries out a plan's faults. At most one node loses its disk, so no shard loses its majority.
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_FAULTS_H_
#define HOLDFAST_TESTS_SIM_SCALE_FAULTS_H_

#include <cstdint>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "tests/sim/scale/clients.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/operator.h"
#include "tests/sim/scale/plan.h"

namespace holdfast::sim::scale {

class Faults {
 public:
  // Nothing strikes after `end`.
  Faults(Cluster* cluster, Clients* clients, Operator* admin, int64_t end);

  // REQUIRES: the deed is a fault.
  void Do(const Act& act);

 private:
  struct Trap {
    Step step;
    int64_t lasts = 0;  // the crash
  };

  void Strike(const Act& act, Node* node, Prng& random);
  void Disconnect(const Act& act, NodeId node, Prng& random);
  void Crash(Node* node, Links::Exit exit, int64_t span);
  void LoseDisk(Deed deed, Node* node, int64_t span);
  void Isolate(NodeId node, int64_t span);
  void OnStep(Step step, NodeId node);

  Cluster* const cluster_;
  World& world_;
  Clients* const clients_;
  Operator* const admin_;
  const int64_t end_;
  Prng random_;
  std::vector<Trap> traps_;
  bool has_lost_disk_ = false;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_FAULTS_H_
