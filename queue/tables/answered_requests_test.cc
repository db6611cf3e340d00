#include "queue/tables/answered_requests.h"

#include <cstdint>

#include "gtest/gtest.h"
#include "queue/tables/request_share.h"

namespace holdfast {
namespace {

TEST(AnsweredRequests, SeriesLeaveRoomForOtherRequestIds) {
  AnsweredRequests answered;
  LogTime now = LogTime::FromMicros(1);
  const auto runs = [&](const RequestIdentity& request) {
    const RequestShare share(request.digest_low);
    if (answered.Answer(request, share, now, Settings()).has_value()) return false;
    answered.Keep(request, share, Outcome(), now);
    return true;
  };
  uint64_t id = 1;
  for (; id <= kSeriesInShardMax; ++id) {
    ASSERT_TRUE(runs({.session = {}, .sequence = 1, .digest_low = id}));
  }
  EXPECT_FALSE(runs({.session = {}, .sequence = 1, .digest_low = id}));
  EXPECT_TRUE(runs({.session = {}, .sequence = 2, .digest_low = 1}));
  EXPECT_TRUE(runs({.session = {}, .digest_low = id + 1}));
  now = now + kRequestLifetimeMax;
  EXPECT_TRUE(runs({.session = {}, .sequence = 1, .digest_low = id}));
}

}  // namespace
}  // namespace holdfast
