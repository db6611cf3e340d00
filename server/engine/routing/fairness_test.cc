// One user's load does not stall or shut out the others.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr auto kByHand = ScriptedLog::Commits::kByHand;
using Results = std::vector<Answer<ExecuteResult>>;

// Bulk work that is too small to be split into parts. Each such job fills one entry.
constexpr size_t kLargeBytes = 200 << 10;
std::string Large() { return std::string(kLargeBytes, 'x'); }

void CommitAll(TestNode* node) {
  for (int round = 0; round < 20; ++round) {
    node->events().RunUntilIdle();
    node->Commit();
  }
}

size_t CommandsAfter(TestNode* node, LogIndex index) {
  size_t count = 0;
  while (index < node->log().last()) {
    index = Next(index);
    count += EntryReader::Open(*node->log().entry(index).data)->count();
  }
  return count;
}

ptrdiff_t Answered(const Results& results) {
  return std::count_if(results.begin(), results.end(),
                       [](const auto& one) { return one.has_value(); });
}

uint64_t ReadyIn(TestNode* node, const std::string& queue, uint32_t shard = 0) {
  return node->shard(shard).machine().FindQueue(queue)->counts[static_cast<int>(JobState::kReady)];
}

ReserveRequest Waits(std::vector<std::string> queues, const Holder& holder = {}) {
  ReserveRequest request;
  request.queues = std::move(queues);
  request.wait = absl::Hours(1);
  request.holder = holder;
  return request;
}

// --- Bulk work.

TEST(BulkWork, SmallCommandsPassLargeOnesOfOtherQueuesOnly) {
  TestNode node({.proposer = {.entry_bytes_max = kLargeBytes},
                 .overlay_bytes_max = 1 << 30,
                 .commits = kByHand});
  node.Start();
  const LogIndex before = node.log().last();
  const Results own = {node.Enqueue("video", "x"), node.Enqueue("video", Large()),
                       node.Enqueue("video", Large()), node.Enqueue("video", "x")};
  const auto purge = node.Execute(PurgeQueueCommand{.queue = "video"});
  const auto other = node.Enqueue("mail", "x");
  node.events().RunUntilIdle();
  EXPECT_EQ(CommandsAfter(&node, before), 4u) << "a mark, two small ones, and one large one";
  node.Commit(1);
  EXPECT_TRUE(other.has_value());
  EXPECT_EQ(Answered(own), 1);
  CommitAll(&node);
  for (size_t i = 1; i < own.size(); ++i)
    EXPECT_LT(node.Enqueued(own[i - 1]), node.Enqueued(own[i]));
  EXPECT_EQ(purge->outcome.number.jobs(), 4u);
}

