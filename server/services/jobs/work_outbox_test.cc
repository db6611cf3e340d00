#include "server/services/jobs/work_outbox.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/work.pb.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

WorkOutbox::GrantedJob JobOf(uint64_t id, std::string payload) {
  WorkOutbox::GrantedJob job;
  job.grant.job.id = JobId(id);
  job.payload.owner = std::make_shared<const std::string>(std::move(payload));
  job.payload.bytes = *job.payload.owner;
  return job;
}

TEST(WorkOutbox, AMessageTakesJobsUpToItsPayloadLimitAndAlwaysOne) {
  WorkOutbox outbox;
  outbox.jobs.push_back(JobOf(1, std::string(WorkOutbox::kPayloadBytesMax + 1, 'x')));
  outbox.jobs.push_back(JobOf(2, std::string(WorkOutbox::kPayloadBytesMax, 'x')));
  outbox.jobs.push_back(JobOf(3, "x"));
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
  LeaseRefs left_out;
  EXPECT_TRUE(message.Fill(LogDuration(), &response, &left_out).ok());
  EXPECT_EQ(response.window().settlements_max(), 7u);
  EXPECT_TRUE(response.pushing_stopped());
  EXPECT_EQ(response.drain().remaining().seconds(), 2);
  outbox.MoveMessageTo(&message);
  EXPECT_TRUE(message.empty());
}

TEST(WorkOutbox, JobsFromTheFirstThatCannotBeWrittenAreLeftOut) {
  std::string payload;
  AppendPayload(&payload, {.attributes = {}, .dedup_key = {}, .body = "hello"});
  WorkOutbox outbox;
  outbox.jobs.push_back(JobOf(1, payload));
  outbox.jobs.push_back(JobOf(2, "damaged"));
  outbox.jobs.push_back(JobOf(3, payload));
  v1::WorkResponse response;
  LeaseRefs left_out;
  EXPECT_FALSE(outbox.Fill(LogDuration(), &response, &left_out).ok());
  ASSERT_EQ(response.jobs_size(), 1);
  EXPECT_EQ(response.jobs(0).body(), "hello");
  ASSERT_EQ(left_out.size(), 2u);
  EXPECT_EQ(left_out[0].job, JobId(2));
  EXPECT_EQ(left_out[1].job, JobId(3));
}

}  // namespace
}  // namespace holdfast
