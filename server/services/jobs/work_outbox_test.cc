#include "server/services/jobs/work_outbox.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/work.pb.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// Records the ids of the jobs that are given back.
struct ReturnedJobs {
  std::vector<uint64_t> ids;
  ReturnPath path{[this](const Command& command) {
    for (const LeaseRef& lease : std::get<ReturnUndeliveredCommand>(command.body).leases) {
      ids.push_back(lease.job.value());
    }
  }};
};

void AddJobTo(WorkOutbox* outbox, const ReturnPath& path, uint64_t id, std::string payload) {
  WorkOutbox::GrantedJob job;
  job.grant.job.id = JobId(id);
  job.payload.owner = std::make_shared<const std::string>(std::move(payload));
  job.payload.bytes = *job.payload.owner;
  outbox->hand_out.Append(HandOut(path, {&job.grant, 1}));
  outbox->jobs.push_back(std::move(job));
}

TEST(WorkOutbox, DroppedOutboxGivesBackOnlyTheJobsThatWereNotDelivered) {
  ReturnedJobs returned;
  {
    WorkOutbox outbox;
    AddJobTo(&outbox, returned.path, 1, std::string(WorkOutbox::kPayloadBytesMax, 'x'));
    AddJobTo(&outbox, returned.path, 2, "x");
    AddJobTo(&outbox, returned.path, 3, "x");
    WorkOutbox message;
    outbox.MoveMessageTo(&message);
    message.hand_out.MarkDelivered();
  }
  EXPECT_EQ(returned.ids, (std::vector<uint64_t>{2, 3}));
}

TEST(WorkOutbox, AMessageTakesJobsUpToItsPayloadLimitAndAlwaysOne) {
  ReturnedJobs returned;
  WorkOutbox outbox;
  AddJobTo(&outbox, returned.path, 1, std::string(WorkOutbox::kPayloadBytesMax + 1, 'x'));
  AddJobTo(&outbox, returned.path, 2, std::string(WorkOutbox::kPayloadBytesMax, 'x'));
  AddJobTo(&outbox, returned.path, 3, "x");
  WorkOutbox message;
  for (const uint64_t id : {1, 2, 3}) {
    outbox.MoveMessageTo(&message);
    ASSERT_EQ(message.jobs.size(), 1u);
    EXPECT_EQ(message.jobs.front().grant.job.id, JobId(id));
  }
  EXPECT_TRUE(outbox.empty());
}

TEST(WorkOutbox, AMessageStopsTakingResultsOnceItHasEnough) {
  WorkOutbox outbox;
  for (const uint64_t sequence : {1, 2, 3}) {
    outbox.settled.push_back({.settling = {.sequence = sequence, .leases = 9'999}});
  }
  WorkOutbox message;
  outbox.MoveMessageTo(&message);
  EXPECT_EQ(message.settled.size(), 2u);
  EXPECT_EQ(outbox.settled.size(), 1u);
}

TEST(WorkOutbox, NoticesAreToldOnce) {
  WorkOutbox outbox;
  outbox.settlements_max = 7;
  outbox.pushing_stopped = true;
  outbox.drain = absl::Seconds(2);
  WorkOutbox message;
  outbox.MoveMessageTo(&message);
  EXPECT_TRUE(outbox.empty());
  v1::WorkResponse response;
  HandOut left_out;
  std::string encoded;
  EXPECT_TRUE(message.Encode(LogDuration(), &encoded, &left_out).ok());
  ASSERT_TRUE(response.ParseFromString(encoded));
  EXPECT_EQ(response.window().settlements_max(), 7u);
  EXPECT_TRUE(response.pushing_stopped());
  EXPECT_EQ(response.drain().remaining().seconds(), 2);
  outbox.MoveMessageTo(&message);
  EXPECT_TRUE(message.empty());
}

TEST(WorkOutbox, ResultsOfDeletesHaveTheBytesOfTheirMessage) {
  WorkOutbox outbox;
  v1::WorkResponse expected;
  for (const size_t leases : {0, 1, 2, 100}) {
    WorkOutbox::Settled settled{.settling = {.sequence = 2 * leases, .leases = leases}};
    settled.result.outcome.items.resize(leases);
    settled.result.outcome.replayed = leases == 2;
    outbox.settled.push_back(std::move(settled));
    v1::SettlementResult* const result = expected.add_results();
    result->set_sequence(2 * leases);
    result->set_replayed(leases == 2);
    for (size_t i = 0; i < leases; ++i) result->add_results();
  }
  std::string encoded;
  HandOut left_out;
  EXPECT_TRUE(outbox.Encode(LogDuration(), &encoded, &left_out).ok());
  EXPECT_EQ(encoded, expected.SerializeAsString());
}

TEST(WorkOutbox, JobsFromTheFirstThatCannotBeWrittenAreLeftOut) {
  ReturnedJobs returned;
  std::string payload;
  AppendPayload(&payload, {.attributes = {}, .dedup_key = {}, .body = "hello"});
  WorkOutbox outbox;
  AddJobTo(&outbox, returned.path, 1, payload);
  AddJobTo(&outbox, returned.path, 2, "damaged");
  AddJobTo(&outbox, returned.path, 3, payload);
  v1::WorkResponse response;
  HandOut left_out;
  std::string encoded;
  EXPECT_FALSE(outbox.Encode(LogDuration(), &encoded, &left_out).ok());
  ASSERT_TRUE(response.ParseFromString(encoded));
  ASSERT_EQ(response.jobs_size(), 1);
  EXPECT_EQ(response.jobs(0).body(), "hello");
  left_out.GiveBack();
  EXPECT_EQ(returned.ids, (std::vector<uint64_t>{2, 3}));
  EXPECT_EQ(outbox.hand_out.leases().size(), 1u);
}

}  // namespace
}  // namespace holdfast
