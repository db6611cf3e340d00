// Which queries a shard serves while its old data waits for the raise.

#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/feature_level.h"
#include "server/engine/engine.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

std::vector<Query> QueriesAboutJobs() {
  return {JobQuery{.job = JobId(2)},
          JobQuery{.job = JobId(2), .stale = true},
          JobKeyQuery{.queue = "mail", .dedup_key = "k"},
          StepListQuery{.job = JobId(2)},
          JobListQuery{.queue = "mail", .after = {}},
          GroupListQuery{.queue = "mail"},
          QueueQuery{.queue = "mail"},
          QueueListQuery{.after = "", .prefix = "", .partial = true},
          ScheduleQuery{.queue = "mail", .name = "daily"},
          ScheduleListQuery(),
          BatchListQuery(),
          LaneListQuery()};
}

Answer<QueryResult> WaitForSomeJob(TestNode* node) {
  const Answer<QueryResult> answer;
  node->router().WaitForJob({.job = JobId(2), .wait = absl::Seconds(5)}, answer.Done());
  return answer;
}

TEST(QuerySubjects, JobsAndQueuesAreUnavailableUntilTheRaise) {
  TestNode node({.shards = 2, .level = FeatureLevel(8)});
  node.Start();
  for (const Query& query : QueriesAboutJobs()) {
    EXPECT_TRUE(absl::IsUnavailable(node.Await(node.Ask(query)).status)) << query.index();
  }
  EXPECT_TRUE(absl::IsUnavailable(node.Await(WaitForSomeJob(&node)).status));

  node.OnLoop([&node] {
    node.shard(0).RaiseTo(kOldestServedLevel);
    node.shard(1).RaiseTo(kOldestServedLevel);
  });
  for (const Query& query : QueriesAboutJobs()) {
    EXPECT_EQ(node.Await(node.Ask(query)).status, absl::OkStatus()) << query.index();
  }
  EXPECT_EQ(node.Await(WaitForSomeJob(&node)).code, OutcomeCode::kJobNotFound);
}

TEST(QuerySubjects, HousekeepingWorksAtTheFirstLevel) {
  TestNode node({.shards = 2, .level = kFirstLevel});
  node.Start();
  const std::vector<Query> queries = {TotalsQuery(), ReplicasQuery(), ClusterRecordQuery(),
                                      CatalogQuery(), StandbyBarrierQuery()};
  for (const Query& query : queries) {
    EXPECT_EQ(node.Await(node.Ask(query)).status, absl::OkStatus()) << query.index();
  }
}

}  // namespace
}  // namespace holdfast
