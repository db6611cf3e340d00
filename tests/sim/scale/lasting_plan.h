// The faults of one run of the `lasting` profile. None of them ever heals.
//
// The plan leaves most shards a healthy, connected majority, and may stop the others. It is drawn
// from the seed once the cluster runs, because it depends on where the shards are.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_SCALE_LASTING_PLAN_H_
#define HOLDFAST_TESTS_SIM_SCALE_LASTING_PLAN_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/plan.h"

namespace holdfast::sim::scale {

enum class Illness : uint8_t {
  // The node still runs, and must serve its clients through the others.
  kHungDisk,
  kCrawlingDisk,
  kFullDisk,
  // Its clients go to other nodes.
  kBrokenDisk,  // EIO, so the process exits
  kPowerCut,
  kPaused,
  kStuttering,  // runs only for moments
  kIsolated,
  kCount,
};

inline bool StillServes(Illness illness) { return illness <= Illness::kFullDisk; }

struct BrokenLink {
  enum class Kind : uint8_t {
    kSilent,        // drops all packets
    kRefused,       // both nodes fail to connect
    kRefusedOneWay  // only `from` does
  };
  NodeId from = {};
  NodeId to = {};
  Kind kind = Kind::kSilent;
};

struct LastingPlan {
  enum class Kind : uint8_t {
    kMinority,   // sick nodes and broken links
    kSlowDisks,  // all disks are equally slow, or all stand still for a while
    kOldNodes,   // a broken link in an idle cluster whose nodes relay nothing
  };
  Kind kind = Kind::kMinority;
  std::map<NodeId, Illness> sick = {};
  std::vector<BrokenLink> links = {};
  int64_t slow_by = 0;  // each operation of a slow disk
  std::vector<ShardId> healthy = {};
  std::vector<ShardId> stopped = {};  // have no healthy majority
};

Shape DrawLastingShape(uint64_t seed);
// At least one shard stays healthy.
LastingPlan DrawLastingPlan(Cluster& cluster, Prng& random);

std::string Describe(const LastingPlan& plan);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_LASTING_PLAN_H_
