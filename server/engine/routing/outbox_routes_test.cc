// Follow-ups, deliveries, lanes and batches, from the router down to the stored rows.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/engine/routing/router.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

using Texts = std::vector<std::string>;

class OutboxRoutes : public ::testing::Test {
 protected:
  static constexpr uint32_t kShardCount = 3;

  OutboxRoutes() {
    node_.Start();
    for (uint32_t i = 0; i < kShardCount; ++i) {
      node_.OnLoop([&] { node_.shard(i).RaiseTo(kNewestLevel); });
    }
    node_.events().RunUntilIdle();
  }

  TestNode& node() { return node_; }
  std::string In(uint32_t shard, int number = 0) const { return node_.QueueIn(shard, number); }
  void Restart() {
    node_.Flush();
    node_.Crash();
    node_.Start();
  }
  ExecuteResult Do(CommandBody body, const RequestIdentity& request = {}) {
    return node_.Await(node_.Execute(std::move(body), request));
  }
  QueryResult Ask(Query query) { return node_.Await(node_.Ask(std::move(query))); }

  AddressedJob JobFor(const std::string& queue, std::string_view body) {
    return *DecodeAddressedJob(kept_.emplace_back(
        EncodeAddressedJob(queue, {}, {.attributes = {}, .dedup_key = {}, .body = body})));
  }
  LeaseRef Hold(const std::string& queue) {
    node_.Enqueued(node_.Enqueue(queue, "held"));
    const ExecuteResult result = node_.Await(node_.Reserve(queue, absl::ZeroDuration()));
    return {result.outcome.grants.at(0).job.id, result.outcome.grants.at(0).job.token};
  }
  ExecuteResult Follow(const std::string& source, std::vector<AddressedJob> jobs) {
    return Do(CompleteCommand{.held = Hold(source), .follow_ups = std::move(jobs)});
  }
  DeliverCommand TransferOf(uint64_t number, const Texts& bodies) {
    DeliverCommand deliver = {.from = ShardId(0), .to = ShardId(1), .transfer = number};
    for (const std::string& body : bodies) {
      deliver.arrivals.push_back({.entry = {.job = JobId(3)}, .job = JobFor(In(1), body)});
    }
    return deliver;
  }
  ExecuteResult AddToBatch(const std::string& queue, const BatchChange& batch, int jobs) {
    EnqueueEncoder encoder({}, queue, 0);
    for (int i = 0; i < jobs; ++i) encoder.Add({}, {});
    encoder.SetBatch(batch);
    const Answer<ExecuteResult> answer;
    node_.router().Enqueue(queue, std::move(encoder), answer.Done(), kNoClient);
    return node_.Await(answer);
  }

  static JobListQuery ListOf(const std::string& queue, JobState state, uint32_t limit = 100) {
    return {.queue = queue,
            .state = state,
            .after = {},
            .limit = limit,
            .payload_bytes_max = 64 << 20,
            .failures_max = kFailureSlots};
  }
  Texts ReadyIn(const std::string& queue) {
    Texts bodies;
    const QueryResult list = Ask(ListOf(queue, JobState::kReady));
    for (const JobView& job : list.jobs)
      bodies.emplace_back(DecodePayload(job.payload.bytes)->body);
    return bodies;
  }
  // Reads a lane of follow-ups in small pages.
  Texts OnTheirWay(const LaneEnds& ends) {
    Texts bodies;
    JobListQuery query = ListOf(LaneName(ends), JobState::kBuried, 3);
    for (int pages = 0; pages < 100; ++pages) {
      const QueryResult page = Ask(query);
      for (const JobView& entry : page.jobs) {
        bodies.emplace_back(DecodePayload(DecodeAddressedJob(entry.payload.bytes)->payload)->body);
      }
      if (!page.more) break;
      query.after = page.last;
    }
    return bodies;
  }
  Texts BatchesOf(BatchListQuery query) {
    Texts names;
    for (int pages = 0; pages < 100; ++pages) {
      const QueryResult page = Ask(query);
      EXPECT_LE(page.batches.size(), query.limit);
      for (const BatchRow& batch : page.batches) names.push_back(batch.queue + " " + batch.name);
      if (!page.more) break;
      query.after_queue = page.batches.back().queue;
      query.after_name = page.batches.back().name;
    }
    return names;
  }

 private:
  std::deque<std::string> kept_;
  TestNode node_{{.shards = kShardCount,
                  .machine = {.shard = {}, .window_jobs_max = 4, .window_jobs_low = 1},
                  .overlay_bytes_max = 1 << 30}};
};

