// Each fault once, in short; tools/chaos does it at length.
//
// Where network namespaces are not permitted this says SKIPPED and names the faults that are left
// out; the others are done on loopback.

#include <cstdlib>
#include <iostream>

#include "absl/time/clock.h"
#include "gtest/gtest.h"
#include "tests/cluster/chaos/chaos_run.h"
#include "tests/cluster/chaos/group_load.h"
#include "tests/cluster/chaos/push_load.h"
#include "tests/cluster/chaos/result_load.h"
#include "tests/cluster/chaos/sandbox.h"
#include "tests/cluster/chaos/sqs_load.h"
#include "tests/cluster/chaos/takeover_checkers.h"
#include "tests/cluster/chaos/travel_load.h"
#include "tests/cluster/chaos/workflow_load.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

NetworkKind network = NetworkKind::kNamespaces;

class ChaosTest : public ::testing::Test {
 protected:
  ChaosTest() {
    // Another one each time, printed, unless HOLDFAST_SEED asks for one again.
    const char* const asked = std::getenv("HOLDFAST_SEED");
    options_.seed = asked != nullptr ? std::strtoull(asked, nullptr, 10)
                                     : static_cast<uint64_t>(absl::ToUnixMicros(absl::Now()));
    options_.binary = BuiltFile("server/holdfast");
    options_.preload = BuiltFile("tests/support/powercut/libpowercut.so");
    options_.directory = directory_.path();
    options_.network = network;
    if (network == NetworkKind::kNamespaces) options_.clock_library = kClockLibrary;
    options_.fault_length_max = absl::Seconds(2);
  }

  Verdict Run() {
    std::cout << "HOLDFAST_SEED=" << options_.seed << std::endl;
    absl::StatusOr<Verdict> verdict = RunChaos(options_);
    EXPECT_TRUE(verdict.ok()) << verdict.status();
    if (!verdict.ok()) return {};
    std::cout << verdict->Table() << std::endl;
    return *std::move(verdict);
  }
  void ExpectPromisesKept(const Verdict& verdict) {
    EXPECT_TRUE(verdict.violations.empty()) << verdict.BrokenRules();
    EXPECT_GT(verdict.enqueued, 0u);
    EXPECT_GT(verdict.deleted, 0u);
    EXPECT_GT(verdict.states_compared, 0u);
    for (const auto& [name, count] : verdict.faults) EXPECT_EQ(count, 1) << name;
  }
  void ExpectEveryFeatureChecked(const Verdict& verdict) {
    EXPECT_FALSE(verdict.checked.empty());
    for (const auto& [name, count] : verdict.checked) EXPECT_GT(count, 0u) << name;
  }

  TemporaryDirectory directory_;
  ChaosOptions options_;
};

TEST_F(ChaosTest, EachFaultOnceLosesNothingAcknowledged) {
  options_.left_out = {// The tests below have these.
                       "kill one", "kill a majority", "kill all", "disk not mounted", "stop one",
                       "transfers", "rolling restart",
                       // These are part of other faults. Of three nodes, a half is one.
                       "pause one", "ring", "clock step", "cut in halves"};
  const Verdict verdict = Run();
  ExpectPromisesKept(verdict);
  ExpectEveryFeatureChecked(verdict);
  for (const char* kind :
       {kGroupJobsChecked, kChainStepsChecked, kBatchesChecked, kLettersChecked, kMovedJobsChecked,
        kBackupsChecked, kResultsChecked, kPushedJobsChecked, kReturnedEventsChecked,
        kSqsFifoChecked, kWorkflowsChecked, kFlowWaitsChecked, kTakeoversChecked}) {
    EXPECT_TRUE(verdict.checked.contains(kind)) << kind;
  }
  EXPECT_GT(verdict.by_beanstalkd, 0u);
  EXPECT_GT(verdict.durations.measured, 0);
  EXPECT_LT(verdict.by_beanstalkd, verdict.acknowledged);
  EXPECT_GT(verdict.unknown, 0u) << "the faults came at quiet moments and prove nothing";
  EXPECT_GT(verdict.writes_cut, 0u) << "the power cuts took nothing away and prove nothing";
}

TEST_F(ChaosTest, AFullDiskLosesNothingAcknowledged) {
  options_.kinds = {"disk", "kill"};
  options_.small_disk_bytes = network == NetworkKind::kNamespaces ? 768 << 20 : 0;
  ExpectPromisesKept(Run());
}

TEST_F(ChaosTest, StopsTransfersAndRevocationsStrandAndChargeNoJob) {
  options_.one_attempt = true;
  const Verdict verdict = Run();
  EXPECT_TRUE(verdict.violations.empty()) << verdict.BrokenRules();
  ExpectEveryFeatureChecked(verdict);
}

TEST_F(ChaosTest, MovesAndLostZonesLoseNothingAcknowledged) {
  options_.nodes = 6;
  options_.replicas = 3;
  options_.shards = 4;
  options_.clients = {1, 1, 1, 1, 1};
  options_.kinds = {"move", "zone"};
  options_.length = absl::Seconds(15);
  const Verdict verdict = Run();
  EXPECT_TRUE(verdict.violations.empty()) << verdict.BrokenRules();
  EXPECT_GT(verdict.deleted, 0u);
  EXPECT_GT(verdict.states_compared, 0u);
}

// The control: were syncs not needed for the tests above to pass, they would prove nothing.
TEST_F(ChaosTest, WithSyncsIgnoredLossesAreFound) {
  options_.control = true;
  options_.length = absl::Seconds(10);
  const Verdict verdict = Run();
  EXPECT_GT(verdict.enqueued, 0u);
  EXPECT_GT(verdict.CountOf("nothing acknowledged is lost"), 0);
}

}  // namespace
}  // namespace holdfast::testing

int main(int argc, char** argv) {
  if (const absl::Status entered = holdfast::testing::EnterSandbox(); !entered.ok()) {
    std::cout << "SKIPPED: partitions, clock steps and full disks: " << entered << std::endl;
    holdfast::testing::network = holdfast::testing::NetworkKind::kLoopback;
  }
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
