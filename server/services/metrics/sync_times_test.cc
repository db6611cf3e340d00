#include "server/services/metrics/sync_times.h"

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

MonotonicTime AtSecond(double second) { return MonotonicTime() + absl::Seconds(second); }

TEST(SyncTimes, ASyncHangsAfterFiveSeconds) {
  EXPECT_FALSE(SyncTimes().Hang(AtSecond(100)));
  const SyncTimes times = {.began = AtSecond(100)};
  EXPECT_FALSE(times.Hang(AtSecond(104.9)));
  EXPECT_TRUE(times.Hang(AtSecond(105)));
}

TEST(SyncTimes, SlowSyncsDoNotAddUp) {
  const SyncTimes times = {
      .began = AtSecond(100), .last = absl::Seconds(4), .last_ended = AtSecond(100)};
  EXPECT_FALSE(times.Hang(AtSecond(104)));
}

TEST(SyncTimes, AHangLastsThroughTheNextSync) {
  const SyncTimes times = {
      .began = AtSecond(100.2), .last = absl::Seconds(6), .last_ended = AtSecond(100)};
  for (const double now : {100.2, 102.0, 106.0}) EXPECT_TRUE(times.Hang(AtSecond(now))) << now;
}

TEST(SyncTimes, AHangEndsWhenTheLogIsIdle) {
  SyncTimes times = {.last = absl::Seconds(6), .last_ended = AtSecond(100)};
  EXPECT_TRUE(times.Hang(AtSecond(100.5)));
  EXPECT_FALSE(times.Hang(AtSecond(101)));
  times.began = AtSecond(200);
  EXPECT_FALSE(times.Hang(AtSecond(201)));
}

// A process that was stopped during a sync took its disk for sick when it resumed.
TEST(SyncTimes, APauseOfTheProcessIsNoHang) {
  SyncTimes times = {.began = AtSecond(100), .resumed = AtSecond(160)};
  EXPECT_FALSE(times.Hang(AtSecond(160)));
  EXPECT_TRUE(times.Hang(AtSecond(165)));
  times = {.last = absl::Seconds(60), .last_ended = AtSecond(160.1), .resumed = AtSecond(160)};
  EXPECT_FALSE(times.Hang(AtSecond(161)));
}

}  // namespace
}  // namespace holdfast
