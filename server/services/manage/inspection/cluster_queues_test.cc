#include "server/services/manage/inspection/cluster_queues.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/services/manage/inspection/queue_summaries.h"

namespace holdfast {
namespace {

// Node 1 has no shard. Nodes 2 and 3 have both, and each leads one. A page has one queue.
class ClusterQueuesTest : public testing::Test {
 protected:
  ClusterQueuesTest() {
    leaders_.Set(ShardId(0), {Term(1), NodeId(2)});
    leaders_.Set(ShardId(1), {Term(1), NodeId(3)});
    for (const uint64_t node : {2, 3}) nodes_[NodeId(node)].roles = roles_;
    for (int i = 0; i < 7; ++i) Survey();
  }

  // Each queue finishes ten jobs. Its bytes tell which node has seen it.
  void Survey() {
    now_ = now_ + QueueHistory::kStep;
    done_ += 10;
    for (auto& [node, snapshot] : nodes_) {
      std::vector<QueueSample> samples;
      for (uint32_t i = 0; i < 4; ++i) {
        QueueSample& sample = samples.emplace_back();
        sample.name = absl::StrCat("q", i);
        sample.shard = ShardId(i % 2);
        sample.age = LogDuration::Seconds(9999);
        sample.jobs[static_cast<size_t>(JobState::kReady)] = 1;
        sample.bytes = node.value();
        sample.totals.done = 1000 * node.value() + done_;  // The replicas began at different times.
        JobTimes times;
        times.run.counts[i % 2] = sample.totals.done;
        sample.times = std::make_shared<JobTimes>(times);
      }
      const ShardId shards[] = {ShardId(0), ShardId(1)};
      snapshot.trends =
          std::make_shared<QueueTrends>(snapshot.trends->Next(std::move(samples), now_, shards));
      snapshot.history = std::make_shared<QueueHistory>(snapshot.history->Next(*snapshot.trends));
    }
  }

  // The source and rate of each queue, and the problems.
  std::string Look() {
    MonitorSnapshot snapshot = {.roles = roles_};
    queues_.Complete(now_, &snapshot);
    std::string text;
    for (const QueueTrend& queue : snapshot.trends->queues) {
      absl::StrAppend(&text, queue.sample.name, "@", queue.sample.bytes, "=",
                      queue.PerMinute(queue.recent().done), " ");
    }
    for (const ShardId shard : snapshot.silent_shards) absl::StrAppend(&text, shard.value(), "? ");
    for (const NodeProblem& problem : snapshot.node_problems) text += problem.message;
    return text;
  }

  ClusterQueues::Responses Answer(const ClusterQueues::Requests& requests) {
    ClusterQueues::Responses responses;
    for (const auto& [node, request] : requests) {
      if (!nodes_.contains(node)) continue;
      responses[node] = SummarizeOwnQueues(nodes_[node], request, now_, /*page_bytes=*/1);
      ++pages_;
      if (node == dropping_)
        nodes_[node].trends = std::make_shared<QueueTrends>(nodes_[node].trends->Next({}, now_));
    }
    return responses;
  }

  const std::shared_ptr<const std::vector<ShardRole>> roles_ =
      std::make_shared<std::vector<ShardRole>>(
          2, ShardRole{.is_placed = true, .has_copy = false, .others = {NodeId(2), NodeId(3)}});
  MonotonicTime now_ = MonotonicTime::Now();
  uint64_t done_ = 0;
  int pages_ = 0;
  NodeId dropping_;  // drops its replicas after one page
  std::map<NodeId, MonitorSnapshot> nodes_;
  LeaderTable leaders_{2};
  ClusterQueues queues_{
      {.self = NodeId(1),
       .leaders = &leaders_,
       .ask = [this](const ClusterQueues::Requests& requests) { return Answer(requests); }}};
};

TEST_F(ClusterQueuesTest, RatesSurviveTheLossOfALeaderAndQueuesThatOfAllReplicas) {
  EXPECT_EQ(Look(), "q0@2=60 q1@3=60 q2@2=60 q3@3=60 ");
  Look();
  EXPECT_EQ(pages_, 4) << "the round is reused";
  nodes_.erase(NodeId(2));
  Survey();
  EXPECT_EQ(Look(), "q0@3=60 q1@3=60 q2@3=60 q3@3=60 ");
  nodes_.clear();
  Survey();
  EXPECT_EQ(Look(),
            "q0@3=60 q1@3=60 q2@3=60 q3@3=60 0? 1? no replica answers for 2 of 2 shards, so "
            "their queues are missing here or out of date");
}

TEST_F(ClusterQueuesTest, ShardThatIsDroppedBetweenPagesIsReadElsewhere) {
  dropping_ = NodeId(3);
  EXPECT_EQ(Look(), "q0@2=60 q1@2=60 q2@2=60 q3@2=60 ");
}

TEST_F(ClusterQueuesTest, HistoryCountsEachShardOnceAndMergesTheirTimes) {
  Look();
  const auto history = queues_.HistoryOf("", now_);
  ASSERT_EQ(history->Of("").size(), 7u);
  const HistoryPoint& last = history->Of("").back();
  EXPECT_FLOAT_EQ(last.jobs[static_cast<size_t>(JobState::kReady)], 4);
  EXPECT_FLOAT_EQ(last.done_per_second, 4);
  EXPECT_FLOAT_EQ(last.run.p50_seconds, 0.001);
  EXPECT_FLOAT_EQ(last.run.p95_seconds, 0.00235);
  EXPECT_FLOAT_EQ(queues_.HistoryOf("q1", now_)->Of("q1").back().done_per_second, 1);

  nodes_.erase(NodeId(2));
  Survey();
  EXPECT_EQ(queues_.HistoryOf("", now_), history) << "a part of the sum is not shown";
}

}  // namespace
}  // namespace holdfast
