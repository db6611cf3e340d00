// A few seeds of the `standby` profile: no promise is broken, and each rule had something to judge.

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>

#include "tests/sim/run_result.h"
#include "tests/sim/scale/standby/standby_run.h"
#include "tests/sim/seed_pool.h"

namespace holdfast::sim::scale {
namespace {

TEST(Standby, NoPromiseIsBroken) {
  constexpr uint64_t kSeeds = 24;
  RunStats stats;
  const auto run = [](uint64_t seed) { return RunStandby(seed, nullptr); };
  RunSeeds(run, {1, kSeeds}, 1, [&stats](uint64_t seed, const RunResult& result) {
    stats.Add(result.stats);
    if (!result.violation.has_value()) return true;
    ADD_FAILURE() << "tools/sim --profile standby --seeds " << seed << ": "
                  << result.violation->rule << ": " << result.violation->what;
    return false;
  });
  std::printf("%s\n", Describe(stats).c_str());
  EXPECT_EQ(stats.runs, kSeeds);
  for (const uint64_t common : {stats.protected_acknowledgements, stats.unprotected_gaps,
                                stats.standby_lags, stats.standby_barriers, stats.timed_transfers,
                                stats.local_calls, stats.switch_over_calls, stats.arrivals}) {
    EXPECT_GT(common, kSeeds);
  }
  for (const uint64_t rare :
       {stats.skipping_transfers, stats.protected_standbys, stats.switch_overs,
        stats.far_hand_overs, stats.held_starts, stats.fenced_nodes, stats.false_fences,
        stats.sick_nodes, stats.crashes, stats.snapshots}) {
    EXPECT_GT(rare, 0u);
  }
}

}  // namespace
}  // namespace holdfast::sim::scale
