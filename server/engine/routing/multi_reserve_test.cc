// Rules of reserves with a request id, and of the order over several shards.

#include "server/engine/routing/multi_reserve.h"

#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr uint32_t kShards = 4;

std::vector<JobId> JobsOf(const ExecuteResult& result) {
  std::vector<JobId> jobs;
  for (const Grant& grant : result.outcome.grants) jobs.push_back(grant.job.id);
  return jobs;
}

LeaseRefs LeasesOf(const ExecuteResult& result) {
  LeaseRefs leases;
  for (const Grant& grant : result.outcome.grants) {
    leases.push_back({grant.job.id, grant.job.token});
  }
  return leases;
}

std::vector<std::pair<uint64_t, uint64_t>> Pairs(const LeaseRefs& leases) {
  std::vector<std::pair<uint64_t, uint64_t>> pairs;
  for (const LeaseRef& lease : leases) pairs.emplace_back(lease.job.value(), lease.token.value());
  return pairs;
}

class ReserveInSteps : public testing::Test {
 protected:
  ReserveInSteps() : node_({.shards = kShards}) { node_.Start(); }

  // A job in the shard's queue, some time after all before it.
  JobId Put(uint32_t shard, uint32_t priority = 0, std::string_view body = "x") {
    node_.events().RunFor(1000);
    JobSpec spec;
    spec.priority = priority;
    return node_.Enqueued(node_.Enqueue(node_.QueueIn(shard), body, spec));
  }
  ReserveRequest From(const std::vector<uint32_t>& shards, uint32_t max) {
    ReserveRequest request;
    for (const uint32_t shard : shards) request.queues.push_back(node_.QueueIn(shard));
    request.max = max;
    return request;
  }
  uint64_t Count(uint32_t shard, JobState state) {
    const QueueRecord* queue = node_.shard(shard).machine().FindQueue(node_.QueueIn(shard));
    return queue == nullptr ? 0 : queue->counts[static_cast<int>(state)];
  }
  uint64_t Remembered() {
    uint64_t requests = 0;
    for (uint32_t i = 0; i < kShards; ++i) requests += node_.shard(i).machine().totals().requests;
    return requests;
  }

  // The shard is placed, and has lost its quorum.
  void StopShard(uint32_t shard) {
    node_.OnLoop([&] {
      node_.log(shard).StopLeading(absl::UnavailableError("deposed"));
      node_.leader_client(shard).OnLeader(ReplicaId());
      node_.leader_client(shard).SetRole({.is_placed = true, .has_copy = false});
      node_.leader_client(shard).SetObstacle("2 of 3 are down");
    });
  }
  ReserveRequest WaitingAt(const std::vector<uint32_t>& shards) {
    ReserveRequest request = From(shards, 10);
    request.wait = absl::Seconds(5);
    return request;
  }

  TestNode node_;
};

TEST_F(ReserveInSteps, ServesTheOtherShardsWhileOneIsStopped) {
  const JobId stranded = Put(0);
  const JobId ready = Put(1);
  StopShard(0);
  EXPECT_EQ(JobsOf(node_.Await(node_.Reserve(From({0, 1}, 10)))), std::vector{ready});

  const auto waiting = node_.Reserve(WaitingAt({0, 1}));
  const JobId later = Put(1);
  EXPECT_EQ(JobsOf(node_.Await(waiting)), std::vector{later});

  const auto until_back = node_.Reserve(WaitingAt({0, 1}));
  node_.events().RunFor(kSecond);
  node_.OnLoop([&] { node_.log(0).Lead(); });
  node_.events().RunFor(kSecond);  // until the next probe
  EXPECT_EQ(JobsOf(node_.Await(until_back)), std::vector{stranded});
}

