#include "tests/sim/scale/standby/standby_plan.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/prng.h"

namespace holdfast::sim::scale {
namespace {

constexpr int64_t kDistanceMin = 10 * kMillisecond;
constexpr int64_t kDistanceMax = 150 * kMillisecond;

// In the order of Mishap.
constexpr std::array kMishapNames = {"crash a standby",
                                     "cut a standby's power",
                                     "pause a standby",
                                     "cut off a standby",
                                     "slow a standby's disk",
                                     "hang a standby's disk",
                                     "fill a standby's disk",
                                     "stall a stream",
                                     "slow a stream",
                                     "stall and then slow a stream",
                                     "replace a standby's disk",
                                     "give a standby's address to another cluster",
                                     "remove a standby",
                                     "freeze a leader",
                                     "lose the responses to deliveries",
                                     "cut the home region's power"};
static_assert(kMishapNames.size() == static_cast<size_t>(Mishap::kCount));

template <class T>
T AnyOf(Prng& random, const std::vector<T>& choices) {
  return choices[random.Below(choices.size())];
}

Shape DrawStandbyShape(uint64_t seed, Finale finale, Prng& random) {
  const bool is_placed = finale != Finale::kSwitchOver && random.Chance(1, 3);
  Shape shape = {
      .seed = seed,
      .founders = is_placed ? AnyOf<uint32_t>(random, {4, 5}) : AnyOf<uint32_t>(random, {1, 3, 3}),
      .spares = finale == Finale::kSwitchOver ? AnyOf<uint32_t>(random, {1, 2, 3, 3})
                                              : AnyOf<uint32_t>(random, {1, 1, 1, 2, 2, 3}),
      .shards = AnyOf<uint32_t>(random, {2, 2, 3}),
      .loops = AnyOf<uint32_t>(random, {1, 2}),
      .beginning = is_placed ? Beginning::kPlaced : Beginning::kUnplaced,
      .repair_after = AnyOf<int64_t>(random, {5 * kSecond, 600 * kSecond}),
      .write_max = AnyOf<int64_t>(random, {300, 2'000}),
      .flush_every = AnyOf<int64_t>(random, {kSecond, 5 * kSecond}),
      .keep_bytes = AnyOf<uint64_t>(random, {0, 2'000, 1 << 20})};
  for (uint32_t i = 0; i < shape.shards; ++i) {
    shape.distances.push_back(kDistanceMin + DrawUpTo(random, kDistanceMax - kDistanceMin));
  }
  return shape;
}

// The faults end within `span`, except for those that last.
Troubles DrawTroubles(const Shape& shape, int64_t span, Prng& random) {
  using enum Mishap;
  Troubles troubles;
  for (uint64_t left = random.Between(1, 5); left > 0; --left) {
    const int64_t at = DrawUpTo(random, span);
    const auto mishap =
        AnyOf<Mishap>(random, {kCrash, kPowerCut, kPause, kCutOff, kSlowDisk, kHungDisk, kFullDisk,
                               kNewDisk, kStalledStream, kStalledStream, kSlowStream, kSlowStream,
                               kRecoveringStream, kRecoveringStream, kRecoveringStream,
                               kFrozenLeader, kLostResponses, kLostResponses, kBlackout});
    const int64_t lasts = DrawUpTo(random, mishap < kFrozenLeader ? 10 * kSecond : 4 * kSecond);
    troubles.blows.push_back({at, mishap, std::min(lasts, span - at), random.Next()});
  }
  for (uint64_t left = random.Chance(1, 4) ? 0 : random.Between(1, 6); left > 0; --left) {
    const int64_t at = DrawUpTo(random, span);
    const auto deed = AnyOf<Deed>(
        random, {Deed::kTransfer, Deed::kTransfer, Deed::kTransfer, Deed::kCrash, Deed::kPowerCut,
                 Deed::kPause, Deed::kSlowDisk, Deed::kIsolate, Deed::kHalves, Deed::kCutPair,
                 Deed::kBreak, Deed::kBreak, Deed::kLoss, Deed::kDelay});
    const int64_t lasts = deed == Deed::kBreak ? 0 : DrawUpTo(random, 4 * kSecond);
    troubles.acts.push_back({at, deed, std::min(lasts, span - at), random.Next()});
  }
  for (uint64_t left = random.Chance(1, 2) ? random.Between(1, 2) : 0; left > 0; --left) {
    const auto mishap =
        AnyOf<Mishap>(random, {kCrash, kPowerCut, kPause, kCutOff, kSlowDisk, kHungDisk, kFullDisk,
                               kSlowStream, kStranger, kStranger, kRemoval});
    troubles.blows.push_back({DrawUpTo(random, span), mishap, kForGood, random.Next()});
  }
  if (shape.founders > 1 && random.Chance(1, 5)) {
    troubles.acts.push_back({DrawUpTo(random, span), Deed::kKillForGood, 0, random.Next()});
  }
  return troubles;
}

SwitchOverPlan DrawSwitchOver(Prng& random) {
  SwitchOverPlan plan = {.is_hasty = random.Chance(1, 2),
                         .has_rush = random.Chance(1, 5),
                         .returns = random.Chance(1, 5)};
  if (plan.has_rush || random.Chance(1, 3)) return plan;
  using enum Mishap;
  // The first one delays a promotion.
  for (const int64_t latest : {300 * kMillisecond, 6 * kSecond}) {
    if (random.Chance(1, 3)) continue;
    plan.troubles.blows.push_back({DrawUpTo(random, latest),
                                   AnyOf<Mishap>(random, {kCrash, kPowerCut, kPause, kCutOff}),
                                   DrawUpTo(random, 7 * kSecond), random.Next()});
  }
  for (uint64_t left = random.Below(3); left > 0; --left) {
    plan.troubles.acts.push_back(
        {DrawUpTo(random, 7 * kSecond),
         AnyOf<Deed>(random, {Deed::kCrash, Deed::kPause, Deed::kIsolate, Deed::kBreak}),
         DrawUpTo(random, 3 * kSecond), random.Next()});
  }
  return plan;
}

}  // namespace

StandbyPlan DrawStandbyPlan(uint64_t seed) {
  constexpr std::array kFinales = {Finale::kNone, Finale::kNone, Finale::kSwitchOver,
                                   Finale::kFailover};
  Prng random(seed);
  StandbyPlan plan = {.finale = kFinales[seed % kFinales.size()]};
  plan.shape = DrawStandbyShape(seed, plan.finale, random);
  const int64_t span = (plan.finale == Finale::kNone ? 14 : 4) * kSecond;
  plan.faults_end = kStandbyFaultsBegin + span;
  plan.troubles = DrawTroubles(plan.shape, span, random);
  plan.probes_barriers = random.Chance(1, 3);
  if (plan.probes_barriers && plan.finale == Finale::kNone) {
    plan.troubles.blows.push_back(
        {DrawUpTo(random, span / 2), Mishap::kFrozenLeader, 2 * kSecond, random.Next()});
  }
  for (int64_t i = 0; i < plan.shape.spares; ++i) {
    plan.joins.push_back(random.Chance(1, 5) ? kStandbyFaultsBegin + DrawUpTo(random, span / 2)
                                             : 1'500 * kMillisecond + i * 100 * kMillisecond);
  }
  if (plan.finale == Finale::kFailover) plan.successors = 1;
  if (plan.finale == Finale::kSwitchOver) {
    plan.successors = plan.shape.spares == 3 ? 3 : 1;
    plan.switch_over = DrawSwitchOver(random);
    if (plan.switch_over.has_rush) plan.shape.distances[0] = kDistanceMax;
  }
  return plan;
}

int64_t RoundTripOf(const Shape& shape) { return 2 * std::ranges::max(shape.distances); }

std::string Describe(const StandbyPlan& plan) {
  constexpr std::array kFinaleNames = {"no finale", "a switch-over", "a failover"};
  return absl::StrCat(Describe(plan.shape), "; ", plan.shape.spares, " standbys at distances ",
                      absl::StrJoin(plan.shape.distances, ", "), "; ",
                      kFinaleNames[static_cast<size_t>(plan.finale)]);
}

std::string Describe(const Blow& blow) {
  return absl::StrCat(
      kMishapNames[static_cast<size_t>(blow.mishap)], " for ",
      blow.lasts == kForGood ? "good" : absl::StrCat(blow.lasts / kMillisecond, " ms"));
}

}  // namespace holdfast::sim::scale
