// What an operator does to the cluster, through the calls that the daemon's services make.
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_OPERATOR_H_
#define HOLDFAST_TESTS_SIM_SCALE_OPERATOR_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "server/cluster/members/member_change.h"
#include "server/cluster/placement/placement_change.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/plan.h"

namespace holdfast::sim::scale {

class Operator {
 public:
  explicit Operator(Cluster* cluster)
      : cluster_(cluster), world_(cluster->world()), random_(cluster->shape().seed ^ 0x09e7) {}

  // REQUIRES: the deed is one of the operator's.
  void Do(const Act& act);
  // These are tried until they succeed.
  void Insist(const MemberChange& change, const std::function<void(const MembersView&)>& then);
  void Add(MemberState as);
  // REQUIRES: the node is invited.
  void Join(Node* node);
  void Remove(Node* node);
  // REQUIRES: the node is down, and has a new disk.
  void Replace(Node* node);
  // From now on, undoes drains and removes the dead if too few nodes can take a leaver's shards.
  void MakeRoomForLeavers();
  // Later steps of what has begun are left out, except for changes of the members.
  void Retire() { has_retired_ = true; }

  // No change of the members is under way.
  bool is_idle() const { return pending_ == 0; }

 private:
  struct Attempt {
    MemberChange change;
    std::function<void(const MembersView&)> then;
    int64_t next_try_at = 0;
    bool has_succeeded = false;
  };

  void Try(const std::shared_ptr<Attempt>& attempt);
  // One try.
  void Change(const PlacementChange& change);
  void Later(int64_t span, std::function<void()> what);
  void Bounce(Prng& random);
  void PinBackWhenMoved(const PinChange& away, const std::vector<NodeId>& home);
  void Transfer(Prng& random);

  Cluster* const cluster_;
  World& world_;
  Prng random_;
  uint32_t added_ = 0;
  int pending_ = 0;
  bool has_retired_ = false;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_OPERATOR_H_