TEST_F(ReserveInSteps, ClaimsNothingAboutAStoppedShard) {
  StopShard(0);
  StopShard(2);
  const absl::Status stopped =
      absl::UnavailableError("could not read from shard 0: 2 of 3 are down");
  EXPECT_EQ(node_.Await(node_.Reserve(WaitingAt({0, 2}))).status, stopped);
  EXPECT_EQ(node_.Await(node_.Reserve(From({0, 1}, 1))).status, stopped);

  const auto waiting = node_.Reserve(WaitingAt({0, 1}));
  node_.events().RunFor(4 * kSecond);
  EXPECT_FALSE(waiting.has_value());
  node_.events().RunFor(2 * kSecond);
  EXPECT_EQ(waiting->status.code(), absl::StatusCode::kUnavailable);

  // A request id does not tie the other shards to the stopped one either.
  const JobId ready = Put(1);
  ReserveRequest repeatable = From({0, 1}, 1);
  repeatable.request.digest_high = 1;
  EXPECT_EQ(JobsOf(node_.Await(node_.Reserve(repeatable))), std::vector{ready});
}

// They came shard by shard.
TEST_F(ReserveInSteps, AnswersInOrderOverAllShards) {
  const JobId fifth = Put(3, 7, "fifth");
  const JobId third = Put(2, 5, "third");
  const JobId fourth = Put(0, 5, "fourth");
  const JobId first = Put(2, 1, "first");
  const JobId second = Put(1, 1, "second");
  const auto answer = node_.Reserve(From({0, 1, 2, 3}, 10));
  const ExecuteResult& result = node_.Await(answer);
  EXPECT_EQ(JobsOf(result), (std::vector<JobId>{first, second, third, fourth, fifth}));
  std::vector<std::string> bodies;
  for (const PayloadRef& payload : result.payloads) {
    bodies.emplace_back(DecodePayload(payload.bytes)->body);
  }
  EXPECT_EQ(bodies, (std::vector<std::string>{"first", "second", "third", "fourth", "fifth"}));
  EXPECT_EQ(result.times.size(), 5u);
}

TEST_F(ReserveInSteps, TellsLogTimeSoThatWhatIsLeftOfALeaseIsKnown) {
  Put(0);
  Put(1);
  ReserveRequest request = From({0, 1}, 2);
  request.lease = LogDuration::Seconds(10);
  const ExecuteResult result = node_.Await(node_.Reserve(std::move(request)));
  ASSERT_EQ(result.outcome.grants.size(), 2u);
  for (size_t i = 0; i < 2; ++i) {
    EXPECT_EQ(result.outcome.grants[i].job.due - result.TimeOf(i), LogDuration::Seconds(10));
  }
  node_.events().RunFor(4 * kSecond);
  TouchCommand touch;
  touch.leases = LeasesOf(result);
  const ExecuteResult touched = node_.Await(node_.Execute(std::move(touch)));
  for (size_t i = 0; i < 2; ++i) {
    EXPECT_EQ(touched.outcome.items[i].due - touched.TimeOf(i), LogDuration::Seconds(10));
  }
}

// After a restart nothing was known of the jobs, and the first shard's were taken first.
TEST(ReserveOverSeveralShards, TakesTheBestJobsThoughTheyAreNotInMemory) {
  TestNode::Options options{.shards = 2};
  options.machine.window_jobs_max = 2;
  options.machine.window_jobs_low = 0;  // nothing is fetched ahead of need
  options.machine.hot_jobs_max = 2;
  TestNode node(options);
  node.Start();
  std::vector<JobId> best;
  for (uint32_t i = 0; i < 10; ++i) {
    JobSpec spec;
    spec.priority = 9;
    node.Enqueued(node.Enqueue(node.QueueIn(0), "x", spec));
    spec.priority = i;
    if (i < 9) best.push_back(node.Enqueued(node.Enqueue(node.QueueIn(1), "x", spec)));
  }
  node.Flush();
  node.Crash();
  node.Start();
  ReserveRequest request;
  request.queues = {node.QueueIn(0), node.QueueIn(1)};
  request.max = 9;
  EXPECT_EQ(JobsOf(node.Await(node.Reserve(request))), best);
}