TEST(BulkWork, KeepsItsOrderWhenLeadershipReturns) {
  TestNode node({.proposer = {.entry_bytes_max = kLargeBytes},
                 .overlay_bytes_max = 1 << 30,
                 .commits = kByHand});
  node.Start();
  Results own;
  for (int i = 0; i < 6; ++i) own.push_back(node.Enqueue("video", i % 2 == 0 ? Large() : "x"));
  node.events().RunUntilIdle();
  node.OnLoop([&] { node.log().StopLeading(absl::UnavailableError("cut off")); });
  node.OnLoop([&] { node.log().Lead(); });
  // Given-back commands wait for the retry timer, and large entries rest after a slow commit.
  for (int round = 0; round < 3; ++round) {
    node.events().RunFor(100'000);
    CommitAll(&node);
  }
  for (size_t i = 1; i < own.size(); ++i)
    EXPECT_LT(node.Enqueued(own[i - 1]), node.Enqueued(own[i]));
}

TEST(BulkWork, QueuesTakeTurnsAndAreNotStarvedBySmallCommands) {
  TestNode node({.proposer = {.entry_bytes_max = kLargeBytes, .entries_in_flight_max = 1},
                 .overlay_bytes_max = 1 << 30,
                 .commits = kByHand});
  node.Start();
  for (int i = 0; i < 5; ++i) node.Enqueue("video", Large());
  const auto other = node.Enqueue("scans", Large());
  for (int entry = 0; entry < 4; ++entry) {
    node.OnLoop([&] { node.Enqueue("mail", "x"); });
    node.events().RunUntilIdle();
    node.Commit();
  }
  EXPECT_TRUE(other.has_value());
  EXPECT_EQ(ReadyIn(&node, "video"), 1u);
}

TEST(BulkWork, WaitsForTheFlushWhileSmallCommandsGoOn) {
  TestNode node({.overlay_bytes_max = 1 << 20});
  node.Start();
  JobSpec delayed;
  delayed.delay = LogDuration::Seconds(1);
  for (int i = 0; i < 1500; ++i) node.Enqueue("later", "x", delayed);
  node.events().RunUntilIdle();
  node.Flush();
  const std::string video(1 << 20, 'x');
  node.Enqueued(node.Enqueue("video", video));
  const Results bulk = {node.Execute(KickCommand{.queue = "dead", .bound = kKickMax}),
                        node.Enqueue("video", video)};
  node.events().RunFor(2'000'000);
  node.Enqueued(node.Enqueue("mail", "x"));
  EXPECT_EQ(Answered(bulk), 0);
  EXPECT_EQ(ReadyIn(&node, "later"), 128u) << "one step";
  node.Flush();
  EXPECT_EQ(Answered(bulk), 2);
  node.Flush();  // the second video has used up the room again
  EXPECT_EQ(ReadyIn(&node, "later"), 1500u);
}

TEST(BulkWork, FlushedJobsLeaveMemoryInSlicesUnlessTheyChange) {
  TestNode node({.machine = {.shard = {}, .window_jobs_max = 16, .window_jobs_low = 4}});
  node.Start();
  JobSpec delayed;
  delayed.delay = LogDuration::Seconds(1000);
  for (int i = 0; i < 4000; ++i) node.Enqueue("later", "x", delayed);
  node.events().RunUntilIdle();
  ASSERT_EQ(node.BeginFlush(), TestNode::Freezing::kFrozen);
  ASSERT_TRUE(node.EndFlush().ok());
  EXPECT_GT(node.shard().machine().totals().hot_jobs, 3000u);
  node.Await(node.Execute(KickCommand{.queue = "later", .bound = 100}));
  EXPECT_GE(node.shard().machine().totals().hot_jobs, 100u) << "the kicked jobs are not durable";
  EXPECT_LE(node.shard().machine().totals().hot_jobs, 140u);
  node.shard().machine().CheckInvariants();
}

TEST(BulkWork, ColdBacklogWaitsForItsRowsOutsideTheLog) {
  TestNode node({.machine = {.shard = {}, .window_jobs_max = 600, .window_jobs_low = 300}});
  node.Start();
  JobSpec delayed;
  delayed.delay = LogDuration::Seconds(1);
  for (int i = 0; i < 2000; ++i) node.Enqueue("later", "x", delayed);
  node.events().RunUntilIdle();
  node.Flush();
  node.reader().Pause();
  node.events().RunFor(2'000'000);
  const auto neighbour = node.Enqueue("mail", "x");
  node.events().RunUntilIdle();
  EXPECT_TRUE(neighbour.has_value());
  EXPECT_LT(ReadyIn(&node, "later"), 2000u);
  node.reader().Resume();
  node.events().RunUntilIdle();
  EXPECT_EQ(ReadyIn(&node, "later"), 2000u);
}

// --- Limits.

TEST(FairShares, TheQueueThatFillsTheNodeIsRefusedAlone) {
  for (const Admission::Limits limits :
       {Admission::Limits{.commands_max = 128}, Admission::Limits{.bytes_max = 8000}}) {
    TestNode node({.admission = limits, .commits = kByHand});
    node.Start();
    for (int i = 0; i < 1000; ++i) node.Enqueue("flood", "x");
    EXPECT_TRUE(absl::IsResourceExhausted(node.Enqueue("flood", "x")->status));
    const auto other = node.Enqueue("other", "x");
    const auto worker = node.Execute(DeleteJobCommand{.jobs = {JobId(1)}});
    CommitAll(&node);
    EXPECT_TRUE(other->status.ok());
    EXPECT_TRUE(worker->status.ok());
    EXPECT_EQ(node.router().in_flight(), 0);
  }
}

TEST(FairShares, TheQueueThatFillsTheWaitingRoomIsRefusedAlone) {
  TestNode node({.waiters_max = 64});
  node.Start();
  Results flood(100);
  for (auto& one : flood) one = node.Reserve(Waits({"flood"}));
  const auto other = node.Reserve(Waits({"mail"}));
  node.events().RunUntilIdle();
  EXPECT_EQ(Answered(flood), 100 - 56);
  EXPECT_FALSE(other.has_value());
}

TEST(FairShares, TheClientThatFillsTheNodeThroughManyQueuesIsRefusedAlone) {
  TestNode node({.admission = {.commands_max = 128}, .commits = kByHand});
  node.Start();
  const auto enqueue = [&](const std::string& queue, ClientKey client) {
    EnqueueEncoder encoder(RequestIdentity(), queue, 1);
    encoder.Add({}, {.attributes = {}, .dedup_key = {}, .body = "x"});
    Answer<ExecuteResult> answer;
    node.router().Enqueue(queue, std::move(encoder), answer.Done(), client);
    return answer;
  };
  Results flood;
  for (int i = 0; i < 200; ++i) flood.push_back(enqueue("q" + std::to_string(i), ClientKey(1)));
  EXPECT_EQ(Answered(flood), 200 - 112);
  const auto other = enqueue("mail", ClientKey(2));
  Answer<ExecuteResult> own_worker;
  node.router().Execute({.request = {}, .body = DeleteJobCommand{.jobs = {JobId(1)}}},
                        own_worker.Done(), ClientKey(1));
  CommitAll(&node);
  EXPECT_TRUE(other->status.ok());
  EXPECT_TRUE(own_worker->status.ok());
  EXPECT_EQ(node.router().in_flight(), 0);
}

TEST(FairShares, TheClientThatFillsTheWaitingRoomThroughManyQueuesIsRefusedAlone) {
  TestNode node({.waiters_max = 64});
  node.Start();
  const auto reserve = [&](const std::string& queue, ClientKey client) {
    ReserveRequest request = Waits({queue});
    request.client = client;
    return node.Reserve(std::move(request));
  };
  for (int round = 0; round < 2; ++round) {
    Results flood;
    for (int i = 0; i < 100; ++i) flood.push_back(reserve("q" + std::to_string(i), ClientKey(1)));
    const auto other = reserve("mail", ClientKey(2));
    node.events().RunUntilIdle();
    EXPECT_EQ(Answered(flood), 100 - 56);
    EXPECT_FALSE(other.has_value());
    node.events().RunFor(absl::ToInt64Microseconds(absl::Hours(2)));
  }
}

// --- Wake-ups.

TEST(WakeUps, ASettledLeaseWakesOneReserveOfACappedQueue) {
  TestNode node({});
  node.Start();
  QueueOptions options;
  options.max_reserved = 1;
  node.Execute(PutQueueOptionsCommand{.queue = "mail", .options = options});
  const JobId job = node.Enqueued(node.Enqueue("mail", "x"));
  node.Await(node.Reserve(Waits({"mail"})));
  Results waiting(50);
  for (auto& one : waiting) one = node.Reserve(Waits({"mail"}));
  const LogIndex before = node.log().last();
  for (int i = 0; i < 50; ++i) node.Enqueued(node.Enqueue("mail", "x"));
  EXPECT_EQ(CommandsAfter(&node, before), 50u);
  node.Await(node.Execute(DeleteCommand{.leases = {{job, LeaseToken(1)}}}));
  EXPECT_EQ(CommandsAfter(&node, before), 52u);
  EXPECT_TRUE(waiting.front().has_value());
}

TEST(WakeUps, ArePassedOnByAReserveThatIsRefused) {
  TestNode node({});
  node.Start();
  const Holder holder = node.router().OpenHolder(LeasesAtClose::kRelease, nullptr);
  const auto first = node.Reserve(Waits({"mail"}, holder));
  const auto second = node.Reserve(Waits({"mail"}));
  node.router().CloseHolder(holder, LeasesAtClose::kRelease);
  node.events().RunUntilIdle();
  node.Execute(PauseQueueCommand{
      .queue = "mail", .duration = LogDuration::Seconds(1), .existence = Existence::kCreate});
  node.events().RunUntilIdle();
  node.Enqueue("mail", "x");
  node.events().RunFor(2'000'000);
  EXPECT_EQ(first->outcome.code, OutcomeCode::kHolderGone);
  EXPECT_EQ(second->outcome.grants.size(), 1u);
}

TEST(WakeUps, AFollowerOffersAJobToFewAndThenToMoreUntilItIsTaken) {
  TestNode node({.commits = kByHand});
  node.Start();
  Results offers(50);
  for (size_t i = 0; i < offers.size(); ++i) {
    auto waiter = std::make_unique<Waiter>();
    waiter->id = ReserveId(1000 + i);
    waiter->request = Waits({"mail"});
    waiter->deadline_micros = node.loop().MonotonicMicros() + 60'000'000;
    waiter->offer_only = true;
    waiter->done = offers[i].Done();
    node.OnLoop([&] { node.shard().Reserve(std::move(waiter)); });
  }
  node.Enqueue("mail", "x");
  node.events().RunUntilIdle();
  node.OnLoop([&] { node.log().StopLeading(absl::UnavailableError("handed over")); });
  node.Commit();
  EXPECT_EQ(Answered(offers), 3);
  node.events().RunFor(WaitingReserves::kOfferAgainMicros);
  EXPECT_EQ(Answered(offers), 8);
  node.OnLoop([&] { node.log().Lead(); });
  node.Reserve(Waits({"mail"}));
  CommitAll(&node);
  node.events().RunFor(1'000'000);
  EXPECT_EQ(Answered(offers), 8);
}

// --- Mass events.

TEST(Closes, GoOnlyToShardsWhereTheHolderAskedForLeases) {
  TestNode node({.shards = 4});
  node.Start();
  const Holder holder = node.router().OpenHolder(LeasesAtClose::kRelease, nullptr);
  JobId job;
  for (const uint32_t shard : {1u, 2u, 3u})
    job = node.Enqueued(node.Enqueue(node.QueueIn(shard), "x"));
  for (int i = 0; i < 2; ++i)
    node.Await(node.Reserve(Waits({node.QueueIn(1), node.QueueIn(2)}, holder)));
  node.Await(node.Execute(ReserveJobCommand{.job = job, .holder = holder, .lease = {}}));
  for (const uint32_t shard : {1u, 2u, 3u})
    EXPECT_EQ(ReadyIn(&node, node.QueueIn(shard), shard), 0u);
  const LogIndex before = node.log(0).last();
  node.router().CloseHolder(holder, LeasesAtClose::kLose);
  node.events().RunUntilIdle();
  EXPECT_EQ(node.log(0).last(), before);
  for (const uint32_t shard : {1u, 2u, 3u})
    EXPECT_EQ(ReadyIn(&node, node.QueueIn(shard), shard), 1u);
}

TEST(Closes, EndALeaseThatIsGrantedAfterTheShardHasForgottenTheClose) {
  TestNode node({.overlay_bytes_max = 1 << 30});
  node.Start();
  const Holder holder = node.router().OpenHolder(LeasesAtClose::kRelease, nullptr);
  const auto late = node.Reserve(Waits({"mail"}, holder));
  node.router().CloseHolder(holder, LeasesAtClose::kRelease);
  for (uint64_t n = 1; n <= kClosedHoldersMax; ++n)
    node.Execute(CloseHolderCommand{.holder = {NodeId(2), 1, n}});
  node.Enqueued(node.Enqueue("mail", "x"));
  EXPECT_EQ(late->outcome.grants.size(), 1u);
  EXPECT_EQ(ReadyIn(&node, "mail"), 1u);
}

TEST(QueueLists, HaveFullPagesHoweverQueuesAreSpread) {
  for (const int in_others : {0, 20, 150}) {
    TestNode node({.shards = 4});
    node.Start();
    std::vector<std::string> names;
    for (uint32_t shard = 0; shard < 4; ++shard) {
      for (int i = 0; i < (shard == 0 ? 150 : in_others); ++i)
        names.push_back(node.QueueIn(shard, i));
    }
    for (const std::string& name : names) node.Enqueue(name, "x");
    node.events().RunUntilIdle();
    std::sort(names.begin(), names.end());
    for (size_t at = 0; at < names.size(); at += 100) {
      const auto page = node.Ask(
          QueueListQuery{.after = at == 0 ? "" : names[at - 1], .prefix = "", .limit = 100});
      ASSERT_EQ(node.Await(page).queues.size(), std::min<size_t>(100, names.size() - at));
      for (size_t i = 0; i < page->queues.size(); ++i)
        EXPECT_EQ(page->queues[i].name, names[at + i]);
      EXPECT_EQ(page->more, at + 100 < names.size());
    }
  }
}

}  // namespace
}  // namespace holdfast
