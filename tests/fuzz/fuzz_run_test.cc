// A short run of the fuzzer against one node, always from the same seed.

#include "tests/fuzz/fuzz_run.h"

#include "gtest/gtest.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

TEST(FuzzRun, NoNodeEndsWhateverIsSent) {
  constexpr uint64_t kItems = 100;
  TemporaryDirectory directory;
  const auto report = RunFuzz({.binary = BuiltFile("server/holdfast"),
                               .descriptors = BuiltFile("proto/holdfast/v1/v1_descriptor_set.pb"),
                               .directory = directory.path(),
                               .calls_per_second = 100,
                               .duration = absl::Seconds(8),
                               .items_min = kItems,
                               .seed = 1});
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->problem, "");
  // It must have got beyond the validation of requests.
  EXPECT_GE(report->items_done, kItems) << report->summary;
  EXPECT_GE(report->items_refused, kItems) << report->summary;
}

}  // namespace
}  // namespace holdfast::testing
