#include "server/cluster/moves/placement_catalog.h"

#include "gtest/gtest.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

class PlacementCatalogTest : public testing::Test {
 protected:
  PlacementCatalogTest() { node_.Start(); }

  PlacementCatalog::Entry Read() {
    const Answer<absl::StatusOr<PlacementCatalog::Entry>> answer;
    const PlacementCatalog catalog(&node_.loop(), &node_.router());
    node_.OnLoop([&] { catalog.Read(answer.Done()); });
    return node_.Await(answer).value();
  }
  absl::Status Write(const PlacementCatalog::Entry& read, const PlacementTable& table) {
    const Answer<absl::Status> answer;
    const PlacementCatalog catalog(&node_.loop(), &node_.router());
    node_.OnLoop([&] { catalog.Write(read, table, answer.Done()); });
    return node_.Await(answer);
  }

  TestNode node_{{.overlay_bytes_max = 16 << 20}};
};

TEST_F(PlacementCatalogTest, SecondWriterOfOneReadIsRefused) {
  for (uint64_t version = 1; version <= 2; ++version) {
    const PlacementCatalog::Entry read = Read();
    EXPECT_EQ(Write(read, {.version = version}), absl::OkStatus());
    EXPECT_TRUE(absl::IsAborted(Write(read, {.version = 9})));
    EXPECT_EQ(Read().table.version, version);
  }
}

TEST_F(PlacementCatalogTest, TableOfSeveralPagesGrowsAndShrinks) {
  PlacementRow row;
  for (uint64_t n = 1; n <= 32; ++n) row.voters.emplace_back(n << 58);
  PlacementTable large = {.version = 1};
  large.rows.resize(kPlacementRowsMax, row);
  ASSERT_EQ(Write(Read(), large), absl::OkStatus());
  const PlacementCatalog::Entry read = Read();
  EXPECT_GT(read.pieces * kCatalogValueBytesMax, kRowPageBytesMax + kCatalogValueBytesMax);
  EXPECT_TRUE(read.table == large);
  EXPECT_EQ(Write(read, {.version = 2}), absl::OkStatus());
  EXPECT_EQ(Read().pieces, 1);
}

TEST_F(PlacementCatalogTest, NeverWritesATableThatCannotBeRead) {
  EXPECT_TRUE(absl::IsInternal(Write(Read(), {.version = 1, .rows = {{}}})));
  EXPECT_EQ(Read().pieces, 0);
}

}  // namespace
}  // namespace holdfast
