#include "server/services/metrics/push_watch.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class PushWatchTest : public testing::Test {
 protected:
  PushWatchTest() { AddQueue("q"); }

  void AddQueue(const std::string& name) {
    shard_.queues.push_back({.name = name});
    QueueSample& sample = samples_.emplace_back();
    sample.name = name;
    sample.jobs[0] = 5;
  }
  void Lag(int64_t seconds) {
    backlog_.subscribers = {
        {.name = "quick"},
        {.name = "slow", .jobs = 5, .due_jobs = 5, .lag = LogDuration::Seconds(seconds)}};
  }
  // The kinds of the first queue's problems.
  std::string After(int64_t seconds) {
    now_ = now_ + absl::Seconds(seconds);
    std::vector<QueueSample> samples = samples_;
    watch_.Observe({shard_}, &samples);
    std::string kinds;
    for (const PushProblem& problem : samples[0].push_problems) {
      kinds += TypeOfProblem(problem.kind).name;
      message_ = problem.message;
    }
    return kinds;
  }
  std::string Metrics() const {
    MetricsText text;
    watch_.WriteMetrics(1, &text);
    return text.Take();
  }
  std::optional<PushBacklog> Read(const std::string& queue) {
    reads_ += queue;
    now_ = now_ + absl::Milliseconds(60);
    if (fails_) return std::nullopt;
    return backlog_;
  }

  PushSnapshot shard_;
  std::vector<QueueSample> samples_;
  PushBacklog backlog_;
  bool fails_ = false;
  MonotonicTime now_;
  std::string reads_;
  std::string message_;
  PushWatch watch_{{.read = [this](const std::string& queue) { return Read(queue); },
                    .now = [this] { return now_; }}};
};

TEST_F(PushWatchTest, LateSubscriberRecoversAtHalfOfTheAlertAge) {
  Lag(61);
  EXPECT_EQ(After(5), "");
  samples_[0].alert_age = LogDuration::Seconds(60);
  EXPECT_EQ(After(5), "subscriber_late");
  EXPECT_THAT(message_, testing::HasSubstr("'slow' of queue 'q' is 5 jobs and 61 s behind:"));
  Lag(31);
  EXPECT_EQ(After(5), "subscriber_late");
  Lag(29);
  EXPECT_EQ(After(5), "");
  Lag(61);
  samples_[0].paused = true;
  EXPECT_EQ(After(5), "");
}

TEST_F(PushWatchTest, FailedReadEndsNoProblem) {
  samples_[0].alert_age = LogDuration::Seconds(60);
  Lag(61);
  After(5);
  fails_ = true;
  EXPECT_EQ(After(5), "subscriber_late");
}

TEST_F(PushWatchTest, PaceIsBlamedOnlyIfItsLimitIsUsedAndJobsWait) {
  shard_.subscribers = {{.queue = "q", .name = "slow", .in_flight = 1, .is_slowed = true}};
  Lag(20);
  EXPECT_EQ(After(5), "");
  shard_.subscribers[0].is_paced = true;
  EXPECT_EQ(After(5), "subscriber_paced");
  EXPECT_THAT(message_, testing::HasSubstr("holdfast queue set q --push-pace fixed"));
  shard_.subscribers[0].in_flight = 5;
  EXPECT_EQ(After(5), "");
}

TEST_F(PushWatchTest, PaceIsNotBlamedForASubscriberThatRejectsRequests) {
  shard_.subscribers = {
      {.queue = "q", .name = "slow", .in_flight = 1, .is_slowed = true, .is_paced = true}};
  Lag(20);
  EXPECT_EQ(After(5), "subscriber_paced");
  shard_.subscribers[0].is_throttled = true;
  EXPECT_EQ(After(5), "");
  shard_.subscribers[0].is_throttled = false;
  shard_.subscribers[0].requests.failed = 3;
  EXPECT_EQ(After(5), "subscriber_failing");
}

TEST_F(PushWatchTest, SubscriberIsFailingWhileATenthOfItsRecentRequestsFail) {
  shard_.subscribers = {{.queue = "q", .name = "a", .requests = {.succeeded = 900, .failed = 9}},
                        {.queue = "q", .name = "b", .reason = "HTTP 500"}};
  EXPECT_EQ(After(5), "");
  shard_.subscribers[1].requests = {.succeeded = 1, .failed = 7};
  EXPECT_EQ(After(5), "subscriber_failing");
  EXPECT_EQ(message_, "subscriber 'b' of queue 'q' has failed 7 of its last 8 requests (HTTP 500)");
  shard_.subscribers[1].condition = SubscriberCondition::kDown;
  EXPECT_EQ(After(5), "");
  shard_.subscribers[1].condition = SubscriberCondition::kFlowing;
  EXPECT_EQ(After(60), "subscriber_failing");
  EXPECT_EQ(After(60), "");
  shard_.subscribers[1].requests = {.failed = 3};  // removed, and added again
  EXPECT_EQ(After(5), "subscriber_failing");
}

TEST_F(PushWatchTest, MissedJobsAreAProblemWhileTheyAreInTheQueue) {
  backlog_.subscribers = {{.name = "a", .missed_jobs = 1},
                          {.name = "b", .missed_jobs = 60, .missed_reason = "HTTP 404"}};
  After(5);
  EXPECT_EQ(After(9000), "subscriber_failing");
  EXPECT_EQ(message_,
            "subscriber 'b' of queue 'q' has missed 60 jobs that other subscribers have yet to "
            "receive (HTTP 404). It is the worst of 2 failing subscribers");
  backlog_.subscribers.clear();
  EXPECT_EQ(After(5), "");
}

TEST_F(PushWatchTest, CountIsAProblemFor15MinutesAfterItHasRisen) {
  shard_.queues[0].unmatched = 37;
  EXPECT_EQ(After(5), "queue_unmatched");
  EXPECT_EQ(After(890), "queue_unmatched");
  shard_.subscribers = {{.queue = "q", .name = "slow", .unfinished = 1}};
  EXPECT_EQ(After(20), "subscriber_unfinished");
  shard_.subscribers.clear();
  EXPECT_EQ(After(5), "");
}

TEST_F(PushWatchTest, QueuesTakeTurnsAndRoundsRest) {
  AddQueue("r");
  AddQueue("s");
  After(5);
  After(1);
  EXPECT_EQ(reads_, "qr");
  After(5);
  EXPECT_EQ(reads_, "qrsq");
}

TEST_F(PushWatchTest, IdleQueueIsReadAgainOnlyAfterAChange) {
  samples_[0].jobs = {};
  After(5);
  After(5);
  EXPECT_EQ(reads_, "q");
  ++samples_[0].totals.enqueued;
  After(5);
  ++shard_.queues[0].version;
  After(5);
  EXPECT_EQ(reads_, "qqq");
}

TEST_F(PushWatchTest, MetricsListTheWorstWithoutSecretsUntilTheLeaderChanges) {
  Lag(20);
  backlog_.subscribers[1].name = "https://slow.example/secret";
  After(5);
  EXPECT_THAT(Metrics(), testing::HasSubstr("slow.example"));
  EXPECT_THAT(Metrics(), testing::Not(testing::ContainsRegex("quick|secret")));
  shard_ = {};
  After(5);
  EXPECT_THAT(Metrics(), testing::Not(testing::HasSubstr("queue=")));
}

}  // namespace
}  // namespace holdfast
