#include "server/daemon/stop_limit.h"

#include <sys/wait.h>
#include <unistd.h>

#include <iostream>

#include "absl/synchronization/notification.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Stops long before one limit, and then outlives another. Writes each step to standard error.
void StopTwiceInTime() {
  constexpr absl::Duration kShortLimit = absl::Milliseconds(100);
  {
    const StopLimit limit(absl::Hours(1));
    absl::Notification().WaitForNotificationWithTimeout(kShortLimit);
  }
  std::cerr << "not early;";
  { const StopLimit limit(kShortLimit); }
  std::cerr << "stopped;";
  absl::Notification().WaitForNotificationWithTimeout(3 * kShortLimit);
  std::cerr << "survived;";
  _exit(0);
}

TEST(StopLimitDeathTest, AStopInTimeIsNotDisturbed) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  // A stalled process may miss the short limit. But once it has stopped, it must survive.
  const auto has_exited = [](int status) { return WIFEXITED(status); };
  EXPECT_EXIT(StopTwiceInTime(), has_exited, "not early;(stopped;survived;)?$");
}

TEST(StopLimitDeathTest, AStopThatHangsEndsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        StopLimit limit(absl::Milliseconds(50));
        limit.WaitFor("what never comes");
        absl::Notification().WaitForNotification();
      },
      testing::ExitedWithCode(1), "");
}

}  // namespace
}  // namespace holdfast
