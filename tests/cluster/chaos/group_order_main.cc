// group_order HOLDFAST [--full]
//
// Checks the strict order of groups on three nodes, while workers fail jobs and leaders are killed.
// The short run is a test. --full has 1,000 groups, 64 workers and 10 kills. HOLDFAST_SEED repeats
// the workers' choices. Exit code 0: the order held; 1: it did not; 2: the run could not be done.

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "tests/cluster/chaos/cluster.h"
#include "tests/cluster/chaos/group_load.h"
#include "tests/cluster/chaos/verdict.h"
#include "tests/cluster/workload.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

struct OrderRunSize {
  int groups = 0;
  int workers = 0;
  int kills = 0;
  uint64_t deletes_per_leader = 0;
};
constexpr OrderRunSize kShortOrderRun = {50, 16, 2, 200};
constexpr OrderRunSize kFullOrderRun = {1000, 64, 10, 5000};

absl::Status AwaitMoreDeletes(const GroupLoad& load, uint64_t deletes) {
  const uint64_t goal = load.deleted() + deletes;
  if (WaitUntil([&] { return load.deleted() >= goal; })) return absl::OkStatus();
  return absl::DeadlineExceededError(
      absl::StrCat("the workers deleted only ", load.deleted(), " of ", goal, " jobs"));
}

absl::StatusOr<GroupLoad::Result> RunWithKilledLeaders(const ClusterOptions& options,
                                                       const OrderRunSize& size, uint64_t seed) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Cluster> cluster, Cluster::Start(options));
  RETURN_IF_ERROR(cluster->AwaitHealthy(kWaitPatience));
  GroupLoad load({.addresses = cluster->Addresses(),
                  .seed = seed,
                  .queues = 1,
                  .groups = size.groups,
                  .workers = size.workers,
                  .groups_per_call = size.groups / 10,
                  .backlog_max = static_cast<uint64_t>(size.groups) * 8});
  RETURN_IF_ERROR(load.Start());
  RETURN_IF_ERROR(AwaitMoreDeletes(load, size.deletes_per_leader));
  for (int kills = 0; kills < size.kills; ++kills) {
    ASSIGN_OR_RETURN(const int leader, cluster->Leader());
    std::cout << "killing node " << leader + 1 << " after " << load.deleted() << " jobs\n";
    cluster->Kill({leader});
    RETURN_IF_ERROR(AwaitMoreDeletes(load, size.deletes_per_leader));
    RETURN_IF_ERROR(cluster->Heal());
    RETURN_IF_ERROR(cluster->AwaitHealthy(kWaitPatience));
  }
  GroupLoad::Result result = load.Finish();
  RETURN_IF_ERROR(cluster->AwaitEqualReplicas(kWaitPatience));
  result.violations.insert(result.violations.end(), cluster->violations().begin(),
                           cluster->violations().end());
  return result;
}

int CheckGroupOrder(const std::string& binary, const OrderRunSize& size) {
  const char* const asked = std::getenv("HOLDFAST_SEED");
  const uint64_t seed =
      asked != nullptr ? std::strtoull(asked, nullptr, 10) : static_cast<uint64_t>(NowMicros());
  TemporaryDirectory directory;
  std::cout << "HOLDFAST_SEED=" << seed << ", data in " << directory.path() << std::endl;
  ClusterOptions options;
  options.binary = binary;
  options.directory = directory.path();
  options.network = NetworkKind::kLoopback;
  options.shards = 1;  // So each kill hits the queue's leader.
  absl::StatusOr<GroupLoad::Result> result = RunWithKilledLeaders(options, size, seed);
  if (!result.ok()) {
    directory.Keep();
    std::cout << result.status() << "\n";
    return 2;
  }
  for (const auto& [name, count] : result->checked) std::cout << count << " " << name << "\n";
  Verdict verdict;
  verdict.violations = result->violations;
  std::cout << verdict.BrokenRules() << verdict.violations.size() << " violations\n";
  if (verdict.violations.empty()) return result->checked[kGroupFailuresChecked] > 0 ? 0 : 2;
  directory.Keep();
  return 1;
}

}  // namespace
}  // namespace holdfast::testing

int main(int argc, char** argv) {
  namespace testing = holdfast::testing;
  const bool is_full = argc == 3 && std::string_view(argv[2]) == "--full";
  if ((argc != 2 && !is_full) || argv[1][0] == '-') {
    std::cerr << "usage: group_order HOLDFAST [--full]\n";
    return 2;
  }
  return testing::CheckGroupOrder(argv[1],
                                  is_full ? testing::kFullOrderRun : testing::kShortOrderRun);
}
