// What happens in one run of the `standby` profile. It is drawn from the seed before the run.
//
// The founders are the *home* region and its voters. The spares are the other region, and join as
// standbys.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_PLAN_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/scale/plan.h"
#include "tests/sim/scale/world.h"

namespace holdfast::sim::scale {

// Standbys that join at once are protected by then.
inline constexpr int64_t kStandbyFaultsBegin = 8 * kSecond;

// The faults that Deed lacks.
enum class Mishap : uint8_t {
  // Of a node in the other region.
  kCrash,
  kPowerCut,
  kPause,
  kCutOff,
  kSlowDisk,
  kHungDisk,
  kFullDisk,
  kStalledStream,  // of one shard
  kSlowStream,
  kRecoveringStream,  // stalls, and then stays slow for a while
  kNewDisk,
  kStranger,  // another cluster takes its address for good
  kRemoval,
  // Of the home region.
  kFrozenLeader,   // pauses while it is cut off, so it wakes up without knowing its successor
  kLostResponses,  // connections break between a delivery and its response
  kBlackout,
  kCount,
};

struct Blow {
  int64_t at = 0;
  Mishap mishap = Mishap::kCrash;
  int64_t lasts = 0;  // may be kForGood
  uint64_t seed = 0;  // chooses the rest, such as the node
};

// Times count from the beginning of a phase.
struct Troubles {
  std::vector<Act> acts = {};
  std::vector<Blow> blows = {};
};

struct SwitchOverPlan {
  Troubles troubles = {};
  bool is_hasty = false;  // the operator demotes without waiting for the promotions
  bool has_rush = false;  // shard 0 logs over a hundred entries a second until they are done
  bool returns = false;
};

enum class Finale : uint8_t { kNone, kSwitchOver, kFailover };

struct StandbyPlan {
  Shape shape = {};
  std::vector<int64_t> joins = {};  // when each spare is added
  Troubles troubles = {};           // from kStandbyFaultsBegin
  int64_t faults_end = 0;           // all faults that pass have passed by then
  bool probes_barriers = false;
  Finale finale = Finale::kNone;
  // The first spares, which the finale needs. No fault of theirs lasts.
  uint32_t successors = 0;
  SwitchOverPlan switch_over = {};
};

StandbyPlan DrawStandbyPlan(uint64_t seed);

// The longest round trip between the regions.
int64_t RoundTripOf(const Shape& shape);

std::string Describe(const StandbyPlan& plan);
std::string Describe(const Blow& blow);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_STANDBY_PLAN_H_
