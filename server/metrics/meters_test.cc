#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/metrics/member_metrics.h"
#include "server/metrics/metrics_text.h"
#include "server/metrics/queue_metrics.h"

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

}  // namespace

}  // namespace holdfast
