// Rates, unique keys, schedules, the catalog and scopes, from the router down to the stored rows.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "queue/tables/catalog.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/router.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr uint32_t kShards = 3;
constexpr LogTime kLongAgo = LogTime::FromMicros(1);

std::string Mebibyte() { return std::string(1 << 20, 'x'); }

class Features : public ::testing::Test {
 protected:
  Features() { node_.Start(); }

  TestNode& node() { return node_; }
  void RaiseTo(FeatureLevel level) {
    for (uint32_t i = 0; i < kShards; ++i) node_.OnLoop([&] { node_.shard(i).RaiseTo(level); });
    node_.events().RunUntilIdle();
  }
  void Restart() {
    node_.Flush();
    node_.Crash();
    node_.Start();
  }
  ExecuteResult Do(CommandBody body) { return node_.Await(node_.Execute(std::move(body))); }
  QueryResult Ask(Query query) { return node_.Await(node_.Ask(std::move(query))); }
  JobId Put(const std::string& queue) { return node_.Enqueued(node_.Enqueue(queue, "x")); }
  ExecuteResult PutUnique(const std::string& key) {
    JobSpec spec;
    spec.dedup_key = key;
    spec.dedup_scope = DedupScope::kDone;
    return node_.Await(node_.Enqueue("q", "x", spec));
  }
  ExecuteResult LimitTo(const RateLimit& rate) {
    QueueOptions options;
    options.max_rate = rate;
    return Do(PutQueueOptionsCommand{"q", options});
  }

 private:
  TestNode node_{{.shards = kShards,
                  .machine = {.shard = {}, .window_jobs_max = 4, .window_jobs_low = 1},
                  .overlay_bytes_max = 1 << 30}};
};

TEST(NewLevel, CommandFollowsARaiseThatIsNotCommittedYet) {
  TestNode node({.commits = ScriptedLog::Commits::kByHand, .level = kFirstLevel});
  node.Start();
  node.OnLoop([&] { node.shard().RaiseTo(kNewestLevel); });
  const auto put = node.Execute(PutScheduleCommand{"q", "s"});
  node.events().RunUntilIdle();
  node.Commit();
  EXPECT_TRUE(node.Await(put).status.ok()) << put->status;
  EXPECT_EQ(node.shard().machine().level(), kNewestLevel);
}

TEST_F(Features, WaitingReservesGetJobsAtTheRate) {
  RaiseTo(kNewestLevel);
  LimitTo({130, 1, LogDuration::Seconds(1)});
  std::vector<Answer<ExecuteResult>> reserves;
  for (int i = 0; i < 300; ++i) {
    Put("q");
    reserves.push_back(node().Reserve("q", absl::Seconds(50)));
  }
  node().events().RunFor(2'000'000);
  const auto answered = [](const auto& reserve) { return reserve.has_value(); };
  const auto granted = std::count_if(reserves.begin(), reserves.end(), answered);
  EXPECT_GE(granted, 265);
  EXPECT_LE(granted, 267);  // 1 + 130 * 2.05
}

TEST_F(Features, ReserveLeasesOnlyWhatFitsIntoItsAnswer) {
  ReserveRequest request;
  request.max = 100;
  std::vector<JobId> jobs;
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    request.queues.push_back(node().QueueIn(shard));
    for (int i = 0; i < 3; ++i) {
      node().events().RunFor(1000);
      jobs.push_back(node().Enqueued(node().Enqueue(request.queues.back(), Mebibyte())));
    }
  }
  EXPECT_EQ(node().Await(node().Reserve(request)).outcome.grants.size(), 2U);
  request.queues = {request.queues.back()};
  EXPECT_EQ(node().Await(node().Reserve(request)).outcome.grants.size(), 2U);
  for (const size_t i : {2, 3, 8}) {
    EXPECT_EQ(Ask(JobQuery{jobs[i]}).jobs.at(0).job.token, LeaseToken()) << i;
  }
}

TEST_F(Features, JobsThatDoNotFitGoToOtherWaitingReserves) {
  Do(PauseQueueCommand{"q", LogDuration::Max(), Existence::kCreate});
  for (int i = 0; i < 4; ++i) node().Enqueued(node().Enqueue("q", Mebibyte()));
  ReserveRequest request;
  request.queues = {"q"};
  request.max = 100;
  request.wait = absl::Seconds(50);
  const std::vector<Answer<ExecuteResult>> reserves = {node().Reserve(request),
                                                       node().Reserve(request)};
  node().events().RunUntilIdle();
  Do(PauseQueueCommand{"q", LogDuration()});
  for (const auto& reserve : reserves) EXPECT_EQ(node().Await(reserve).outcome.grants.size(), 2U);
}

