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

RequestIdentity InTestSlot(uint64_t slot, uint64_t number) {
  return {.session = {}, .digest_high = slot, .digest_low = number, .slot = {slot, 0, number}};
}

TEST(AnsweredRequests, AMillionCallsLeaveOneRowForEachSlot) {
  constexpr uint64_t kSlots = 64;
  AnsweredRequests answered;
  Settings settings;
  settings.requests_max = 2 * kSlots;
  LogTime now;
  for (uint64_t call = 0; call < 1'000'000; ++call) {
    now = now + LogDuration::Micros(10);
    const RequestIdentity request = InTestSlot(1 + call % kSlots, 1 + call / kSlots);
    ASSERT_FALSE(answered.Answer(request, RequestShare(1), now, settings).has_value());
    answered.Keep(request, RequestShare(1), Outcome(), now);
  }
  EXPECT_EQ(answered.unique().size(), kSlots);
  EXPECT_EQ(answered.unique().WeightOfPart(RequestShare()), kSlots);
  EXPECT_EQ(answered.unique().series(), 0u);
  const Outcome late =
      answered.Answer(InTestSlot(1, 1), RequestShare(1), now, settings).value_or(Outcome());
  EXPECT_EQ(late.code, OutcomeCode::kOutcomeForgotten);
  answered.Collect(now + kRequestLifetimeMax + LogDuration::Seconds(1), kSlots);
  EXPECT_EQ(answered.unique().size(), 0u);
  EXPECT_EQ(answered.unique().hash(), 0u);
}

// Otherwise a give-back would return the jobs of the slot's previous reserve.
TEST(AnsweredRequests, ASlotDoesNotRememberItsNextNumber) {
  AnsweredRequests answered;
  const LogTime now = LogTime::FromMicros(1);
  answered.Keep(InTestSlot(1, 5), RequestShare(1), Outcome(), now);
  EXPECT_TRUE(answered.Remembers(InTestSlot(1, 4), now));
  EXPECT_TRUE(answered.Remembers(InTestSlot(1, 5), now));
  EXPECT_FALSE(answered.Remembers(InTestSlot(1, 6), now));
}

}  // namespace
}  // namespace holdfast