TEST_F(OutboxRoutes, FollowUpsKeepTheirPayloadsInMemoryAndInTheStore) {
  const std::string near = In(2, 1);
  Texts far;
  std::vector<AddressedJob> jobs = {JobFor(near, "first")};
  for (int i = 0; i < 20; ++i) jobs.push_back(JobFor(In(1), far.emplace_back(std::to_string(i))));
  jobs.push_back(JobFor(near, "last"));
  const CompleteCommand complete = {.held = Hold(In(2)), .follow_ups = jobs};
  const RequestIdentity request = {.session = {}, .digest_high = 1};
  ASSERT_EQ(Do(complete, request).outcome.items.size(), 23U);
  for (int restarts = 0; restarts < 2; ++restarts) {
    const Outcome repeat = Do(complete, request).outcome;
    EXPECT_TRUE(repeat.replayed && repeat.items.at(2).is_outbox_entry);
    EXPECT_EQ(ReadyIn(near), Texts({"first", "last"}));
    EXPECT_EQ(OnTheirWay({In(1), In(2)}), far);
    Restart();
  }
}

TEST_F(OutboxRoutes, OnlyAListOfItsJobsShowsALane) {
  const std::string lane = LaneName({In(1), In(0)});
  const JobId entry = Follow(In(0), {JobFor(In(1), "x")}).outcome.items.at(1).job;
  for (int restarts = 0; restarts < 2; ++restarts) {
    EXPECT_EQ(Ask(JobQuery{entry}).code, OutcomeCode::kJobNotFound);
    EXPECT_TRUE(Ask(QueueListQuery{.after = "", .prefix = lane}).queues.empty());
    for (const Query& query : {Query(QueueQuery{lane}), Query(GroupListQuery{.queue = lane})}) {
      const Answer<QueryResult> answer;
      node().OnLoop([&] { node().shard(0).queries()->Ask(query, answer.Done()); });
      EXPECT_EQ(node().Await(answer).code, OutcomeCode::kQueueNotFound);
    }
    Restart();
  }
}

TEST_F(OutboxRoutes, MovedJobIsListedWithItsPayloadAndFailures) {
  const LeaseRef held = Hold(In(0));
  Do(CompleteCommand{.held = held, .mode = CompleteMode::kBury, .failure = {.message = "why"}});
  Restart();
  ASSERT_EQ(Do(MoveCommand{In(0), JobState::kBuried, {{held.job, "elsewhere"}}}).outcome.code,
            OutcomeCode::kOk);
  for (int restarts = 0; restarts < 2; ++restarts) {
    const QueryResult list = Ask(ListOf(LaneName({"elsewhere", In(0)}), JobState::kBuried));
    ASSERT_EQ(list.jobs.size(), 1U);
    EXPECT_EQ(DecodePayload(list.jobs[0].payload.bytes)->body, "held");
    EXPECT_EQ(list.jobs[0].failures.at(0).message, "why");
    Restart();
  }
}

TEST_F(OutboxRoutes, TransferArrivesOnceAndWakesAReserve) {
  const auto reserve = node().Reserve(In(1), absl::Seconds(30));
  node().events().RunUntilIdle();
  ASSERT_EQ(Do(TransferOf(1, {"a", "b", "c"})).outcome.items.size(), 3U);
  EXPECT_EQ(DecodePayload(reserve->payloads.at(0).bytes)->body, "a");
  EXPECT_EQ(Do(TransferOf(2, {"late"}), {.session = SessionId(9), .sequence = 1}).outcome.code,
            OutcomeCode::kSessionExpired);
  for (int restarts = 0; restarts < 2; ++restarts) {
    EXPECT_EQ(Do(TransferOf(1, {"other"})).outcome.items.size(), 3U);
    EXPECT_EQ(ReadyIn(In(1)), Texts({"b", "c"}));
    Restart();
  }
  EXPECT_TRUE(absl::IsInvalidArgument(Do(DeliverCommand{.to = ShardId(kShardCount)}).status));
}

TEST_F(OutboxRoutes, LargeFollowUpsAndTransfersAreLoggedInParts) {
  const std::string body(2 << 20, 'x');
  const CompleteCommand complete = {.held = Hold(In(1, 1)), .follow_ups = {JobFor(In(1), body)}};
  for (const CommandBody& command : {CommandBody(complete), CommandBody(TransferOf(1, {body}))}) {
    node().Enqueued(node().Enqueue(In(1, 1), "a small job"));
    const uint64_t before = node().log(1).last().value();
    const auto answer = node().Execute(command);
    node().events().RunFor(500'000);
    EXPECT_TRUE(answer->status.ok()) << answer->status;
    EXPECT_GE(node().log(1).last().value(), before + 4);
  }
  EXPECT_TRUE(ReadyIn(In(1)) == Texts({body, body}));
}

TEST_F(OutboxRoutes, NearlyFullDiskAcceptsWhatNeedsNoMoreRoom) {
  const LeaseRef held = Hold(In(0));
  node().enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::ResourceExhaustedError("full"));
  const auto complete = [&](std::vector<AddressedJob> jobs) {
    return Do(CompleteCommand{.held = held, .follow_ups = std::move(jobs)}).status;
  };
  EXPECT_TRUE(absl::IsResourceExhausted(complete({JobFor(In(1), "x"), JobFor(In(1), "y")})));
  EXPECT_TRUE(absl::IsResourceExhausted(complete({JobFor(In(1), std::string(2000, 'x'))})));
  EXPECT_TRUE(complete({JobFor(In(1), "x")}).ok());
  EXPECT_TRUE(Do(TransferOf(1, {"x"})).status.ok());
}