TEST_F(Features, JobsWhoseLeasesOutliveTheirWorkerAreNotBuriedTogether) {
  QueueOptions options;
  options.retry.max_attempts = 1;
  Do(PutQueueOptionsCommand{"q", options, kFieldRetry});
  const std::vector<JobId> jobs = {Put("q"), Put("q")};
  ReserveRequest request;
  request.queues = {"q"};
  request.max = 2;
  request.holder = node().router().OpenHolder(LeasesAtClose::kExpire, [](const EndedLease&) {});
  ASSERT_EQ(node().Await(node().Reserve(request)).outcome.grants.size(), 2U);
  node().router().CloseHolder(request.holder, LeasesAtClose::kExpire);
  node().events().RunFor(59'000'000);
  EXPECT_EQ(Ask(JobQuery{jobs[0]}).jobs.at(0).job.state, JobState::kReserved);
  node().events().RunFor(2'000'000);
  for (const JobId id : jobs) {
    const Job job = Ask(JobQuery{id}).jobs.at(0).job;
    EXPECT_EQ(job.failures, 1U);
    EXPECT_NE(job.state, JobState::kBuried);
  }
}

TEST_F(Features, ColdJobsKeepAndFreeTheirKeys) {
  RaiseTo(kNewestLevel);
  std::vector<JobId> jobs(30);
  for (size_t i = 0; i < jobs.size(); ++i)
    jobs[i] = PutUnique(std::to_string(i)).outcome.items.at(0).job;
  Restart();
  EXPECT_EQ(PutUnique("25").outcome.items.at(0).job, jobs[25]);
  Do(DeleteJobCommand{{jobs[20]}});
  Restart();
  EXPECT_FALSE(PutUnique("20").outcome.items.at(0).deduplicated);
  Do(PurgeQueueCommand{"q"});
  EXPECT_EQ(Ask(QueueQuery{"q"}).queues.at(0).dedup_count, 0U);
}

TEST_F(Features, TickedJobKeepsItsBodyThroughARestart) {
  RaiseTo(kNewestLevel);
  std::string payload;
  AppendPayload(&payload, {.attributes = {}, .dedup_key = {}, .body = "report"});
  const uint64_t version =
      Do(PutScheduleCommand{"q", "s", "spec", kLongAgo}).outcome.number.version();
  const TickCommand tick = {.queue = "q",
                            .name = "s",
                            .version = version,
                            .expected = kLongAgo,
                            .next = LogTime::Never(),
                            .job = JobSpec(),
                            .payload = payload};
  EXPECT_EQ(Do(tick).outcome.code, OutcomeCode::kOk);
  Restart();
  EXPECT_EQ(Do(tick).outcome.code, OutcomeCode::kRecordChanged);
  const JobId job = Ask(ScheduleQuery{"q", "s"}).schedules.at(0).row.last_job;
  EXPECT_EQ(Ask(JobQuery{job}).jobs.at(0).payload.bytes, payload);
}

TEST_F(Features, SchedulePagesHaveNoGaps) {
  RaiseTo(kNewestLevel);
  std::set<ScheduleKey> all;
  for (uint32_t i = 0; i < 90; ++i) {
    const ScheduleKey key = {"q" + std::to_string(i % 6), std::to_string(i)};
    const std::string spec(i % 2 == 0 ? kScheduleSpecBytesMax : 1, 's');
    Do(PutScheduleCommand{key.queue, key.name, spec, kLongAgo});
    all.insert(key);
  }
  for (const uint32_t limit : {7U, 1000U}) {
    std::vector<ScheduleKey> seen;
    QueryResult page;
    do {
      page = Ask(ScheduleListQuery{"", seen.empty() ? ScheduleKey() : seen.back(), limit});
      for (const ScheduleView& view : page.schedules) seen.push_back(view.key);
    } while (page.more && !page.schedules.empty() && seen.size() <= all.size());
    EXPECT_EQ(seen, std::vector<ScheduleKey>(all.begin(), all.end()));
  }
  EXPECT_EQ(Ask(ScheduleListQuery{"q3"}).schedules.size(), 15U);
}

