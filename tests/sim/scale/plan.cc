#include "tests/sim/scale/plan.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "base/prng.h"

namespace holdfast::sim::scale {
namespace {

struct DeedRow {
  const char* name;
  uint32_t seeds_per_100;  // that have it
  uint32_t count_max;
  int64_t lasts_max;
};

// In the order of Deed.
constexpr std::array kDeeds = std::to_array<DeedRow>({
    {"episode", 0, 0, 0},
    {"add a node", 30, 2, 0},
    {"remove a node", 20, 1, 0},
    {"drain a node", 35, 2, 10 * kSecond},
    {"bounce a shard", 55, 3, 0},
    {"set the replicas", 30, 2, 0},
    {"fidget", 30, 2, 2 * kSecond},
    {"transfer a leadership", 70, 8, 0},
    {"fill a disk", 15, 2, 8 * kSecond},
    {"crash", 50, 5, 3 * kSecond},
    {"cut the power", 25, 3, 6 * kSecond},
    {"kill a zone", 20, 1, 7 * kSecond},
    {"kill for good", 15, 1, 0},
    {"replace a disk", 15, 1, 2 * kSecond},
    {"set a trap", 50, 5, 2 * kSecond},
    {"pause", 25, 3, 6 * kSecond},
    {"stall a loop", 25, 6, kSecond},
    {"slow a disk", 30, 3, 6 * kSecond},
    {"fail a disk's writes", 20, 3, 4 * kSecond},
    {"isolate", 35, 3, 7 * kSecond},
    {"lose a worker", 25, 1, 0},
    {"split in halves", 20, 2, 5 * kSecond},
    {"cut a pair", 20, 6, 7 * kSecond},
    {"break connections", 30, 6, 0},
    {"lose messages", 25, 2, 5 * kSecond},
    {"delay messages", 25, 2, 4 * kSecond},
    {"echo messages", 45, 2, 20 * kSecond},
});
static_assert(kDeeds.size() == static_cast<size_t>(Deed::kCount));

template <class T>
T OneOf(Prng& random, const std::vector<T>& choices) {
  return choices[random.Below(choices.size())];
}

Shape DrawShape(uint64_t seed, Prng& random) {
  return {.seed = seed,
          .founders = OneOf<uint32_t>(random, {5, 5, 5, 6, 6, 6, 7, 7, 8, 9, 10, 12}),
          .spares = 2,
          .zones = OneOf<uint32_t>(random, {0, 3, 3, 4}),
          .shards = OneOf<uint32_t>(random, {2, 3, 3, 4, 4, 6}),
          .replicas = OneOf<uint32_t>(random, {3, 3, 3, 5}),
          .loops = OneOf<uint32_t>(random, {1, 2}),
          .beginning = OneOf<Beginning>(random, {Beginning::kUnplaced, Beginning::kWished,
                                                 Beginning::kPlaced, Beginning::kPlaced}),
          .repair_after = OneOf<int64_t>(random, {2 * kSecond, 5 * kSecond}),
          .delay_max = OneOf<int64_t>(random, {300, 2'000, 8'000}),
          .write_max = OneOf<int64_t>(random, {300, 2'000, 10'000}),
          .save_max = OneOf<int64_t>(random, {2'000, 30'000, 400'000}),
          .flush_every = OneOf<int64_t>(random, {kSecond, 5 * kSecond}),
          .keep_bytes = OneOf<uint64_t>(random, {0, 2'000, 1 << 20})};
}

// Faults come before `faults_end`, and the operator acts all the time.
void DrawDeed(Deed deed, Prng& random, Plan* plan) {
  const DeedRow& row = kDeeds[static_cast<size_t>(deed)];
  const int64_t end = deed >= Deed::kCrash ? plan->faults_end : plan->end;
  if (end == 0 || !random.Chance(row.seeds_per_100, 100)) return;
  for (uint64_t left = random.Between(1, row.count_max); left > 0; --left) {
    Act act = {.at = DrawUpTo(random, end),
               .deed = deed,
               .lasts = DrawUpTo(random, row.lasts_max),
               .seed = random.Next()};
    if (deed == Deed::kLoseWorker) {
      act.lasts = kLostAfter + 2 * kSecond;
      act.at = 2 * kSecond + DrawUpTo(random, end - act.lasts - 2 * kSecond);
    }
    act.lasts = std::min(act.lasts, end - act.at);
    plan->acts.push_back(act);
  }
}

}  // namespace

Plan DrawPlan(uint64_t seed) {
  Prng random(seed);
  Plan plan = {.shape = DrawShape(seed, random)};
  const bool has_faults = random.Chance(4, 5);
  plan.faults_end = has_faults ? 8 * kSecond + DrawUpTo(random, 8 * kSecond) : 0;
  plan.end = has_faults ? plan.faults_end + 8 * kSecond : 18 * kSecond;
  for (size_t deed = 1; deed < kDeeds.size(); ++deed) {
    DrawDeed(static_cast<Deed>(deed), random, &plan);
  }
  if (plan.shape.beginning == Beginning::kUnplaced) {
    plan.acts.push_back({.at = 2 * kSecond + DrawUpTo(random, 4 * kSecond),
                         .deed = Deed::kSetReplicas,
                         .seed = random.Next()});
  }
  for (int64_t at = kSecond; at < plan.end; at += DrawUpTo(random, 1'500 * kMillisecond)) {
    plan.acts.push_back({.at = at, .seed = random.Next()});
  }
  plan.shape.echoes = std::ranges::count(plan.acts, Deed::kEcho, &Act::deed) > 0;
  std::ranges::stable_sort(plan.acts, {}, &Act::at);
  return plan;
}

std::string Describe(const Shape& shape) {
  constexpr std::array kBeginnings = {"unplaced", "with a wish", "placed"};
  return absl::StrCat(shape.founders, " nodes of ", shape.loops, " loops in ", shape.zones,
                      " zones, ", shape.shards, " shards of ", shape.replicas, " replicas, begins ",
                      kBeginnings[static_cast<size_t>(shape.beginning)], "; microseconds: message ",
                      shape.delay_max, ", write ", shape.write_max, ", save ", shape.save_max,
                      "; keeps ", shape.keep_bytes, " bytes of log");
}

std::string Describe(const Act& act) {
  return absl::StrCat(kDeeds[static_cast<size_t>(act.deed)].name,
                      act.lasts == 0 ? "" : absl::StrCat(" for ", act.lasts / kMillisecond, " ms"));
}

}  // namespace holdfast::sim::scale