// UNAVAILABLE promises that nothing was leased anywhere.
TEST(ReserveOverSeveralShards, IsUndecidedIfOneOfThemIs) {
  TestNode node({.shards = 2, .commits = ScriptedLog::Commits::kByHand});
  node.Start();
  ReserveRequest request;
  for (const uint32_t shard : {0, 1}) {
    request.queues.push_back(node.QueueIn(shard));
    node.Enqueue(node.QueueIn(shard), "x");
    node.events().RunUntilIdle();
    node.Commit(SIZE_MAX, shard);
  }
  request.max = 2;
  const auto answer = node.Reserve(std::move(request));
  node.events().RunUntilIdle();
  node.OnLoop([&] {
    for (const uint32_t shard : {0, 1}) {
      node.log(shard).StopLeading(absl::UnavailableError("cut off"));
    }
    node.log(0).Replace(raft::EntryType::kNoOp, "");  // so it will never be committed there
    node.log(0).Commit();
  });
  node.events().RunFor(25 * kSecond);
  EXPECT_EQ(node.Await(answer).status.code(), absl::StatusCode::kUnknown);
}

// --- With a request id. Every rule holds for one shard and for several.

class RepeatedReserve : public ReserveInSteps,
                        public testing::WithParamInterface<std::vector<uint32_t>> {
 protected:
  // The same request each time.
  ReserveRequest Request(absl::Duration wait = absl::ZeroDuration(), uint64_t id = 1) {
    ReserveRequest request = From(GetParam(), 2);
    request.wait = wait;
    request.request.digest_high = id;
    request.request.digest_low = 99;
    return request;
  }
  uint32_t First() const { return GetParam().front(); }
  uint32_t Last() const { return GetParam().back(); }
  ExecuteResult Reserve(const ReserveRequest& request) {
    return node_.Await(node_.Reserve(request));
  }
  void GiveBack(const ExecuteResult& result) {
    ReturnUndeliveredCommand command;
    command.leases = LeasesOf(result);
    node_.Await(node_.Execute(std::move(command), DeliveryOf(Request().request)));
  }
};

INSTANTIATE_TEST_SUITE_P(OneAndSeveralShards, RepeatedReserve,
                         testing::Values(std::vector<uint32_t>{2}, std::vector<uint32_t>{1, 2, 3}));

TEST_P(RepeatedReserve, IsGivenTheSameLeasesAndNoOthers) {
  Put(First(), 5);
  Put(Last(), 5);
  const ExecuteResult first = Reserve(Request());
  ASSERT_EQ(first.outcome.grants.size(), 2u);
  EXPECT_FALSE(first.outcome.replayed);
  Put(First(), 1);  // which a new request would be given first
  const ExecuteResult again = Reserve(Request());
  EXPECT_TRUE(again.outcome.replayed);
  EXPECT_EQ(Pairs(LeasesOf(again)), Pairs(LeasesOf(first)));
  EXPECT_EQ(again.payloads.size(), 2u);
  const ExecuteResult other = Reserve(Request(absl::ZeroDuration(), 2));
  EXPECT_FALSE(other.outcome.replayed);
  EXPECT_EQ(other.outcome.grants.size(), 1u);
}

TEST_P(RepeatedReserve, StartsTheLeasesAgain) {
  Put(Last());
  const ExecuteResult first = Reserve(Request());
  node_.events().RunFor(40 * kSecond);
  const ExecuteResult again = Reserve(Request());
  ASSERT_EQ(again.outcome.grants.size(), 1u);
  EXPECT_EQ(again.outcome.grants[0].job.due - again.TimeOf(0), LogDuration::Seconds(60));
  node_.events().RunFor(40 * kSecond);
  EXPECT_EQ(Count(Last(), JobState::kReserved), 1u);
}