TEST_F(Features, CatalogSectionsHaveSeparateStamps) {
  RaiseTo(kNewestLevel);
  Do(PutCatalogCommand{{{"token/a", "1"}, {"token/b", "2"}}});
  const QueryResult first = Ask(CatalogQuery{.prefix = "token/", .limit = 1});
  EXPECT_TRUE(first.more);
  Do(PutCatalogCommand{{{"user/a", "3"}}});
  Restart();
  const QueryResult rest = Ask(CatalogQuery{"token/", first.catalog.at(0).key});
  ASSERT_EQ(rest.catalog.size(), 1U);
  EXPECT_EQ(rest.catalog[0].value, "2");
  EXPECT_EQ(rest.catalog_stamp, first.catalog_stamp);
  Do(PutCatalogCommand{{{"token/a"}}});
  EXPECT_NE(Ask(CatalogQuery{"token/"}).catalog_stamp, first.catalog_stamp);
}

TEST_F(Features, ScopeHoldsWhenACommandIsSplit) {
  RaiseTo(kNewestLevel);
  const std::string own = node().QueueIn(0);
  const JobId other = Put(node().QueueIn(1));
  const Answer<ExecuteResult> deleted;
  node().router().Execute({{}, DeleteJobCommand{{Put(own), other}}, own}, deleted.Done(),
                          kNoClient);
  EXPECT_EQ(node().Await(deleted).outcome.items.at(0).code, OutcomeCode::kOk);
  EXPECT_EQ(deleted->outcome.items.at(1).code, OutcomeCode::kJobNotFound);
  const Answer<ExecuteResult> reserved;
  node().router().Execute({{}, ReserveJobCommand{other, {}, {}}, own}, reserved.Done(), kNoClient);
  EXPECT_EQ(node().Await(reserved).outcome.code, OutcomeCode::kJobNotFound);
}

TEST_F(Features, DescendingListMergesMemoryAndDisk) {
  std::vector<JobId> jobs;
  for (int i = 0; i < 40; ++i) {
    if (i == 35) Restart();
    jobs.insert(jobs.begin(), Put("q"));
  }
  Do(DeleteJobCommand{{jobs.begin() + 10, jobs.begin() + 20}});
  jobs.erase(jobs.begin() + 10, jobs.begin() + 20);
  JobListQuery query = {.queue = "q", .after = {}, .limit = 3, .order = SetOrder::kDescending};
  EXPECT_EQ(Ask(query).last_job, jobs.front());
  std::vector<JobId> seen;
  for (int pages = 0; pages < 40; ++pages) {
    const QueryResult page = Ask(query);
    for (const JobView& view : page.jobs) seen.push_back(view.job.id);
    query.after = page.last;
    if (!page.more) break;
  }
  EXPECT_EQ(seen, jobs);
}

TEST(RowBounds, FullQueueOrSectionLeavesRoomForOthers) {
  Machine machine({});
  const std::string large(kCatalogValueBytesMax, 'x');
  const auto apply = [&](CommandBody body) {
    return machine.Apply({{}, std::move(body)}, kLongAgo).code;
  };
  for (uint64_t i = 0; i < ScheduleTable::kQueueBytesMax / large.size(); ++i) {
    apply(PutScheduleCommand{"q", std::to_string(i), large});
  }
  EXPECT_EQ(apply(PutScheduleCommand{"q", "more", large}), OutcomeCode::kTooManySchedules);
  EXPECT_EQ(apply(PutScheduleCommand{"r", "more", large}), OutcomeCode::kOk);
  for (uint64_t i = 0; i < Catalog::kSectionBytesMax / large.size(); ++i) {
    apply(PutCatalogCommand{{{"task/" + std::to_string(i), large}}});
  }
  EXPECT_EQ(apply(PutCatalogCommand{{{"task/more", large}}}), OutcomeCode::kCatalogFull);
  EXPECT_EQ(apply(PutCatalogCommand{{{"task/0", large}}}), OutcomeCode::kOk);
  EXPECT_EQ(apply(PutCatalogCommand{{{"token/a", large}}}), OutcomeCode::kOk);
}

}  // namespace
}  // namespace holdfast
