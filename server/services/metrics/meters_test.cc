#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/metrics/member_metrics.h"
#include "server/services/metrics/push_metrics.h"
#include "server/services/metrics/queue_history.h"
#include "server/services/metrics/queue_metrics.h"
#include "server/services/metrics/queue_trends.h"

namespace holdfast {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

template <class Meter>
std::string TextOf(const Meter& meter) {
  MetricsText text;
  meter.WriteMetrics(&text);
  return text.Take();
}

// A queue whose jobs are deleted at once.
QueueSample Flowing(const std::string& name, uint64_t enqueued, QueueId id = QueueId(1)) {
  QueueSample queue;
  queue.name = name;
  queue.id = id;
  queue.totals.enqueued = enqueued;
  queue.totals.deleted = enqueued;
  return queue;
}

MemberMetrics::Report AppliedUpTo(uint64_t index) {
  MemberMetrics::Report report;
  report.answered = true;
  v1::ReplicaStatus* const replica = report.status.add_replicas();
  replica->set_applied_index(index);
  replica->set_commit_index(index);
  return report;
}

TEST(MetricsText, BucketsAreCumulativeAndIncludeTheirBound) {
  DurationHistogram histogram;
  for (const int64_t micros : {-5, 250, 251, 60'000'000}) histogram.Add(kLatencyBounds, micros);
  MetricsText text;
  text.Histogram("h", "Help.").Buckets(kLatencyBounds, histogram);
  const std::string page = text.Take();
  EXPECT_THAT(page, HasSubstr("h_bucket{le=\"0.00025\"} 2\nh_bucket{le=\"0.0005\"} 3\n"));
  EXPECT_THAT(page, HasSubstr("\"10\"} 3\nh_bucket{le=\"+Inf\"} 4\nh_sum 60.000501\nh_count 4\n"));
}

TEST(MetricsText, LabelCannotForgeASeries) {
  EXPECT_EQ(MetricLabel("queue", "a\"\n\\"), "queue=\"a\\\"\\n\\\\\"");
}

TEST(QueueMetrics, PausedQueuesWithJobsGetSomePlacesBeforeBusierOnes) {
  std::vector<QueueSample> queues = {Flowing("a", 0), Flowing("b", 0), Flowing("c", 0),
                                     Flowing("d", 0)};
  for (QueueSample& queue : queues) {
    queue.paused = queue.name >= "c";
    queue.jobs[static_cast<int>(JobState::kReady)] = queue.paused ? 1 : 1000;
  }
  QueueMetrics metrics(2);
  metrics.Update(queues, {});
  EXPECT_THAT(TextOf(metrics), HasSubstr("queue_paused{queue=\"a\"} 0\n"));
  EXPECT_THAT(TextOf(metrics), HasSubstr("queue_paused{queue=\"c\"} 1\n"));
}

TEST(QueueMetrics, OtherQueuesCountOnlyWhatHappenedWhileTheyWereNotListed) {
  QueueMetrics metrics(1);
  metrics.Update({Flowing("a", 1000), Flowing("b", 1000)}, {});
  metrics.Update({Flowing("a", 1010), Flowing("b", 1015)}, {});
  EXPECT_THAT(TextOf(metrics), HasSubstr("enqueued_total{queue=\"a\"} 1010\n"));
  EXPECT_THAT(TextOf(metrics), HasSubstr("enqueued_total{queue=\"*\"} 15\n"));

  metrics.Update({Flowing("a", 1011), Flowing("b", 1100)}, {});
  EXPECT_THAT(TextOf(metrics), Not(HasSubstr("queue=\"a\"")));
  EXPECT_THAT(TextOf(metrics), HasSubstr("enqueued_total{queue=\"*\"} 16\n"));

  // Deleted and created again.
  metrics.Update({Flowing("a", 2, QueueId(2)), Flowing("b", 1200)}, {});
  EXPECT_THAT(TextOf(metrics), HasSubstr("enqueued_total{queue=\"*\"} 18\n"));

  // A shard has moved to this node.
  QueueSample moved = Flowing("c", 50);
  moved.has_moved_here = true;
  metrics.Update({moved, Flowing("b", 1300)}, {});
  EXPECT_THAT(TextOf(metrics), HasSubstr("enqueued_total{queue=\"*\"} 18\n"));
}

TEST(QueueMetrics, ExpiredJobsAreCountedApartFromThoseThatAreDone) {
  QueueMetrics metrics(1);
  QueueSample busy = Flowing("busy", 1000);
  QueueSample quiet = Flowing("quiet", 10);
  busy.jobs[0] = 1000;
  metrics.Update({busy, quiet}, {});
  busy.totals.expired = 7;
  quiet.totals.expired = 2;
  metrics.Update({busy, quiet}, {});
  EXPECT_THAT(TextOf(metrics), HasSubstr("holdfast_queue_expired_total{queue=\"busy\"} 7\n"));
  EXPECT_THAT(TextOf(metrics), HasSubstr("holdfast_queue_expired_total{queue=\"*\"} 2\n"));
  EXPECT_THAT(TextOf(metrics), HasSubstr("holdfast_queue_done_total{queue=\"busy\"} 0\n"));
}

// These hand-outs once counted as "*", so no alert saw the retries of such a queue.
TEST(QueueMetrics, HandOutsOfARemoteQueueAreListedByName) {
  QueueMetrics metrics(1);
  const auto update = [&metrics](int minute, const std::vector<QueueSample>& queues,
                                 const HandOutsByQueue& hand_outs) {
    metrics.Update(queues, hand_outs, QueueMetrics::Scope::kSomeShards,
                   MonotonicTime() + absl::Minutes(minute));
    return TextOf(metrics);
  };
  const HandOuts ten = {.jobs = 10, .retries = 4, .waits = {}};
  const HandOuts few = {.jobs = 3, .retries = 0, .waits = {}};
  std::string text = update(0, {}, {{"a", ten}, {"b", few}});
  EXPECT_THAT(text, HasSubstr("retries_total{queue=\"a\"} 4\n"));
  EXPECT_THAT(text, HasSubstr("handed_out_total{queue=\"*\"} 3\n"));
  EXPECT_THAT(text, Not(HasSubstr("holdfast_queue_paused{queue=\"a\"}")));

  // Its shard moves here, and away again.
  EXPECT_THAT(update(1, {Flowing("a", 1)}, {{"a", ten}}), HasSubstr("out_total{queue=\"a\"} 20\n"));
  EXPECT_THAT(update(2, {}, {{"a", ten}}), HasSubstr("out_total{queue=\"a\"} 30\n"));

  EXPECT_THAT(update(61, {}, {}), HasSubstr("out_total{queue=\"a\"} 30\n"));
  EXPECT_THAT(update(62, {}, {}), Not(HasSubstr("queue=\"a\"")));

  // A busy queue replaces an idle one.
  update(63, {}, {{"a", few}});
  text = update(64, {}, {{"b", few}});
  EXPECT_THAT(text, HasSubstr("handed_out_total{queue=\"b\"} 3\n"));
  EXPECT_THAT(text, Not(HasSubstr("queue=\"a\"")));
}

TEST(MemberMetrics, MemberLagsOnlyIfItLacksWhatThePreviousRoundHadCommitted) {
  MemberMetrics metrics;
  const auto observe = [&metrics](int second, uint64_t leader, uint64_t follower) {
    metrics.Observe({{NodeId(1), AppliedUpTo(leader)}, {NodeId(2), AppliedUpTo(follower)}},
                    MonotonicTime() + absl::Seconds(second));
    return TextOf(metrics);
  };
  observe(0, 100, 50);
  EXPECT_THAT(observe(1, 120, 60), HasSubstr("lag_entries{member=\"2\"} 0\n"));
  EXPECT_THAT(observe(5, 200, 150), HasSubstr("lag_entries{member=\"2\"} 0\n"));
  EXPECT_THAT(observe(10, 300, 160), HasSubstr("lag_entries{member=\"2\"} 40\n"));
}

TEST(MemberMetrics, MemberLagsIfItsLeaderFindsItBehindInTwoRounds) {
  MemberMetrics metrics;
  const auto observe = [&metrics](int second, uint64_t commit) {
    MemberMetrics::Report leader = AppliedUpTo(commit);
    leader.status.mutable_replicas(0)->set_leading(true);
    leader.status.mutable_replicas(0)->add_nodes_behind(2);
    metrics.Observe({{NodeId(1), leader}, {NodeId(2), AppliedUpTo(commit - 40)}},
                    MonotonicTime() + absl::Seconds(second));
    return TextOf(metrics);
  };
  EXPECT_THAT(observe(0, 100), HasSubstr("lag_entries{member=\"2\"} 0\n"));
  EXPECT_THAT(observe(5, 200), HasSubstr("lag_entries{member=\"2\"} 40\n"));
}

class Trends : public testing::Test {
 protected:
  Trends() {
    queue_.age = LogDuration::Seconds(9999);
    After(1000);
  }