TEST_P(RepeatedReserve, StartsTheLeasesAgainEachTime) {
  Put(First());
  Put(Last());
  Reserve(Request());
  for (int repeat = 0; repeat < 4; ++repeat) {
    node_.events().RunFor(40 * kSecond);
    const ExecuteResult again = Reserve(Request());
    ASSERT_EQ(again.outcome.grants.size(), 2u);
    EXPECT_EQ(again.outcome.grants[1].job.due - again.TimeOf(1), LogDuration::Seconds(60));
  }
}

TEST_P(RepeatedReserve, ThatFoundNothingIsNotRememberedAndMayWait) {
  EXPECT_EQ(Reserve(Request()).outcome.code, OutcomeCode::kNothingReady);
  const auto ended = node_.Reserve(Request(absl::Seconds(5)));
  node_.events().RunFor(5 * kSecond - 1);
  EXPECT_FALSE(ended.has_value());
  node_.events().RunFor(1);
  EXPECT_EQ(node_.Await(ended).outcome.code, OutcomeCode::kNothingReady);
  EXPECT_EQ(Remembered(), 0u);
  const auto waits = node_.Reserve(Request(absl::Seconds(5)));
  node_.events().RunFor(kSecond);
  const JobId job = Put(Last());
  EXPECT_EQ(JobsOf(node_.Await(waits)), std::vector<JobId>{job});
  EXPECT_EQ(JobsOf(Reserve(Request(absl::Seconds(5)))), std::vector<JobId>{job});
}

TEST_P(RepeatedReserve, ThatFindsNothingTakesNoEntryOfTheLog) {
  const auto entries = [this] {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < kShards; ++i) sum += node_.log(i).last().value();
    return sum;
  };
  node_.events().RunUntilIdle();
  const uint64_t before = entries();
  Reserve(Request());
  const auto waits = node_.Reserve(Request(absl::Seconds(5)));
  node_.events().RunFor(5 * kSecond);
  EXPECT_TRUE(waits.has_value());
  EXPECT_EQ(entries(), before);
}

// The first one's connection is silent, and the server has not noticed.
TEST_P(RepeatedReserve, WhileTheFirstStillWaitsIsGivenTheSameJob) {
  const auto first = node_.Reserve(Request(absl::Seconds(5)));
  const auto second = node_.Reserve(Request(absl::Seconds(5)));
  node_.events().RunFor(kSecond);
  const JobId job = Put(Last());
  node_.events().RunFor(5 * kSecond);
  EXPECT_EQ(JobsOf(node_.Await(first)), std::vector<JobId>{job});
  EXPECT_EQ(JobsOf(node_.Await(second)), std::vector<JobId>{job});
}

TEST_P(RepeatedReserve, IsGivenNothingOnceTheJobsHaveGoneBack) {
  Put(Last());
  GiveBack(Reserve(Request()));
  EXPECT_EQ(Count(Last(), JobState::kReady), 1u);
  const ExecuteResult again = Reserve(Request(absl::Seconds(5)));
  EXPECT_TRUE(again.outcome.replayed);
  EXPECT_EQ(again.outcome.code, OutcomeCode::kNothingReady);
  EXPECT_EQ(Count(Last(), JobState::kReady), 1u);
}

// The connection of the first one breaks, and its client is faster than the server that notices.
TEST_P(RepeatedReserve, KeepsItsJobsThoughTheFirstOnesAreGivenBackLater) {
  Put(Last());
  const ExecuteResult first = Reserve(Request());
  ASSERT_EQ(Reserve(Request()).outcome.grants.size(), 1u);
  GiveBack(first);
  EXPECT_EQ(Count(Last(), JobState::kReserved), 1u);
  EXPECT_EQ(Pairs(LeasesOf(Reserve(Request()))), Pairs(LeasesOf(first)));
}

