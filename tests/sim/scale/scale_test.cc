// The profiles of many nodes: no promise is broken, and the faults that they are for have happened.
//
// HOLDFAST_SEEDS=A..B chooses the seeds of `placement`.

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>

#include "tests/sim/run_result.h"
#include "tests/sim/scale/lasting_run.h"
#include "tests/sim/scale/placement_run.h"
#include "tests/sim/scale/plan.h"
#include "tests/sim/seed_pool.h"

namespace holdfast::sim::scale {
namespace {

RunStats RunProfile(const char* profile, const SeedRun& run, SeedRange seeds) {
  RunStats stats;
  RunSeeds(run, seeds, 2, [&stats, profile](uint64_t seed, const RunResult& result) {
    stats.Add(result.stats);
    if (!result.violation.has_value()) return true;
    ADD_FAILURE() << "tools/sim --profile " << profile << " --seeds " << seed << ": "
                  << result.violation->rule << ": " << result.violation->what;
    return false;
  });
  EXPECT_EQ(stats.runs, seeds.last - seeds.first + 1);
  return stats;
}

TEST(Placement, NoPromiseIsBroken) {
  SeedRange seeds = {1, 60};
  const char* const text = std::getenv("HOLDFAST_SEEDS");
  if (text != nullptr && *text != '\0') {
    ASSERT_TRUE(ParseSeeds(text, &seeds)) << text;
  }
  const RunStats stats = RunProfile(
      "placement", [](uint64_t seed) { return RunPlacement(DrawPlan(seed), nullptr); }, seeds);
  std::printf("%s\n", Describe(stats).c_str());
  for (const uint64_t common :
       {stats.acknowledged, stats.reads, stats.answered_waits, stats.completes, stats.calm_calls,
        stats.lease_notices, stats.replica_moves, stats.drops, stats.crashes}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare : {stats.returns, stats.trapped_crashes, stats.lost_nodes,
                              stats.snapshots, stats.wiped_disks, stats.failed_writes}) {
    EXPECT_GT(rare, 0u);
  }
}

TEST(LastingFaults, WorkGoesOn) {
  const RunStats stats =
      RunProfile("lasting", [](uint64_t seed) { return RunLasting(seed, nullptr); }, {1, 100});
  std::printf("%s\n", Describe(stats).c_str());
  EXPECT_GT(stats.acknowledged, stats.runs);
  for (const uint64_t faults : {stats.sick_nodes, stats.partitions, stats.stopped_shards}) {
    EXPECT_GT(faults, 10u);
  }
}

}  // namespace
}  // namespace holdfast::sim::scale