  // Surveys the queue again, and returns the names of its problems.
  std::string After(int seconds) {
    trends_ = trends_.Next({queue_}, trends_.time + absl::Seconds(seconds));
    std::string names;
    for (const QueueProblem& problem : trends_.queues[0].problems) {
      names += std::string(names.empty() ? "" : " ") + TypeOfProblem(problem.kind).name;
    }
    return names;
  }
  uint64_t& Jobs(JobState state) { return queue_.jobs[static_cast<size_t>(state)]; }
  // The engine also counts each of them as deleted.
  void Expire(uint64_t jobs) {
    queue_.totals.expired += jobs;
    queue_.totals.deleted += jobs;
  }

  QueueSample queue_ = Flowing("q", 5000);
  QueueTrends trends_;
};

TEST_F(Trends, RatesExcludeTheTimeBeforeTheFirstSurvey) {
  EXPECT_EQ(trends_.all.recent().enqueued, 0u);
  for (int i = 0; i < 20; ++i) {
    queue_.totals.enqueued += 100;
    After(10);
  }
  EXPECT_DOUBLE_EQ(trends_.queues[0].PerMinute(trends_.queues[0].recent().enqueued), 600);
  queue_ = Flowing("q", 7, QueueId(2));  // deleted and created again
  After(10);
  EXPECT_EQ(trends_.all.sample.totals.enqueued, 2007u);
}

TEST_F(Trends, OnlyANodeThatSeesTheWorkersMissesThem) {
  Jobs(JobState::kReady) = 1;
  queue_.oldest_ready = LogDuration::Seconds(60);
  queue_.sees_workers = false;
  EXPECT_EQ(After(60), "");
  queue_.sees_workers = true;
  EXPECT_EQ(After(1), "queue_no_workers");
}

TEST_F(Trends, ApprovalsMissNoWorker) {
  Jobs(JobState::kReady) = 1;
  queue_.oldest_ready = LogDuration::Seconds(60);
  queue_.awaits_answers = true;
  EXPECT_EQ(After(60), "queue_awaits_answers");
  queue_.awaits_answers = false;
  EXPECT_EQ(After(1), "queue_no_workers");
}

TEST_F(Trends, PushQueueBlamesItsSubscribers) {
  queue_.pushes = true;
  Jobs(JobState::kReady) = 1;
  queue_.oldest_ready = LogDuration::Seconds(500);
  std::vector<PushSnapshot> shards(2);
  shards[1].subscribers = {
      {.queue = "q", .name = "up", .requests = {.succeeded = 9}},
      {.queue = "q", .name = "a", .condition = SubscriberCondition::kDown, .reason = "refused"},
      {.queue = "q", .name = "b", .condition = SubscriberCondition::kDown}};
  std::vector<QueueSample> queues = {queue_};
  NoteDownSubscribers(shards, &queues);
  queue_ = queues[0];
  EXPECT_EQ(After(40), "subscriber_down queue_no_workers");
  EXPECT_EQ(trends_.Describe(trends_.queues[0], ProblemKind::kSubscriberDown),
            "queue 'q' cannot reach its subscriber 'a' and 1 more (refused)");
  EXPECT_EQ(trends_.Describe(trends_.queues[0], ProblemKind::kQueueNoWorkers),
            "queue 'q' has 1 ready job, but no subscriber is taking any");

  MetricsText text;
  WritePushMetrics(shards, 2, &text);
  const std::string page = text.Take();
  EXPECT_THAT(page, HasSubstr("holdfast_push_subscribers{state=\"down\"} 2\n"));
  EXPECT_THAT(page, HasSubstr("down_seconds{queue=\"q\",subscriber=\"b\"}"));
  EXPECT_THAT(page, testing::Not(HasSubstr("subscriber=\"up\"")));
}

TEST_F(Trends, LongHoldOfASubscriberIsAProblemUntilItEnds) {
  std::vector<PushSnapshot> shards(1);
  const QueueSample flowing = queue_;
  const auto hold_for = [&](int64_t seconds) {
    shards[0].subscribers = {{.queue = "q",
                              .name = "a",
                              .condition = SubscriberCondition::kOnHold,
                              .hold_left = LogDuration::Seconds(seconds),
                              .reason = "HTTP 503",
                              .limit = 7}};
    std::vector<QueueSample> queues = {flowing};
    NoteDownSubscribers(shards, &queues);
    queue_ = queues[0];
    return After(1);
  };
  EXPECT_EQ(hold_for(2), "");
  EXPECT_EQ(hold_for(600), "subscriber_held");
  EXPECT_EQ(
      trends_.Describe(trends_.queues[0], ProblemKind::kSubscriberHeld),
      "queue 'q' sends nothing to its subscriber 'a' (HTTP 503) for another 600 s, as it "
      "asked: \"holdfast resume q\" ends the hold and any pause, but may overload the subscriber");
  EXPECT_EQ(hold_for(2), "subscriber_held");
  MetricsText text;
  WritePushMetrics(shards, 2, &text);
  const std::string page = text.Take();
  EXPECT_THAT(page, HasSubstr("hold_seconds{queue=\"q\",subscriber=\"a\"} 2"));
  EXPECT_THAT(page, HasSubstr("concurrency_limit{queue=\"q\",subscriber=\"a\"} 7\n"));
  queue_ = flowing;
  EXPECT_EQ(After(1), "");
}

TEST_F(Trends, WaitingJobMeansNoWorkersUnlessSomethingElseExplainsIt) {
  Jobs(JobState::kReady) = 1;
  queue_.oldest_ready = LogDuration::Seconds(500);
  EXPECT_EQ(After(20), "");
  EXPECT_EQ(After(20), "queue_no_workers");
  queue_.token_interval = LogDuration::Seconds(3600);
  EXPECT_EQ(After(40), "");
  queue_.token_interval = {};
  ++queue_.totals.deleted;
  EXPECT_EQ(After(40), "");
  queue_.held = true;
  EXPECT_EQ(After(40), "queue_held");
}

TEST_F(Trends, JobsThatWaitForTheirGroupsDoNotBlameTheWorkers) {
  Jobs(JobState::kReady) = queue_.groups = queue_.waiting_groups = queue_.stopped_groups = 1;
  queue_.waits_for_groups = true;
  queue_.oldest_ready = LogDuration::Seconds(500);
  queue_.alert_age = LogDuration::Seconds(100);
  EXPECT_EQ(After(9000), "queue_groups_stopped queue_late");
  EXPECT_THAT(trends_.Describe(trends_.queues[0], ProblemKind::kQueueLate),
              HasSubstr("all ready jobs wait for their groups"));
  queue_.waiting_groups = queue_.stopped_groups = 0;
  queue_.waits_for_groups = false;
  EXPECT_EQ(After(50), "queue_late");
  EXPECT_EQ(After(60), "queue_no_workers queue_late");
}

TEST_F(Trends, BacklogOfPausedGroupIsNoGrowth) {
  queue_.groups = queue_.waiting_groups = queue_.paused_groups = 1;
  queue_.waits_for_groups = true;
  for (int i = 0; i < 12; ++i) {
    queue_.paused_jobs = Jobs(JobState::kReady) += 100;
    EXPECT_EQ(After(10), "queue_groups_paused");
  }
}

TEST_F(Trends, LateQueueRecoversAtHalfOfItsLimit) {
  Jobs(JobState::kReserved) = 1;
  queue_.alert_age = LogDuration::Seconds(100);
  for (const auto& [age, problems] :
       {std::pair(90, ""), {101, "queue_late"}, {90, "queue_late"}, {49, ""}}) {
    queue_.oldest_ready = LogDuration::Seconds(age);
    EXPECT_EQ(After(10), problems) << age;
  }
}

TEST_F(Trends, SteadyRiseIsGrowthButOneBatchIsNot) {
  Jobs(JobState::kReady) = 1000;
  for (int i = 0; i < 9; ++i) EXPECT_EQ(After(10), "");
  for (int i = 0; i < 6; ++i) {
    Jobs(JobState::kReady) += 50;
    After(10);
  }
  EXPECT_EQ(After(10), "queue_growing");
  EXPECT_EQ(After(30), "");
}

TEST_F(Trends, FailuresAndBurialsStopBeingNews) {
  queue_.totals.failed = 3;
  queue_.totals.buried = Jobs(JobState::kBuried) = 1;
  EXPECT_EQ(After(10), "queue_failing queue_buried");
  queue_.totals.deleted += 100;
  queue_.totals.done += 100;
  EXPECT_EQ(After(10), "queue_buried");
  EXPECT_EQ(After(900), "");
}

// They leave as deletions, which once made this "44 of the last 88".
TEST_F(Trends, DeadLettersAreNoSuccessfulAttempts) {
  queue_.totals.failed = queue_.totals.buried = 44;
  queue_.totals.deleted += 44;
  EXPECT_EQ(After(10), "queue_failing");
  EXPECT_EQ(trends_.Describe(trends_.queues[0], ProblemKind::kQueueFailing),
            "44 of the last 44 attempts in queue 'q' failed");
}

TEST_F(Trends, SnapshotThatResetsTheDoneJobsIsNoBurstOfFailures) {
  queue_.totals.done = 500;
  After(10);
  queue_.totals.done = 0;
  queue_.totals.deleted += 9000;
  queue_.totals.failed = 3;
  EXPECT_EQ(After(10), "");
}

TEST_F(Trends, DeadLettersMissNoWorker) {
  Jobs(JobState::kReady) = 1;
  queue_.oldest_ready = LogDuration::Seconds(60);
  queue_.holds_letters = true;
  EXPECT_EQ(After(60), "queue_dead_letters");
}

TEST_F(Trends, ExpiriesAreAProblemForFifteenMinutes) {
  Expire(4);
  EXPECT_EQ(After(10), "queue_expiring");
  EXPECT_EQ(trends_.Describe(trends_.queues[0], ProblemKind::kQueueExpiring),
            "jobs of queue 'q' reach their ttl before a worker takes them: 4 have expired so far");
  EXPECT_EQ(After(899), "queue_expiring");
  EXPECT_EQ(After(1), "");

  trends_ = QueueTrends();  // a restart
  EXPECT_EQ(After(1000), "");
}

TEST_F(Trends, ExpiriesDoNotMakeAQueueLookAttended) {
  Jobs(JobState::kReady) = 10;
  queue_.oldest_ready = LogDuration::Seconds(500);
  Expire(5);
  EXPECT_EQ(After(40), "queue_no_workers queue_expiring");
  ++queue_.totals.expired;
  queue_.totals.buried = Jobs(JobState::kBuried) = 1;
  EXPECT_EQ(After(40), "queue_no_workers queue_buried queue_expiring");

  Expire(5);
  ++queue_.totals.deleted;
  ++queue_.totals.done;
  EXPECT_EQ(After(40), "queue_buried queue_expiring");
}

TEST_F(Trends, ExpiriesDoNotCountAsFinished) {
  Expire(500);
  queue_.totals.enqueued += 700;
  queue_.totals.deleted += 2;
  queue_.totals.done += 2;
  queue_.totals.failed += 3;
  EXPECT_EQ(After(10), "queue_failing queue_expiring");
  EXPECT_EQ(trends_.Describe(trends_.queues[0], ProblemKind::kQueueFailing),
            "3 of the last 5 attempts in queue 'q' failed");
  EXPECT_THAT(trends_.Describe(trends_.queues[0], ProblemKind::kQueueGrowing),
              HasSubstr("700 arrive and 2 finish per minute"));
}

TEST_F(Trends, HistoryKeepsOneHour) {
  QueueHistory history;
  for (int i = 0; i < 400; ++i) {
    queue_.totals.enqueued += 30;
    After(10);
    history = history.Next(trends_);
  }
  for (const char* const series : {"q", ""}) {
    ASSERT_EQ(history.Of(series).size(), 360u);
    EXPECT_FLOAT_EQ(history.Of(series).back().enqueued_per_second, 3);
  }
}

}  // namespace

}  // namespace holdfast
