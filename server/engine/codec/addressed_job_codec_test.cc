#include "server/engine/codec/addressed_job_codec.h"

#include <cstddef>
#include <string>
#include <utility>
#include <variant>

#include "base/coding.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

std::string AddressedHello() {
  JobSpec spec;
  spec.priority = 7;
  spec.group = "acme";
  return EncodeAddressedJob("mail", spec, {.attributes = {}, .dedup_key = {}, .body = "hello"},
                            JoinsBatch::kYes);
}

// What a faulty peer might send.
std::string ForgedJob(const std::string& queue, const std::string& payload) {
  std::string bytes(1, '\0');
  PutBytes(&bytes, queue);
  PutFixed8(&bytes, 0);
  PutVarint(&bytes, payload.size());
  PutFixed64(&bytes, 0);
  return bytes + payload;
}

TEST(AddressedJob, DecoderFillsEveryField) {
  const std::string bytes = AddressedHello();
  const auto job = DecodeAddressedJob(bytes);
  ASSERT_TRUE(job.ok()) << job.status();
  EXPECT_EQ(job->queue, "mail");
  EXPECT_EQ(job->spec.priority, 7U);
  EXPECT_EQ(job->spec.group, "acme");
  EXPECT_TRUE(job->joins_batch);
  EXPECT_EQ(DecodePayload(job->payload)->body, "hello");
  EXPECT_EQ(job->spec.payload_size_bytes, job->payload.size());
  EXPECT_EQ(job->spec.payload_digest, PayloadDigest(job->payload));
  EXPECT_EQ(job->bytes, bytes);
  EXPECT_EQ(job->digest, PayloadDigest(bytes));
}

TEST(AddressedJob, ChildHasItsRoleAndAKeyThatNamesItsParent) {
  for (const JobRole role : {JobRole::kChild, JobRole::kWaitingChild, JobRole::kCancel}) {
    const std::string bytes = EncodeChild(role, "mail", JobId(300), "a");
    const auto job = DecodeAddressedJob(bytes);
    ASSERT_TRUE(job.ok()) << job.status();
    EXPECT_EQ(job->role, role);
    EXPECT_FALSE(job->joins_batch);
    EXPECT_EQ(ParentInKey(job->spec.dedup_key), JobId(300));
    EXPECT_EQ(job->spec.dedup_scope, DedupScope::kDone);
  }
}

TEST(AddressedJob, MalformedBytesAreRefused) {
  const std::string bytes = AddressedHello();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeAddressedJob(bytes.substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(IsAddressedJob(bytes + 'x'));
  const std::string empty("\x01\x00\x00", 3);
  EXPECT_TRUE(IsAddressedJob(ForgedJob("q", empty)));
  EXPECT_FALSE(IsAddressedJob(ForgedJob(">q r", empty)));
  EXPECT_FALSE(IsAddressedJob(ForgedJob("q", "no payload")));
  EXPECT_FALSE(IsAddressedJob(ForgedJob("q", empty + std::string(kPayloadBytesMax, 'x'))));
}

TEST(AddressedJob, BatchWithAMalformedFollowUpDoesNotDecode) {
  const std::string follow_up = AddressedHello();
  EnqueueEncoder encoder({}, "q", 0);
  encoder.SetBatch({.name = "b", .close = true, .on_end = follow_up});
  std::string bytes = std::move(encoder).Finish();
  EXPECT_EQ(LevelOf(bytes), kLevelOfOutbox);
  const auto decoded = DecodeCommand(bytes);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  const auto& enqueue = std::get<EnqueueCommand>(decoded->command.body);
  EXPECT_TRUE(enqueue.jobs.empty());
  EXPECT_EQ(enqueue.batch.value_or(BatchChange()).on_end, follow_up);
  bytes[bytes.find(follow_up)] = 8;
  EXPECT_FALSE(DecodeCommand(bytes).ok());
}

}  // namespace
}  // namespace holdfast
