#include "server/services/push/push_plan.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/utf8.h"
#include "gtest/gtest.h"
#include "queue/model/failure_record.h"
#include "server/services/push/held_shares.h"
#include "server/services/push/push_calls.h"

namespace holdfast {
namespace {

class PushPlanTest : public ::testing::Test {
 protected:
  PushPlanTest() {
    settings_.subscribers = {{.name = "a", .url = "a"}, {.name = "b", .url = "b"}};
    settings_.ack_later = true;
    settings_.iron_project = "p";  // for exact delays
    job_.id = JobId(1);
    job_.token = LeaseToken(1);
    job_.lease = LogDuration::Seconds(30);
    statuses_ = AlignStatuses({}, settings_, job_);
  }

  PushCase Case() const {
    const RetryPolicy retry = {
        .max_attempts = 2, .backoff_min = LogDuration::Seconds(5), .backoff_max = {}};
    return {.settings = settings_, .job = job_, .retry = retry, .now = now_};
  }
  std::optional<PushFailure> Answer(size_t place, uint32_t code, const std::string& text = "") {
    return NotePushAnswer(Case(), {.status_code = code, .text = text}, {},
                          &statuses_.subscribers[place]);
  }
  void HandOutAfter(LogDuration delay) {
    now_ = now_ + delay;
    job_.token = LeaseToken(job_.token.value() + 1);
  }
  PushPause Pause(const SubscriberRoom& of_b = {}) {
    return PlanPushPause(Case(), {SubscriberRoom(), of_b}, &statuses_);
  }
  AckPlan Ack(uint64_t token, std::string_view subscriber) {
    return PlanPushAck(Case(), LeaseToken(token), subscriber, &statuses_);
  }
  PushVerdict Verdict() const { return VerdictOf(settings_.mode, statuses_); }

