#include "queue/tables/outbox.h"

#include <optional>
#include <string_view>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(LaneName, TellsItsKindAndItsQueues) {
  struct Case {
    std::string_view name;
    LaneKind kind;
    std::string_view target_queue;
    std::string_view source_queue;
  };
  for (const Case& lane :
       {Case{">a b", LaneKind::kJobs, "a", "b"}, Case{">*a #0", LaneKind::kChildren, "a", ""},
        Case{">#12 b", LaneKind::kResults, "", "b"}, Case{">#1 #3", LaneKind::kResults, "", ""},
        Case{">! b", LaneKind::kEnding, "", "b"}, Case{">!! b", LaneKind::kEnding, "", "b"},
        Case{">a #0", LaneKind::kJobs, "a", ""}, Case{">! #3", LaneKind::kEnding, "", ""}}) {
    SCOPED_TRACE(lane.name);
    const LaneEnds ends = ParseLaneName(lane.name).value_or(LaneEnds());
    EXPECT_EQ(LaneName(ends), lane.name);
    EXPECT_EQ(ends.kind(), lane.kind);
    EXPECT_EQ(ends.target_queue(), lane.target_queue);
    EXPECT_EQ(ends.source_queue(), lane.source_queue);
  }
}

TEST(LaneName, OtherEndsAreRefused) {
  for (const std::string_view name : {">*a b", ">* #0", ">**a #0", "># b", ">#01 b", ">#1x b",
                                      ">#4294967296 b", ">!!! b", ">! !", ">a *b", ">!", "a b"}) {
    EXPECT_FALSE(ParseLaneName(name).has_value()) << name;
  }
}

TEST(LaneName, EachEndBelongsToOneShard) {
  EXPECT_EQ(ShardOfLaneEnd(ShardEnd(ShardId(12)), 16), ShardId(12));
  EXPECT_EQ(ShardOfLaneEnd("mail", 16), ShardOfQueue("mail", 16));
  EXPECT_EQ(ShardOfLaneEnd(ChildrenTarget("mail"), 16), ShardOfQueue("mail", 16));
}

}  // namespace
}  // namespace holdfast
