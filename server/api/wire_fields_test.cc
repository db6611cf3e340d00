// The responses that are written without generated messages must have protobuf's bytes.

#include "server/api/wire_fields.h"

#include <google/protobuf/util/message_differencer.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "proto/holdfast/v1/work.pb.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_job.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

// 0 in one case of four, and otherwise of any length up to `bits`.
uint64_t AnyWireNumber(Prng* prng, uint64_t bits) {
  return prng->Below(4) == 0 ? 0 : prng->Next() >> (63 - prng->Below(bits));
}

std::string AnyWireText(Prng* prng, uint64_t bits) {
  return std::string(AnyWireNumber(prng, bits), 'x');  // NOLINT(modernize-return-braced-init-list)
}

Grant AnyWireGrant(Prng* prng) {
  const auto small = [prng] { return static_cast<uint32_t>(AnyWireNumber(prng, 32)); };
  const auto time = [prng] { return LogTime::FromMicros(AnyWireNumber(prng, 60)); };
  Grant grant{.job = {}, .queue = AnyWireText(prng, 8), .batch = AnyWireText(prng, 7)};
  Job& job = grant.job;
  job.id = JobId(AnyWireNumber(prng, 53));
  job.token = LeaseToken(AnyWireNumber(prng, 64));
  job.state = JobState::kReserved;
  job.priority = small();
  job.attempts = small();
  job.failures = small();
  job.losses = small();
  job.payload_size_bytes = small();
  job.due = time();
  job.created = time();
  job.started = time();
  job.expires = prng->Below(2) == 0 ? LogTime::Never() : time();
  job.current_lease = LogDuration::Micros(static_cast<int64_t>(AnyWireNumber(prng, 50)));
  job.is_cancelled = prng->Below(2) == 0;
  return grant;
}

PayloadRef WirePayloadOf(const PayloadView& view) {
  auto bytes = std::make_shared<std::string>();
  AppendPayload(bytes.get(), view);
  return {.owner = bytes, .bytes = *bytes};
}

// What protobuf builds, and what AppendGrant writes.
std::pair<v1::WorkResponse, std::string> GrantBothWays(const PayloadView& view, Prng* prng) {
  const Grant grant = AnyWireGrant(prng);
  const PayloadRef payload = WirePayloadOf(view);
  const LogTime now = LogTime::FromMicros(AnyWireNumber(prng, 60));
  const LogDuration shift = LogDuration::Seconds(static_cast<int64_t>(prng->Below(5)) - 2);
  std::pair<v1::WorkResponse, std::string> both;
  EXPECT_TRUE(FillGrant(grant, payload, now, shift, both.first.add_jobs()).ok());
  EXPECT_TRUE(
      AppendGrant(v1::WorkResponse::kJobsFieldNumber, grant, payload, {}, now, shift, &both.second)
          .ok());
  return both;
}

TEST(WireFields, AGrantHasTheBytesOfItsMessage) {
  Prng prng(1);
  const std::string provenance = EncodeProvenance({.envelope = {.sender = "me"}});
  for (int i = 0; i < 3000; ++i) {
    const std::string body = AnyWireText(&prng, 16);
    const std::string key = AnyWireText(&prng, 7);
    const std::string group = AnyWireText(&prng, 7);
    const std::string value = AnyWireText(&prng, 12);
    PayloadView view{.attributes = {}, .dedup_key = key, .body = body, .group = group};
    if (i % 2 == 0) view.attributes.push_back({.name = "name", .value = value});
    if (i % 10 == 0) view.attributes.push_back({.name = "name", .value = "repeated"});
    if (i % 7 == 0) view.attributes.push_back({.name = "n", .value = "1", .type = "Number"});
    if (i % 11 == 0) view.provenance = provenance;
    const auto [message, written] = GrantBothWays(view, &prng);
    ASSERT_EQ(written, message.SerializeAsString()) << "case " << i;
  }
}

// A map's entries have no fixed order.
TEST(WireFields, AGrantWithSeveralAttributesParsesToItsMessage) {
  Prng prng(2);
  const auto [message, written] = GrantBothWays(
      {.attributes = {{"b", "1"}, {"a", ""}, {"c", "3"}}, .dedup_key = {}, .body = "x"}, &prng);
  v1::WorkResponse parsed;
  ASSERT_TRUE(parsed.ParseFromString(written));
  EXPECT_TRUE(google::protobuf::util::MessageDifferencer::Equals(parsed, message));
}

// AppendGrant lists the fields itself. Decide whether a grant has the new one, and extend both.
TEST(WireFields, JobHasNoNewField) { EXPECT_EQ(v1::Job::descriptor()->field_count(), 54); }

TEST(WireFields, AnAcknowledgementHasTheBytesOfItsMessage) {
  Prng prng(3);
  for (int i = 0; i < 1000; ++i) {
    const uint64_t sequence = AnyWireNumber(&prng, 64);
    ExecuteResult result;
    auto& items = result.outcome.items;
    items.resize(1 + AnyWireNumber(&prng, 9));
    for (ItemOutcome& item : items) item.job = JobId(AnyWireNumber(&prng, 53));
    result.outcome.replayed = i % 10 == 0;
    items.back().deduplicated = i % 10 == 1;
    items.back().replaced = i % 10 == 2;
    items.back().state_known = i % 10 == 3;
    if (i % 10 == 4) items.back().code = OutcomeCode::kQueueFullJobs;
    v1::EnqueueStreamResponse message;
    v1::EnqueueAcknowledgement* const expected = message.add_acknowledgements();
    expected->set_sequence(sequence);
    expected->set_replayed(result.outcome.replayed);
    FillEnqueueResults(result.outcome, expected->mutable_results());
    std::string written;
    AppendAcknowledgement({.sequence = sequence, .jobs = items.size()}, result, &written);
    if (i % 10 != 4) {
      ASSERT_EQ(written, message.SerializeAsString()) << "case " << i;
      continue;
    }
    // An error's details have a map.
    ASSERT_TRUE(message.ParseFromString(written));
    EXPECT_TRUE(message.acknowledgements(0).results().rbegin()->has_error());
  }
}

}  // namespace
}  // namespace holdfast
