// What is done to a cluster in one run of the `placement` profile. It is drawn from the seed before
// the run, and any action can be left out.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_SCALE_PLAN_H_
#define HOLDFAST_TESTS_SIM_SCALE_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

// A node that is silent for so long loses its leases. The daemon waits longer.
inline constexpr int64_t kLostAfter = 4 * kSecond;

enum class Beginning : uint8_t {
  kUnplaced,  // every node keeps every shard
  kWished,    // as with `serve --replicas`
  kPlaced,    // as after a restore
};

// What does not change during a run.
struct Shape {
  uint64_t seed = 0;
  uint32_t founders = 5;
  uint32_t spares = 0;  // nodes that can be added
  uint32_t zones = 0;
  uint32_t shards = 1;
  uint32_t replicas = 3;
  uint32_t loops = 1;  // of each node
  Beginning beginning = Beginning::kPlaced;
  int64_t repair_after = 5 * kSecond;
  int64_t delay_max = 500;   // of a message
  int64_t write_max = 500;   // of a write to the log
  int64_t save_max = 5'000;  // of storing a table
  int64_t flush_every = kSecond;
  uint64_t keep_bytes = 1 << 20;  // of the log, for followers
  bool echoes = false;            // the links keep some messages for Deed::kEcho
  // If not empty, the spares are in another region. A message of each shard takes so long to cross.
  std::vector<int64_t> distances = {};
};

enum class Deed : uint8_t {
  kEpisode,  // of clients
  // The operator's. These are no faults, so calls must succeed meanwhile.
  kAdd,
  kRemove,
  kDrain,
  kBounce,  // pins a shard away from a node, and then back
  kSetReplicas,
  kFidget,  // changes a setting many times, to race with the planner
  kTransfer,
  kFillDisk,  // the node reports little free space
  // Faults.
  kCrash,
  kPowerCut,  // a crash that breaks no connection at once
  kKillZone,
  kKillForGood,
  kReplaceDisk,
  kTrap,  // the next node that takes a certain step crashes
  kPause,
  kStallLoop,
  kSlowDisk,
  kFullDisk,  // writes to the log and saves of tables fail
  kIsolate,
  kLoseWorker,  // isolates a node with a lease until it is declared lost
  kHalves,
  kCutPair,
  kBreak,  // all connections of a node
  kLoss,
  kDelay,
  kEcho,  // Raft messages come again, also much later
  kCount,
};

struct Act {
  int64_t at = 0;
  Deed deed = Deed::kEpisode;
  int64_t lasts = 0;
  uint64_t seed = 0;  // chooses the rest, such as the node
};

struct Plan {
  Shape shape = {};
  int64_t faults_end = 0;  // all faults that pass have passed by then
  int64_t end = 0;
  std::vector<Act> acts = {};  // by time
};

Plan DrawPlan(uint64_t seed);

std::string Describe(const Shape& shape);
std::string Describe(const Act& act);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_PLAN_H_
