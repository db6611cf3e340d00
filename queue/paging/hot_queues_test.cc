#include "queue/paging/hot_queues.h"

#include <set>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(HotQueues, CursorVisitsEachQueueOncePerRound) {
  QueueState queues[3];
  HotQueues hot;
  for (QueueState& queue : queues) hot.AddJob(&queue);
  hot.AddJob(&queues[0]);  // a second job does not give the queue a second turn
  ASSERT_EQ(hot.size(), 3u);
  std::set<QueueState*> visited;
  for (int i = 0; i < 3; ++i) visited.insert(hot.Next());
  EXPECT_EQ(visited.size(), 3u);
}

TEST(HotQueues, QueueLeavesWithItsLastJob) {
  QueueState first;
  QueueState second;
  HotQueues hot;
  hot.AddJob(&first);
  hot.AddJob(&first);
  hot.AddJob(&second);
  hot.RemoveJobs(&first, 1);
  EXPECT_EQ(hot.size(), 2u);
  hot.RemoveJobs(&first, 1);
  ASSERT_EQ(hot.size(), 1u);
  EXPECT_EQ(hot.Next(), &second);
  // The queue that took over the freed place can leave it too, and the first one can come back.
  hot.RemoveJobs(&second, 1);
  EXPECT_EQ(hot.size(), 0u);
  hot.AddJob(&first);
  EXPECT_EQ(hot.Next(), &first);
}

}  // namespace
}  // namespace holdfast