  PushSettings settings_;
  Job job_;
  PushStatuses statuses_;
  LogTime now_ = LogTime::FromMicros(1'000'000'000);
};

TEST_F(PushPlanTest, APushThatOverlappedAnAcknowledgementCanBeAcknowledgedToo) {
  const uint64_t first = job_.token.value();
  Answer(0, 202);
  HandOutAfter(LogDuration::Seconds(1));
  ASSERT_EQ(Ack(first, "a").step, PushStep::kNote);
  const AckPlan second = Ack(first + 1, "a");
  EXPECT_EQ(second.code, OutcomeCode::kOk);
  EXPECT_FALSE(second.step.has_value());
  EXPECT_EQ(Ack(first + 2, "a").code, OutcomeCode::kLeaseInvalid);
}

TEST_F(PushPlanTest, NoRetryStatusEndsOnlyThatSubscribersAttemptsUntilAKick) {
  settings_.no_retry_statuses = {404, 410};
  EXPECT_EQ(Answer(0, 410, "gone").value_or(PushFailure()).message,
            "HTTP 410 from a (not retried): gone");
  Answer(1, 400);
  EXPECT_EQ(Verdict(), PushVerdict::kOpen);
  HandOutAfter(Pause().delay);
  EXPECT_EQ(DueSubscribers(Case(), statuses_), SubscriberPlaces({1}));
  Answer(1, 200);
  EXPECT_EQ(Verdict(), PushVerdict::kFailed);
  ++job_.kicks;
  EXPECT_EQ(DueSubscribers(Case(), AlignStatuses(statuses_, settings_, job_)),
            SubscriberPlaces({0}));
}

TEST_F(PushPlanTest, AttemptsCountForEachSubscriberAndAKickRenewsOnlyTheFailedOnes) {
  Answer(0, 200);
  EXPECT_EQ(Answer(1, 500, " boom\n").value_or(PushFailure()).message, "HTTP 500 from b: boom");
  EXPECT_EQ(Pause().delay, LogDuration::Seconds(5));
  EXPECT_TRUE(DueSubscribers(Case(), statuses_).empty());
  HandOutAfter(LogDuration::Seconds(5));
  EXPECT_EQ(DueSubscribers(Case(), statuses_), SubscriberPlaces{1});
  Answer(1, 301);
  EXPECT_EQ(Verdict(), PushVerdict::kFailed);
  ++job_.kicks;
  statuses_ = AlignStatuses(statuses_, settings_, job_);
  EXPECT_EQ(DueSubscribers(Case(), statuses_), SubscriberPlaces{1});
  EXPECT_EQ(statuses_.subscribers[1].failures, 0u);
  EXPECT_EQ(statuses_.subscribers[1].tries, 2u);
}

TEST_F(PushPlanTest, StatusesFollowTheSubscribersByName) {
  Answer(1, 200);
  settings_.subscribers = {{.name = "b", .url = "moved"}, {.name = "c", .url = "c"}};
  statuses_ = AlignStatuses(statuses_, settings_, job_);
  EXPECT_EQ(statuses_.subscribers[0].state, SubscriberState::kDone);
  EXPECT_EQ(statuses_.subscribers[1], SubscriberStatus{.name = "c"});
}

TEST_F(PushPlanTest, UnicastsBeginEvenlyAlthoughIdsRiseByTheNumberOfShards) {
  settings_.mode = PushMode::kUnicast;
  std::array<int, 2> firsts = {};
  for (uint64_t n = 1; n <= 1000; ++n) {
    job_.id = JobId(16 * n);
    ++firsts[DueSubscribers(Case(), statuses_).front()];
  }
  EXPECT_NEAR(firsts[0], 500, 60);
}

TEST_F(PushPlanTest, UnicastWaitsAWholeDelayAfterItsRound) {
  settings_.mode = PushMode::kUnicast;
  Answer(0, 500);
  now_ = now_ + LogDuration::Seconds(3);
  Answer(1, 500);
  EXPECT_EQ(Pause().delay, LogDuration::Seconds(5));
  HandOutAfter(LogDuration::Seconds(5));
  EXPECT_EQ(DueSubscribers(Case(), statuses_).size(), 2u);
  Answer(0, 202);
  EXPECT_TRUE(DueSubscribers(Case(), statuses_).empty());
  EXPECT_EQ(Pause().delay, job_.lease);
}

TEST_F(PushPlanTest, JobIsPutAsideForLongerTheLongerItHasWaited) {
  Answer(0, 200);
  std::vector<LogDuration> delays;
  for (int i = 0; i < 25; ++i) {
    delays.push_back(Pause({.has_room = false}).delay);
    HandOutAfter(delays.back());
  }
  EXPECT_LT(delays.front(), LogDuration::Seconds(1));
  EXPECT_GE(delays.back(), LogDuration::Seconds(300));
  EXPECT_LE(delays.back(), LogDuration::Seconds(375));
  EXPECT_EQ(Pause({.wait = kHoldMax, .has_room = false}).delay, kHoldMax);
  EXPECT_EQ(statuses_.subscribers[1].failures, 0u);
}

TEST_F(PushPlanTest, AckMustNameItsPushAndComeInTime) {
  Answer(0, 202);
  Answer(1, 202);
  EXPECT_EQ(Pause().step, PushStep::kAwait);
  EXPECT_EQ(Ack(1, "").code, OutcomeCode::kInvalidArgument);
  EXPECT_EQ(Ack(1, "c").code, OutcomeCode::kInvalidArgument);
  EXPECT_EQ(Ack(0, "a").code, OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Ack(2, "a").code, OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Ack(1, "a").step, PushStep::kNote);
  const AckPlan repeat = Ack(1, "a");
  EXPECT_EQ(repeat.code, OutcomeCode::kOk);
  EXPECT_EQ(repeat.step, std::nullopt);
  now_ = now_ + job_.lease;
  EXPECT_EQ(Ack(1, "b").code, OutcomeCode::kLeaseInvalid);
  HandOutAfter({});
  EXPECT_TRUE(ExpireAcceptance(Case(), &statuses_.subscribers[1]).has_value());
  EXPECT_EQ(Ack(1, "b").code, OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Ack(2, "b").step, PushStep::kDone);
}

TEST_F(PushPlanTest, JobThatWasNeverPushedCannotBeAcknowledged) {
  job_.token = LeaseToken();
  EXPECT_EQ(Ack(0, "a").code, OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(Ack(1, "").code, OutcomeCode::kLeaseInvalid);
}

TEST_F(PushPlanTest, AnyAnswerFitsItsRecordsAsUtf8) {
  statuses_.subscribers[0].name = std::string(kSubscriberNameBytesMax, 'n');
  for (const std::string_view piece : {"\xff", "\x1b", "\xe2\x82\xac", "\xf0\x9f\x98\x80."}) {
    std::string text;
    while (text.size() < 2000) text += piece;
    const std::string message = Answer(0, 500, text).value_or(PushFailure()).message;
    EXPECT_NEAR(message.size(), kFailureMessageBytesMax - 2, 2);
    EXPECT_NEAR(statuses_.subscribers[0].message.size(), kStatusMessageBytesMax - 2, 2);
    EXPECT_TRUE(IsUtf8(message) && IsUtf8(statuses_.subscribers[0].message));
  }
}

TEST(ReservationId, IsExactly32HexadecimalDigits) {
  const std::string id = ReservationIdOf({JobId(0xabc), LeaseToken(7)});
  EXPECT_EQ(id, "0000000000000abc0000000000000007");
  const LeaseRef lease = ParseReservationId(id).value_or(LeaseRef());
  EXPECT_EQ(lease.job, JobId(0xabc));
  EXPECT_EQ(lease.token, LeaseToken(7));
  for (const std::string& text : {std::string(), id + "0", id.substr(1), "-" + id.substr(1),
                                  "0x" + id.substr(2), std::string(32, '0')}) {
    EXPECT_FALSE(ParseReservationId(text).has_value()) << text;
  }
}

TEST(ReservationId, HasTheMarkOfItsSubscriber) {
  for (const JobId job : {JobId(1), JobId(kJobIdEnd - 1)}) {
    for (const uint32_t mark : {0u, 1u, 2047u, MarkOfSubscriber("a")}) {
      const std::string id = ReservationIdOf({job, LeaseToken(7)}, mark);
      EXPECT_EQ(MarkOfReservationId(id), mark);
      EXPECT_EQ(ParseReservationId(id).value_or(LeaseRef()).job, job);
    }
  }
  EXPECT_NE(MarkOfSubscriber(""), 0u);
  EXPECT_EQ(MarkOfReservationId("fff"), 0u);
}

TEST(HeldShares, EveryQueueGetsAJobAndTheShardStaysBounded) {
  for (const uint64_t bytes : {uint64_t{10}, uint64_t{100'000}}) {
    HeldShares shares;
    std::vector<HeldLoad> queues(100);
    uint64_t jobs = 0;
    for (HeldLoad& queue : queues) {
      shares.set_queues(static_cast<uint64_t>(&queue - queues.data()) + 1);
      for (; shares.Room(queue, bytes) > 0; ++jobs) shares.Add(bytes, &queue);
      EXPECT_GE(queue.jobs, 1u);
    }
    EXPECT_LE(queues.front().jobs, HeldShares::kBudget.jobs / 2);
    EXPECT_LE(jobs - queues.size(), 2 * HeldShares::kBudget.jobs);
    EXPECT_LE((jobs - queues.size()) * bytes, 2 * HeldShares::kBudget.bytes);
  }
}

}  // namespace
}  // namespace holdfast
