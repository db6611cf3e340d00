#include "server/services/push/subscriber_gate.h"

#include <cstdint>
#include <deque>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class SubscriberGateTest : public ::testing::Test {
 protected:
  static constexpr int64_t kSecond = 1'000'000;

  SubscriberGateTest() { gate_.Configure(32); }

  LogDuration Request(const PushAnswer& answer) {
    EXPECT_GT(gate_.Slots(now_), 0u);
    return gate_.End(gate_.Begin(now_), answer, now_);
  }
  // Lets the present wait pass, and returns it.
  int64_t PassWait() {
    const int64_t wait = gate_.Wait(now_);
    EXPECT_EQ(gate_.Slots(now_ + wait - 1), 0u);
    now_ += wait;
    return wait;
  }

  SubscriberGate gate_;
  int64_t now_ = 100 * kSecond;
};

TEST_F(SubscriberGateTest, ProbesComeSinglyAtGrowingIntervalsUntilOneIsAnswered) {
  for (uint32_t i = 0; i < SubscriberGate::kMissesToTrip; ++i) Request({});
  EXPECT_EQ(gate_.down_since(), now_);
  std::vector<int64_t> millis;
  LogDuration rest;
  for (int i = 0; i < 7; ++i) {
    millis.push_back(PassWait() / 1000);
    EXPECT_EQ(gate_.Slots(now_), 1u);
    rest = Request({.status_code = 503});
  }
  EXPECT_EQ(millis, (std::vector<int64_t>{500, 1000, 2000, 4000, 8000, 15'000, 15'000}));
  EXPECT_EQ(rest, LogDuration::Millis(45'500 / 2));
  PassWait();
  Request({.status_code = 404});
  EXPECT_TRUE(gate_.IsFlowing(now_));
  EXPECT_EQ(gate_.Slots(now_), 32u);
}

TEST_F(SubscriberGateTest, RetriesLeaveTheProbeToUntriedJobsForAnInterval) {
  EXPECT_EQ(gate_.YieldTime(PushTryKind::kLastRetry, now_), 0);
  for (int i = 0; i < 20; ++i) {
    now_ += gate_.YieldTime(PushTryKind::kRetry, now_);
    gate_.End(gate_.Begin(now_, PushTryKind::kRetry), {.status_code = 502}, now_);
  }
  EXPECT_EQ(PassWait(), kSecond / 2);
  EXPECT_EQ(gate_.YieldTime(PushTryKind::kFirst, now_), 0);
  EXPECT_EQ(gate_.YieldTime(PushTryKind::kRetry, now_), 15 * kSecond);
  EXPECT_EQ(gate_.YieldTime(PushTryKind::kLastRetry, now_), 16 * kSecond);
  SubscriberGate resumed = gate_;
  resumed.Resume(now_);
  EXPECT_EQ(resumed.YieldTime(PushTryKind::kLastRetry, now_), 0);
  Request({.status_code = 200});
  EXPECT_EQ(gate_.YieldTime(PushTryKind::kLastRetry, now_), 0);
}

TEST_F(SubscriberGateTest, FixedPaceIgnoresTimeoutsButNotHoldsOrTheBreaker) {
  gate_.Configure(32, LogDuration::Seconds(10), PushPace::kFixed);
  EXPECT_EQ(gate_.Slots(now_), 32u);
  const SubscriberGate::Ticket slow = gate_.Begin(now_);
  now_ += 7 * kSecond;
  gate_.End(slow, {.status_code = 200}, now_);
  Request({.status_code = 504});
  EXPECT_EQ(gate_.Slots(now_), 32u);
  Request({.status_code = 429});
  EXPECT_EQ(PassWait(), kSecond);
  for (uint32_t i = 0; i < SubscriberGate::kMissesToTrip; ++i) Request({});
  EXPECT_EQ(gate_.Limit(), 1u);
}

TEST_F(SubscriberGateTest, RequestsFromBeforeTheTripDoNotLengthenTheInterval) {
  std::vector<SubscriberGate::Ticket> tickets;
  while (gate_.Slots(now_) > 0) tickets.push_back(gate_.Begin(now_));
  for (const SubscriberGate::Ticket& ticket : tickets) gate_.End(ticket, {}, now_);
  EXPECT_EQ(gate_.Wait(now_), SubscriberGate::kProbeMicrosMin);
}

// The requests that hang fill all slots, and then time out one after another.
TEST_F(SubscriberGateTest, ATenthOfHangingRequestsDoesNotTripIt) {
  Prng prng(1);
  std::deque<SubscriberGate::Ticket> hanging;
  for (int i = 0; i < 100'000; ++i) {
    const SubscriberGate::Ticket ticket = gate_.Begin(now_);
    if (prng.Chance(1, 10)) {
      hanging.push_back(ticket);
    } else {
      gate_.End(ticket, {.status_code = 200}, now_);
    }
    if (gate_.Slots(now_) > 0) continue;
    for (; !hanging.empty(); hanging.pop_front()) gate_.End(hanging.front(), {}, now_);
    ASSERT_TRUE(gate_.IsFlowing(now_)) << i;
  }
}

TEST_F(SubscriberGateTest, FailuresThatMayBeTheJobsOwnDoNotTripIt) {
  for (int i = 0; i < 100; ++i) Request({.status_code = i < 50 ? 500u : 400u});
  EXPECT_TRUE(gate_.IsFlowing(now_));
}

TEST_F(SubscriberGateTest, HoldLastsAsAskedUpToAnHour) {
  Request({.status_code = 503, .retry_after = LogDuration::Seconds(7)});
  EXPECT_EQ(PassWait(), 7 * kSecond);
  Request({.status_code = 429, .retry_after = LogDuration::Max()});
  EXPECT_EQ(PassWait(), 3600 * kSecond);
  Request({.status_code = 200, .retry_after = LogDuration::Seconds(7)});
  Request({.status_code = 503, .retry_after = LogDuration::Seconds(-7)});
  EXPECT_TRUE(gate_.IsFlowing(now_));
}

TEST_F(SubscriberGateTest, HoldWithoutALengthDoublesUntilARequestPasses) {
  const SubscriberGate::Ticket other = gate_.Begin(now_);
  Request({.status_code = 429});
  gate_.End(other, {.status_code = 429}, now_);
  EXPECT_EQ(PassWait(), kSecond);
  Request({.status_code = 429});
  EXPECT_EQ(PassWait(), 2 * kSecond);
  Request({.status_code = 200});
  Request({.status_code = 429});
  EXPECT_EQ(PassWait(), kSecond);
}

TEST_F(SubscriberGateTest, OnlyRecentQuickAnswersAskForJobsAhead) {
  const SubscriberGate::Ticket slow = gate_.Begin(now_);
  now_ += kSecond;
  gate_.End(slow, {.status_code = 200}, now_);
  EXPECT_EQ(gate_.Ahead(now_), 0u);
  for (int i = 0; i < 70; ++i) Request({.status_code = 200});
  EXPECT_EQ(gate_.Ahead(now_), 70u);
  EXPECT_EQ(gate_.Ahead(now_ + kSecond), 0u);
}

}  // namespace
}  // namespace holdfast
