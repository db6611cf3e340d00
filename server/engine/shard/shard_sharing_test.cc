// How one queue's mass events and large jobs share a shard with other queues.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "queue/model/retiming.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/engine/shard/pacing/bulk_pace.h"
#include "server/engine/shard/pacing/expiry_steps.h"
#include "server/engine/shard/payload_reader.h"

namespace holdfast {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kMassJobs = 5 * BulkPace::kBurstJobs;
constexpr int64_t kPacedMicros = (kMassJobs - BulkPace::kBurstJobs) * BulkPace::kMicrosPerJob;

class MassEventTest : public testing::Test {
 protected:
  void StartWithJobsDueInASecond() {
    node_.Start();
    JobSpec spec;
    spec.delay = LogDuration::Seconds(1);
    for (int64_t i = 0; i < kMassJobs; ++i) node_.Enqueue("mass", "x", spec);
    node_.events().RunUntilIdle();
  }
  void RunBesideAClient(int64_t micros) {
    for (constexpr int64_t kStep = 10'000; micros > 0; micros -= kStep) {
      node_.Enqueue("neighbour", "x");
      node_.events().RunFor(kStep);
    }
  }
  int64_t Ready(const std::string& queue) {
    return static_cast<int64_t>(
        node_.shard().machine().FindQueue(queue)->counts[static_cast<int>(JobState::kReady)]);
  }