TEST_P(RepeatedReserve, IsGivenOnlyTheJobsThatAreStillLeased) {
  Put(First());
  const JobId left = Put(Last(), 1);
  const ExecuteResult first = Reserve(Request());
  ASSERT_EQ(first.outcome.grants.size(), 2u);
  DeleteCommand remove;
  remove.leases.push_back(LeasesOf(first)[0]);
  node_.Await(node_.Execute(std::move(remove)));
  EXPECT_EQ(JobsOf(Reserve(Request())), std::vector<JobId>{left});
  EXPECT_EQ(JobsOf(Reserve(Request())), std::vector<JobId>{left});
}

TEST_P(RepeatedReserve, CanGiveBackWhatTheFirstOneWasGiven) {
  Put(First());
  Put(Last());
  ReserveRequest request = Request(absl::Seconds(5));
  request.give_back = true;
  EXPECT_TRUE(Reserve(request).outcome.grants.empty()) << "there is nothing to give back";
  EXPECT_EQ(Remembered(), 0u);
  EXPECT_EQ(Reserve(Request()).outcome.grants.size(), 2u);
  EXPECT_EQ(Reserve(Request()).outcome.grants.size(), 2u);
  EXPECT_TRUE(Reserve(request).outcome.grants.empty());
  EXPECT_EQ(Count(First(), JobState::kReserved) + Count(Last(), JobState::kReserved), 0u);
  const ExecuteResult next = Reserve(Request(absl::ZeroDuration(), 2));
  ASSERT_EQ(next.outcome.grants.size(), 2u);
  EXPECT_EQ(next.outcome.grants[0].job.attempts, 1u) << "as if never handed out";
}

TEST_P(RepeatedReserve, CancelledWhileItWaitsTakesNothing) {
  ReserveId id;
  const auto answer = node_.Reserve(Request(absl::Seconds(5)), &id);
  node_.events().RunFor(kSecond);
  node_.router().CancelReserve(id);
  EXPECT_EQ(node_.Await(answer).outcome.code, OutcomeCode::kNothingReady);
  Put(Last());
  EXPECT_EQ(Count(Last(), JobState::kReady), 1u);
}

TEST_P(RepeatedReserve, EndsWhenTheNodeDrains) {
  const auto answer = node_.Reserve(Request(absl::Seconds(5)));
  node_.events().RunUntilIdle();
  node_.router().Drain();
  EXPECT_EQ(node_.Await(answer).outcome.code, OutcomeCode::kNothingReady);
}

// Both wait, and the first job goes to the first one. The next wakes the repeat, which is then
// answered with the first job, too.
TEST(RepeatedReserveThatIsCancelled, LeavesTheJobsToTheFirstOne) {
  TestNode node({.commits = ScriptedLog::Commits::kByHand});
  node.Start();
  ReserveRequest request;
  request.queues = {"mail"};
  request.wait = absl::Seconds(5);
  request.request.digest_low = 1;
  const auto first = node.Reserve(request);
  node.events().RunUntilIdle();
  ReserveId id;
  const auto repeat = node.Reserve(request, &id);
  node.events().RunUntilIdle();
  const auto commit = [&] {
    node.events().RunUntilIdle();
    node.Commit();
    node.events().RunUntilIdle();
  };
  node.Enqueue("mail", "x");
  commit();
  ASSERT_EQ(node.Await(first).outcome.grants.size(), 1u);
  node.Enqueue("mail", "y");
  node.events().RunUntilIdle();
  node.router().CancelReserve(id);
  commit();
  EXPECT_TRUE(node.Await(repeat).outcome.grants.empty());
  commit();
  const QueueRecord* const queue = node.shard().machine().FindQueue("mail");
  EXPECT_EQ(queue->counts[static_cast<int>(JobState::kReserved)], 1u);
  EXPECT_EQ(queue->counts[static_cast<int>(JobState::kReady)], 1u);
}

TEST_P(RepeatedReserve, SurvivesARestart) {
  Put(Last());
  const ExecuteResult first = Reserve(Request());
  node_.Crash();
  node_.Start();
  EXPECT_EQ(Pairs(LeasesOf(Reserve(Request()))), Pairs(LeasesOf(first)));
}

}  // namespace
}  // namespace holdfast
