#include "replication/node/commit_ages.h"

#include <cstdint>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(CommitAges, EntryDatesFromTheSampleBeforeIt) {
  CommitAges ages(LogIndex(10), 1000);
  ages.Sample(LogIndex(20), 1200);
  ages.Sample(LogIndex(20), 1400);
  ages.Sample(LogIndex(30), 1600);
  EXPECT_EQ(ages.LackedSince(LogIndex(0)), 1000);
  EXPECT_EQ(ages.LackedSince(LogIndex(19)), 1000);
  EXPECT_EQ(ages.LackedSince(LogIndex(20)), 1400);
  EXPECT_EQ(ages.LackedSince(LogIndex(30)), 1600);
}

TEST(CommitAges, CommittedByCoversAllThatMayBeThatOld) {
  CommitAges ages(LogIndex(10), 1000);
  ages.Sample(LogIndex(20), 1200);
  ages.Sample(LogIndex(30), 1400);
  EXPECT_EQ(ages.CommittedBy(0, LogIndex(35)), LogIndex(10));
  EXPECT_EQ(ages.CommittedBy(1100, LogIndex(35)), LogIndex(20));
  EXPECT_EQ(ages.CommittedBy(1300, LogIndex(35)), LogIndex(30));
  EXPECT_EQ(ages.CommittedBy(1500, LogIndex(35)), LogIndex(35));
}

TEST(CommitAges, MergedSamplesNeverLowerAnAge) {
  constexpr uint64_t kLast = 1000;
  CommitAges ages(LogIndex(0), 0);
  for (uint64_t i = 1; i <= kLast; ++i) ages.Sample(LogIndex(i), static_cast<int64_t>(i));
  for (uint64_t match = 0; match <= kLast; ++match) {
    const auto exact = static_cast<int64_t>(match);
    ASSERT_LE(ages.LackedSince(LogIndex(match)), exact);
    if (match + 32 >= kLast) {
      ASSERT_EQ(ages.LackedSince(LogIndex(match)), exact);
    }
  }
}

}  // namespace
}  // namespace holdfast
