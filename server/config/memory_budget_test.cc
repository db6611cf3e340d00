#include "server/config/memory_budget.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

MemoryBudget BudgetOfFlags(std::vector<const char*> flags, uint64_t cgroup_mib = 0) {
  flags.insert(flags.begin(), "serve");
  return PlanMemory(ParseServe(static_cast<int>(flags.size()), flags.data()).config.value(),
                    {.cgroup_bytes = cgroup_mib << 20, .cores = 64});
}

bool WarnsOnlyOf(const MemoryBudget& budget, const std::string& text) {
  return budget.warnings.size() == 1 && budget.warnings[0].find(text) != std::string::npos;
}

TEST(PlanMemory, NoLimitOrALargeCgroupKeepsTheDefaults) {
  for (const MemoryBudget& budget :
       {BudgetOfFlags({}), BudgetOfFlags({"--memory=none"}, 256), BudgetOfFlags({}, 16384)}) {
    EXPECT_EQ(budget.block_cache_bytes, 64u << 20);
    EXPECT_EQ(budget.hot_jobs, 400'000u);
    EXPECT_EQ(budget.unflushed_bytes, 12u << 20);
    EXPECT_EQ(budget.in_flight_bytes, 128u << 20);
    EXPECT_EQ(budget.in_flight_commands, 100'000u);
    EXPECT_EQ(budget.grpc_bytes, 256u << 20);
    EXPECT_EQ(budget.loops, 16u);
    EXPECT_FALSE(budget.is_tight);
    EXPECT_TRUE(budget.warnings.empty());
  }
}

TEST(PlanMemory, TheFlagAndTheCgroupGiveTheSameSizes) {
  for (const MemoryBudget& budget :
       {BudgetOfFlags({"--memory=256MiB"}), BudgetOfFlags({"--memory=256Mi"}, 512),
        BudgetOfFlags({}, 256), BudgetOfFlags({"--memory=auto"}, 256)}) {
    EXPECT_EQ(budget.total_bytes, 256u << 20);
    EXPECT_EQ(budget.block_cache_bytes, 16u << 20);
    EXPECT_EQ(budget.hot_jobs, 65'536u);
    EXPECT_EQ(budget.in_flight_bytes, 32u << 20);
    EXPECT_EQ(budget.peer_send_bytes, 16u << 20);
    EXPECT_EQ(budget.loops, 2u);
    EXPECT_EQ(budget.readers, 2u);
    EXPECT_EQ(budget.compactions, 1u);
    EXPECT_TRUE(budget.is_tight);
    EXPECT_TRUE(budget.warnings.empty());
  }
}

TEST(PlanMemory, ThreadsGrowWithTheCores) {
  struct Case {
    uint32_t cores;
    uint64_t loops;
    uint64_t readers;
    uint64_t compactions;
  };
  for (const Case& c : {Case{0, 1, 2, 1}, Case{2, 1, 2, 1}, Case{4, 2, 2, 1}, Case{8, 4, 4, 2},
                        Case{64, 16, 8, 4}}) {
    const MemoryBudget budget = PlanMemory(ServeConfig(), {.cores = c.cores});
    EXPECT_EQ(budget.loops, c.loops) << c.cores;
    EXPECT_EQ(budget.readers, c.readers) << c.cores;
    EXPECT_EQ(budget.compactions, c.compactions) << c.cores;
    EXPECT_EQ(budget.flushers, c.compactions) << c.cores;
  }
}

TEST(PlanMemory, FlagsSetTheFlushersAndCompactions) {
  EXPECT_EQ(BudgetOfFlags({"--memory=256MiB"}).flushers, 1u);
  const MemoryBudget budget = BudgetOfFlags({"--memory=1GiB", "--flushers=7", "--compactions=3"});
  EXPECT_EQ(budget.flushers, 7u);
  EXPECT_EQ(budget.compactions, 3u);
}

TEST(PlanMemory, TheFlagCanEnlargeTheCache) {
  EXPECT_EQ(BudgetOfFlags({"--memory=8GiB"}).block_cache_bytes, 512u << 20);
  EXPECT_TRUE(WarnsOnlyOf(BudgetOfFlags({"--memory=8GiB"}, 512), "cgroup allows 512MiB"));
}

TEST(PlanMemory, AnExplicitFlagWinsEvenAtItsDefault) {
  EXPECT_EQ(BudgetOfFlags({"--max-hot-jobs=400000"}, 128).hot_jobs, 400'000u);
  EXPECT_EQ(BudgetOfFlags({"--max-in-flight-bytes=1M"}, 128).in_flight_bytes, 1u << 20);
  for (const std::string flag :
       {"--max-hot-jobs=400000", "--unflushed-bytes=12M", "--max-in-flight-bytes=128M",
        "--max-in-flight-commands=100000", "--max-connections=100000", "--loops=8"}) {
    EXPECT_TRUE(WarnsOnlyOf(BudgetOfFlags({flag.c_str()}, 128), flag.substr(0, flag.find('='))));
  }
}

TEST(PlanMemory, ConnectionsCountByTheirSize) {
  EXPECT_EQ(BudgetOfFlags({}, 384).connections, 32'768u);
  EXPECT_EQ(BudgetOfFlags({}, 384).grpc_connections, 12'288u);
  EXPECT_EQ(BudgetOfFlags({"--tls-dir=certs"}, 384).connections, 4096u);
  EXPECT_EQ(BudgetOfFlags({"--max-connections=50000"}, 384).grpc_connections, 50'000u);
}

TEST(PlanMemory, ATinyCgroupGetsTheSmallestSizes) {
  const MemoryBudget budget = BudgetOfFlags({}, 32);
  EXPECT_EQ(budget.unflushed_bytes, BudgetOfFlags({}, 128).unflushed_bytes);
  EXPECT_TRUE(WarnsOnlyOf(budget, "needs 128MiB"));
}

TEST(PlanMemory, TheLargestJobFitsEveryBuffer) {
  const MemoryBudget budget = BudgetOfFlags({"--max-body-bytes=64M"}, 128);
  EXPECT_GT(budget.in_flight_bytes / 8 * 7, 65u << 20);
  EXPECT_GT(budget.grpc_bytes / 2, 65u << 20);
  EXPECT_GT(budget.http_bytes / 8 * 7, 97u << 20);
  EXPECT_TRUE(WarnsOnlyOf(budget, "--max-body-bytes"));
}

}  // namespace
}  // namespace holdfast
