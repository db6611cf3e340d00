#include "server/auth/key_fetches.h"

#include <string>

#include "gtest/gtest.h"

namespace holdfast::auth {
namespace {

MonotonicTime FetchSecond(int second) { return MonotonicTime() + absl::Seconds(second); }

TEST(KeyFetches, UnknownKeysCauseOneFetchPerPause) {
  KeyFetches quiet(absl::Seconds(300));
  KeyFetches flooded(absl::Seconds(300));
  for (int second = 0; second < 3000; ++second) {
    EXPECT_TRUE(flooded.AskFor(std::to_string(second)));
    for (KeyFetches* fetches : {&quiet, &flooded}) {
      if (fetches->BeginIfDue(FetchSecond(second))) fetches->End(absl::OkStatus());
    }
  }
  EXPECT_EQ(quiet.ended(), 10u);
  EXPECT_EQ(flooded.ended(), 600u);
}

TEST(KeyFetches, OnlyALaterSuccessProvesThatAKeyIsAbsent) {
  KeyFetches fetches(absl::Seconds(300));
  ASSERT_TRUE(fetches.BeginIfDue(FetchSecond(0)));
  EXPECT_TRUE(fetches.AskFor("new"));
  EXPECT_FALSE(fetches.BeginIfDue(FetchSecond(9)));
  fetches.End(absl::OkStatus());
  EXPECT_TRUE(fetches.AskFor("new"));
  ASSERT_TRUE(fetches.BeginIfDue(FetchSecond(10)));
  fetches.End(absl::UnavailableError("down"));
  ASSERT_TRUE(fetches.BeginIfDue(FetchSecond(15)));
  EXPECT_TRUE(fetches.AskFor("new"));
  fetches.End(absl::OkStatus());
  EXPECT_FALSE(fetches.AskFor("new"));
}

}  // namespace
}  // namespace holdfast::auth
