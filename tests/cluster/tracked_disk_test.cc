#include "tests/cluster/tracked_disk.h"

#include "base/prng.h"
#include "gtest/gtest.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

// The crash loop failed when its first kill came before the server had loaded the library.
TEST(TrackedDiskTest, CutBeforeTheFirstStartTakesNothing) {
  const TemporaryDirectory directory;
  TrackedDisk disk(directory.path(), "libpowercut.so", Syncs::kKept);
  Prng random(1);
  const auto report = disk.Cut(&random);
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_EQ(report->syncs, 0u);
}

}  // namespace
}  // namespace holdfast::testing