  TestNode node_{{.overlay_bytes_max = UINT64_MAX, .level = kNewestLevel}};
};

TEST_F(MassEventTest, RunsAtFullSpeedWithoutClients) {
  StartWithJobsDueInASecond();
  node_.events().RunFor(kSecond + 1000);
  EXPECT_EQ(Ready("mass"), kMassJobs);
}

TEST_F(MassEventTest, IsPacedBesideAClient) {
  StartWithJobsDueInASecond();
  RunBesideAClient(kSecond + kPacedMicros / 2);
  EXPECT_GT(Ready("mass"), kMassJobs / 2);
  EXPECT_LT(Ready("mass"), kMassJobs * 3 / 4);
  RunBesideAClient(kPacedMicros / 2 + 20'000);
  EXPECT_EQ(Ready("mass"), kMassJobs);
}

TEST_F(MassEventTest, EndsAfterTheClientHasLeft) {
  StartWithJobsDueInASecond();
  RunBesideAClient(kSecond + 10'000);
  ASSERT_LT(Ready("mass"), kMassJobs);
  node_.events().RunFor(BulkPace::kQuietMicros + 10'000);
  EXPECT_EQ(Ready("mass"), kMassJobs);
}

// A waiting worker got its job only after the other queue's whole backlog had been worked off.
TEST_F(MassEventTest, DoesNotHoldUpAnotherQueuesDelay) {
  StartWithJobsDueInASecond();
  JobSpec spec;
  spec.delay = LogDuration::Micros(kSecond + 50'000);
  node_.Enqueue("other", "x", spec);
  const auto reserve = node_.Reserve("other", absl::Seconds(10));
  RunBesideAClient(kSecond + 70'000);
  ASSERT_TRUE(reserve.has_value());
  EXPECT_EQ(reserve->outcome.grants.size(), 1u);
  EXPECT_LT(Ready("mass"), kMassJobs / 2);
}

// They ran at once but were charged, so everything that could rest paid their debt.
TEST_F(MassEventTest, SmallKicksDoNotHoldUpALargeJob) {
  StartWithJobsDueInASecond();
  for (int64_t kicked = 0; kicked < kMassJobs; kicked += 500) {
    node_.Enqueue("neighbour", "x");
    ASSERT_EQ(node_.Await(node_.Execute(KickCommand{"mass", 500})).outcome.number.jobs(), 500u);
  }
  const auto large = node_.Enqueue("large", std::string(1 << 20, 'x'));
  node_.events().RunUntilIdle();
  EXPECT_TRUE(large.has_value());
}

TEST(BulkPace, TrafficOfTheShardPaysForItsExpiry) {
  std::atomic<int64_t> seen = 0;
  BulkPace pace(&seen);
  for (int64_t now = kSecond; now < 2 * kSecond; now += 1000) {
    pace.Applied({.client_jobs = 1000}, now);
    pace.Applied({.bulk_jobs = 1000}, now);
    ASSERT_LE(pace.rests_until_micros(), now);
  }
}

TEST(BulkPace, ClientsOfAnotherShardCount) {
  std::atomic<int64_t> seen = 0;
  BulkPace busy(&seen);
  BulkPace mass(&seen);
  mass.Applied({.bulk_jobs = kMassJobs}, kSecond);
  EXPECT_LE(mass.rests_until_micros(), kSecond);
  busy.Applied({.client_jobs = 1}, kSecond);
  mass.Applied({.bulk_jobs = kMassJobs}, kSecond);
  EXPECT_EQ(mass.rests_until_micros(), kSecond + BulkPace::kRestMicrosMax);
}

struct ExpiryRun {
  int64_t jobs = 0;
  uint32_t largest_step = 0;
};

// The tenth second of a backlog, in a shard whose steps take `took_micros`.
ExpiryRun RunExpiry(int64_t took_micros, EntryWork clients_per_step) {
  std::atomic<int64_t> seen = 0;
  BulkPace pace(&seen);
  ExpirySteps steps;
  ExpiryRun run;
  for (int64_t now = 0; now < 10 * kSecond;) {
    if (pace.rests_until_micros() > now) steps.Rests();
    now = std::max(now, pace.rests_until_micros()) + took_micros;
    const uint32_t jobs = steps.jobs();
    pace.Applied(clients_per_step, now);
    pace.Applied({.bulk_jobs = jobs}, now);
    steps.Applied(took_micros);
    if (now >= 9 * kSecond) run = {run.jobs + jobs, std::max(run.largest_step, jobs)};
  }
  return run;
}

// A commit on three nodes takes 4 ms, so each step had 1,000 jobs and was followed by a long rest.
TEST(ExpirySteps, ShrinkBesideAClientAndKeepThePace) {
  const ExpiryRun run = RunExpiry(4000, {.client_jobs = 1});
  EXPECT_LT(run.largest_step, 300u);
  EXPECT_GT(run.jobs, kSecond / BulkPace::kMicrosPerJob * 95 / 100);
}

TEST(ExpirySteps, StayLargeWhenNothingRests) {
  constexpr int64_t kFullSpeed = kSecond / 4000 * ExpirySteps::kJobsMax;
  EXPECT_GE(RunExpiry(4000, {}).jobs, kFullSpeed);
  EXPECT_GE(RunExpiry(4000, {.client_jobs = 1000}).jobs, kFullSpeed);
  EXPECT_GE(RunExpiry(50'000, {.client_jobs = 1}).jobs, 20 * ExpirySteps::kJobsMax);
}

TEST(ExpirySteps, GrowAgainAfterTheLastRest) {
  ExpirySteps steps;
  for (int step = 0; step < 5; ++step) {
    steps.Applied(4000);
    steps.Rests();
  }
  EXPECT_EQ(steps.jobs(), 128u);
  for (int step = 0; step < 12; ++step) steps.Applied(4000);
  EXPECT_EQ(steps.jobs(), 1000u);
}

TEST(NewRetention, WaitsForItsRowsOutsideTheLog) {
  TestNode::Options options = {.overlay_bytes_max = UINT64_MAX};
  options.machine.window_jobs_max = 64;
  options.machine.window_jobs_low = 32;
  TestNode node(options);
  node.Start();
  node.OnLoop([&] { node.shard().RaiseTo(kNewestLevel); });
  for (int64_t i = 0; i < kMassJobs; ++i) node.Enqueue("mass", "x");
  node.events().RunUntilIdle();
  node.Flush();
  const auto neighbour_is_served = [&] {
    const auto enqueue = node.Enqueue("neighbour", "x");
    node.events().RunFor(10'000);
    return enqueue.has_value();
  };
  const auto is_retiming = [&] { return IsRetiming(*node.shard().machine().FindQueue("mass")); };
  ASSERT_TRUE(neighbour_is_served());
  ConfigureQueueCommand configure = {.queue = "mass", .fields = kFieldOf<&QueueOptions::ttl>};
  configure.options.ttl = LogDuration::Seconds(3600);
  configure.retimes_ttl = true;
  node.Execute(configure);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(neighbour_is_served());

  node.reader().Pause();
  for (int64_t micros = 0; micros < 2 * kPacedMicros; micros += 10'000) {
    ASSERT_TRUE(neighbour_is_served()) << micros;
  }
  EXPECT_TRUE(is_retiming());
  node.reader().Resume();
  node.events().RunFor(10 * kSecond);
  EXPECT_FALSE(is_retiming());
}

TEST(LargeJob, ReadFromTheStoreDoesNotHoldUpASmallOne) {
  TestNode node({.overlay_bytes_max = UINT64_MAX});
  node.Start();
  node.Enqueued(node.Enqueue("large", std::string(PayloadReader::kLargeBytes, 'x')));
  node.Enqueued(node.Enqueue("small", "x"));
  node.Flush();
  node.large_reader().Pause();
  const auto large = node.Reserve("large", absl::ZeroDuration());
  node.events().RunUntilIdle();
  EXPECT_EQ(node.Await(node.Reserve("small", absl::ZeroDuration())).payloads.size(), 1u);
  EXPECT_FALSE(large.has_value());
  node.large_reader().Resume();
  EXPECT_GT(node.Await(large).payloads.at(0).bytes.size(), PayloadReader::kLargeBytes);
}

}  // namespace
}  // namespace holdfast
