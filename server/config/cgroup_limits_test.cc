#include "server/config/cgroup_limits.h"

#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr char kUnifiedMount[] = "30 23 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n";

uint64_t LimitOfTree(const std::string& mounts, const std::string& groups,
                     std::map<std::string, std::string> files,
                     decltype(&CgroupCores) read = CgroupMemoryBytes) {
  const std::string root = ::testing::TempDir() + "/cgroup_tree";
  std::filesystem::remove_all(root);
  files["/proc/self/mountinfo"] = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" + mounts;
  files["/proc/self/cgroup"] = groups;
  for (const auto& [path, text] : files) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text << "\n";
  }
  return read(root);
}

TEST(CgroupMemory, TheLowestLimitOfTheAncestorsCounts) {
  EXPECT_EQ(LimitOfTree(kUnifiedMount, "0::/a/b:c/d",
                        {{"/cg/a/memory.max", "300"},
                         {"/cg/a/b:c/memory.max", "200"},
                         {"/cg/a/b:c/d/memory.max", "max"},
                         {"/cg/a/other/memory.max", "100"}}),
            200u);
  EXPECT_EQ(LimitOfTree(kUnifiedMount, "0::/a",
                        {{"/cg/a/memory.max", "300"}, {"/cg/a/memory.high", "250"}}),
            250u);
}

TEST(CgroupMemory, ANamespaceShowsItsGroupAtTheTop) {
  EXPECT_EQ(LimitOfTree(kUnifiedMount, "0::/", {{"/cg/memory.max", "300"}}), 300u);
  EXPECT_EQ(LimitOfTree(kUnifiedMount, "0::/../outside", {{"/cg/memory.max", "300"}}), 0u);
}

TEST(CgroupMemory, Version1BesideVersion2) {
  const std::string mounts =
      std::string(kUnifiedMount) + "31 23 0:27 / /m rw - cgroup cgroup rw,cpu,memory";
  const std::string groups = "5:pids:/b\n4:cpu,memory:/a\n0::/b";
  EXPECT_EQ(
      LimitOfTree(mounts, groups,
                  {{"/m/a/memory.limit_in_bytes", "300"}, {"/m/b/memory.limit_in_bytes", "100"}}),
      300u);
  EXPECT_EQ(LimitOfTree(mounts, groups, {{"/m/a/memory.limit_in_bytes", "9223372036854771712"}}),
            0u);
}

TEST(CgroupMemory, AContainerMountsOnlyItsOwnGroup) {
  const std::string mount = "31 23 0:27 /pod\\134x2d1 /my\\040m ro - cgroup cgroup rw,memory";
  const std::map<std::string, std::string> files = {
      {"/my m/memory.limit_in_bytes", "300"},
      {"/my m/memory.stat", "rss 5\nhierarchical_memory_limit 200"}};
  EXPECT_EQ(LimitOfTree(mount, "4:memory:/pod\\x2d1", files), 200u);
  EXPECT_EQ(LimitOfTree(mount, "4:memory:/pod\\x2d12", files), 0u);
}

TEST(CgroupMemory, WhatCannotBeReadIsNoLimit) {
  EXPECT_EQ(CgroupMemoryBytes(::testing::TempDir() + "/absent"), 0u);
  EXPECT_EQ(LimitOfTree("- cgroup2 a b", "0::/", {}), 0u);
  for (const char* text : {"max", "", "-1", "1x", "99999999999999999999999"}) {
    EXPECT_EQ(LimitOfTree(kUnifiedMount, "x\n0::\n0::/", {{"/cg/memory.max", text}}), 0u) << text;
  }
}

TEST(CgroupMemory, DamagedTablesGiveTheLimitOrNone) {
  const std::string bytes = " \n\\/:,-.047";
  std::mt19937 random(1);
  std::map<uint64_t, int> seen;
  for (int round = 0; round < 500; ++round) {
    std::string tables[] = {"31 23 0:27 /p\\040q /m ro - cgroup cgroup rw,memory", "4:memory:/p q"};
    for (int edit = 0; edit <= round % 3; ++edit) {
      std::string& table = tables[random() % 2];
      const size_t at = random() % table.size();
      table.erase(at, random() % 4);
      table.insert(at, 1, bytes[random() % bytes.size()]);
    }
    ++seen[LimitOfTree(tables[0], tables[1], {{"/m/memory.limit_in_bytes", "300"}})];
  }
  EXPECT_GT(seen[300], 0);
  EXPECT_EQ(seen[0] + seen[300], 500);
}

TEST(CgroupCpu, TheLowestQuotaIsRoundedUp) {
  const std::map<std::string, uint64_t> cores_by_quota = {
      {"1000 100000", 1},    {"200000 100000", 2}, {"125000 50000", 3},
      {"9000000 100000", 8}, {"max 100000", 8},    {"100000 0", 8},
      {"0 100000", 8},       {"100000", 8},        {"", 8}};
  for (const auto& [quota, cores] : cores_by_quota) {
    const std::map<std::string, std::string> files = {{"/cg/a/cpu.max", "800000 100000"},
                                                      {"/cg/a/b/cpu.max", quota}};
    EXPECT_EQ(LimitOfTree(kUnifiedMount, "0::/a/b", files, CgroupCores), cores) << quota;
  }
}

TEST(CgroupCpu, Version1HasAQuotaAndAPeriod) {
  const std::string mount = "31 23 0:27 / /c rw - cgroup cgroup rw,cpu,cpuacct";
  const std::map<std::string, std::string> files = {{"/c/cpu.cfs_quota_us", "-1"},
                                                    {"/c/cpu.cfs_period_us", "100000"},
                                                    {"/c/a/cpu.cfs_quota_us", "350000"},
                                                    {"/c/a/cpu.cfs_period_us", "100000"}};
  EXPECT_EQ(LimitOfTree(mount, "4:cpu,cpuacct:/a", files, CgroupCores), 4u);
  EXPECT_EQ(LimitOfTree(mount, "5:cpuset:/a\n4:cpu,cpuacct:/", files, CgroupCores), 0u);
}

}  // namespace
}  // namespace holdfast
