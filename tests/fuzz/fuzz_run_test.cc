// A short run of the fuzzer against one node, always from the same seed.

#include "tests/fuzz/fuzz_run.h"

#include "gtest/gtest.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

TEST(FuzzRun, NoNodeEndsWhateverIsSent) {
  TemporaryDirectory directory;
  const auto report =
      RunFuzz({.binary = BuiltFile("server/holdfast"),
               .descriptors = {BuiltFile("proto/holdfast/v1/v1_descriptor_set.pb"),
                               BuiltFile("proto/holdfast/basic/v1/basic_descriptor_set.pb")},
               .directory = directory.path(),
               .calls_per_second = 100,
               .duration = absl::Seconds(8),
               .items_min = 101,
               .takeovers_min = 1,
               .seed = 1});
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->problem, "");
  // It must have got beyond the validation of requests.
  EXPECT_GT(report->items_done, 100u) << report->summary;
  EXPECT_GT(report->items_refused, 100u) << report->summary;
  EXPECT_GT(report->takeovers, 0u) << report->summary;
}

}  // namespace
}  // namespace holdfast::testing