TEST_F(OutboxRoutes, FullDiskRefusesOnlyWhatAddsJobs) {
  node().enqueue_gate().SetReserve(EnqueueGate::Reserve::kUsedUp);
  const LeaseRef held = Hold(In(0));
  AddToBatch(In(2), {.name = "b"}, 1);
  node().enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::ResourceExhaustedError("full"));
  const CompleteCommand adding = {.held = held, .follow_ups = {JobFor(In(1), "x")}};
  EXPECT_TRUE(absl::IsResourceExhausted(Do(adding).status));
  EXPECT_TRUE(absl::IsResourceExhausted(Do(TransferOf(1, {"x"})).status));
  EXPECT_TRUE(absl::IsResourceExhausted(AddToBatch(In(2), {.name = "b"}, 1).status));
  const BatchChange with_follow_up = {.name = "c", .on_end = JobFor(In(1), "x").bytes};
  EXPECT_TRUE(absl::IsResourceExhausted(AddToBatch(In(2), with_follow_up, 0).status));
  EXPECT_EQ(Do(CompleteCommand{.held = held}).outcome.items.size(), 1U);
  EXPECT_EQ(AddToBatch(In(2), {.name = "b", .close = true}, 0).outcome.number.batch_state(),
            BatchState::kClosed);
}

TEST_F(OutboxRoutes, LanesAreListedLongestWaitFirst) {
  for (const uint32_t source : {1, 0, 2}) {
    const std::string target = In((source + 1) % kShardCount);
    Follow(In(source), {JobFor(target, "x"), JobFor(target, "y")});
    node().events().RunFor(1'000'000);
  }
  Restart();
  const QueryResult all = Ask(LaneListQuery{.limit = 2});
  ASSERT_EQ(all.lanes.size(), 2U);
  EXPECT_TRUE(all.more);
  EXPECT_EQ(Texts({all.lanes[0].source, all.lanes[1].source}), Texts({In(1), In(0)}));
  EXPECT_GE(all.lanes[0].waited, LogDuration::Seconds(2));
  const QueryResult one = Ask(LaneListQuery{.source = In(2)});
  ASSERT_EQ(one.lanes.size(), 1U);
  EXPECT_EQ(one.lanes[0].target, In(0));
  EXPECT_EQ(one.lanes[0].entries, 2U);
  EXPECT_GT(one.last_departure, one.lanes[0].state.arrived);
  EXPECT_TRUE(Ask(LaneListQuery{.source = In(2, 1)}).lanes.empty());
  EXPECT_EQ(Ask(TotalsQuery()).totals.entries, 6U);
}

TEST_F(OutboxRoutes, BatchesAreListedInOrderOverAllShards) {
  Texts all;
  Texts running;
  for (const std::string& queue : {In(0), In(1), In(2), In(0, 1)}) {
    AddToBatch(queue, {.name = "a"}, 1);
    AddToBatch(queue, {.name = "b", .close = true}, 0);
    AddToBatch(queue, {.name = "c", .close = true}, 1);
    AddToBatch(queue, {.name = "d", .close = true, .on_end = JobFor("next", "x").bytes}, 0);
    for (const char* name : {" a", " b", " c", " d"}) all.push_back(queue + name);
    for (const char* name : {" a", " c"}) running.push_back(queue + name);
  }
  std::sort(all.begin(), all.end());
  std::sort(running.begin(), running.end());
  Restart();
  EXPECT_EQ(BatchesOf({.limit = 3}), all);
  EXPECT_EQ(BatchesOf({.only_running = true, .limit = 3}), running);
  EXPECT_EQ(BatchesOf({.queue = In(0), .only_running = true, .limit = 1}),
            Texts({In(0) + " a", In(0) + " c"}));
  const BatchRow ended = Ask(BatchListQuery{.queue = In(1), .name = "d"}).batches.at(0);
  EXPECT_EQ(ended.state, BatchState::kEnded);
  EXPECT_EQ(ended.on_end, "");
  EXPECT_EQ(Ask(BatchListQuery{.queue = In(1), .name = "e"}).code, OutcomeCode::kBatchNotFound);
  EXPECT_EQ(Ask(ListOf(In(1), JobState::kReady)).jobs.at(1).batch, "c");
}

TEST_F(OutboxRoutes, CancelFindsTheStoredJobsOfItsBatch) {
  AddToBatch(In(1), {.name = "gone"}, 50);
  AddToBatch(In(1), {.name = "stays"}, 2);
  Restart();
  Do(CancelBatchCommand{In(1), "gone"});
  node().events().RunFor(5'000'000);
  Restart();
  EXPECT_EQ(ReadyIn(In(1)).size(), 2U);
  EXPECT_EQ(Ask(BatchListQuery{.queue = In(1), .name = "gone"}).batches.at(0).counts.cancelled,
            50U);
}

}  // namespace
}  // namespace holdfast
