#include "server/engine/codec/payload_codec.h"

#include <string>

#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

std::string Encode(const PayloadView& payload) {
  std::string bytes;
  AppendPayload(&bytes, payload);
  return bytes;
}

TEST(Payload, RoundTripsAndHasTheSizeThatWasPredicted) {
  RandomValues random(20260101);
  for (int i = 0; i < 2000; ++i) {
    const PayloadView payload = random.Payload(500);
    const std::string bytes = Encode(payload);
    EXPECT_EQ(bytes.size(), PayloadSize(payload));
    const auto decoded = DecodePayload(bytes);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_EQ(decoded->attributes, payload.attributes);
    EXPECT_EQ(decoded->dedup_key, payload.dedup_key);
    EXPECT_EQ(decoded->group, payload.group);
    EXPECT_EQ(decoded->provenance, payload.provenance);
    EXPECT_EQ(decoded->body, payload.body);
  }
}

TEST(Payload, EmptyBodyIsAPayload) {
  const std::string bytes = Encode(PayloadView());
  EXPECT_EQ(bytes, std::string("\x01\x00\x00", 3));
  EXPECT_TRUE(DecodePayload(bytes)->body.empty());
}

TEST(Payload, UnknownVersionIsRefusedByNumber) {
  std::string bytes = Encode(PayloadView());
  bytes[0] = 3;
  const auto decoded = DecodePayload(bytes);
  EXPECT_EQ(decoded.status().code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(decoded.status().ToString().find("version 3"), std::string::npos);
}

TEST(Payload, CutHeadIsRefused) {
  PayloadView payload;
  payload.attributes = {{"name", "value"}};
  payload.dedup_key = "key";
  for (const char* group : {"", "tenant"}) {
    payload.group = group;
    const std::string bytes = Encode(payload);
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodePayload(std::string_view(bytes).substr(0, size)).ok()) << size;
    }
  }
}

TEST(Payload, BoundsAreNamedWithTheValue) {
  const std::string long_key(kDedupKeyBytesMax + 1, 'k');
  const std::string long_value(kAttributeBytesMax, 'v');
  PayloadView payload;
  payload.dedup_key = long_key;
  EXPECT_EQ(CheckPayload(payload).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_NE(CheckPayload(payload).ToString().find("256"), std::string::npos);
  payload.dedup_key = {};
  payload.group = std::string_view(long_key).substr(0, kGroupNameBytesMax + 1);
  EXPECT_NE(CheckPayload(payload).ToString().find("129"), std::string::npos);
  payload.group = {};
  payload.attributes = {{"n", long_value}};
  EXPECT_NE(CheckPayload(payload).ToString().find("16385"), std::string::npos);
  payload.attributes.assign(kAttributesMax + 1, {"a", "b"});
  EXPECT_NE(CheckPayload(payload).ToString().find("33"), std::string::npos);
  payload.attributes.resize(kAttributesMax);
  EXPECT_TRUE(CheckPayload(payload).ok());
}

TEST(Payload, TypedAttributesShareTheLimitOfTheBody) {
  const std::string half(kBodyBytesMax / 2, 'v');
  const std::string_view bytes = half;
  PayloadView payload;
  payload.attributes.push_back({"n", bytes, "T"});
  payload.body = bytes.substr(2);
  EXPECT_TRUE(CheckPayload(payload).ok());
  payload.body = bytes.substr(1);
  EXPECT_FALSE(CheckPayload(payload).ok());
  payload.body = {};
  payload.attributes[0].type = bytes.substr(0, kAttributeTypeBytesMax + 1);
  EXPECT_NE(CheckPayload(payload).ToString().find("257"), std::string::npos);
}

TEST(Provenance, RoundTripsAndIsStrict) {
  RandomValues random(20260102);
  for (int i = 0; i < 300; ++i) {
    const Provenance provenance = random.AnyProvenance();
    const std::string bytes = EncodeProvenance(provenance);
    EXPECT_EQ(bytes.empty(), provenance == Provenance());
    const auto decoded = DecodeProvenance(bytes);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_TRUE(*decoded == provenance) << i;
    // A restore key has no flag, so the bytes before it can be a provenance too.
    Provenance unrestored = provenance;
    unrestored.envelope.restore_key = {};
    for (size_t size = 1; size < bytes.size(); ++size) {
      const std::string cut = bytes.substr(0, size);
      EXPECT_EQ(DecodeProvenance(cut).ok(), cut == EncodeProvenance(unrestored)) << size;
    }
    EXPECT_FALSE(DecodeProvenance(bytes + '\0').ok());
  }
}

TEST(Provenance, PayloadWithAMalformedOneIsRefused) {
  for (const JobOrigin& origin :
       {JobOrigin{.queue = ">a b"}, JobOrigin{.queue = "a", .reason = BuriedReason::kByWorker}}) {
    const std::string bytes = EncodeProvenance({.origin = origin});
    PayloadView payload;
    payload.provenance = bytes;
    EXPECT_FALSE(CheckPayload(payload).ok());
    const std::string head("\x02\x00\x00\x02", 4);
    EXPECT_FALSE(DecodePayload(head + static_cast<char>(bytes.size()) + bytes).ok());
  }
}

TEST(Payload, DigestIsXxh3For64Bits) {
  // From the reference implementation: these numbers are stored, so they must never change.
  EXPECT_EQ(PayloadDigest(""), 0x2d06800538d394c2u);
  EXPECT_EQ(PayloadDigest("abc"), 0x78af5f94892f3950u);
}

TEST(Payload, ContentLeavesOutOnlyTracesAndProvenance) {
  const PayloadView plain = {.attributes = {{"to", "ann"}}, .dedup_key = "k", .body = "hello"};
  const uint64_t content = PayloadDigest(Encode(plain));
  EXPECT_EQ(ContentDigest(Encode(plain)), 0u);
  EXPECT_EQ(ContentDigest("\xff"), 0u);
  // Logged results depend on this list.
  for (const char* name : {"traceparent", "tracestate", "baggage", "b3", "uber-trace-id",
                           "X-Amzn-Trace-Id", "sentry-trace", "x-b3-spanid", "x-datadog-origin"}) {
    PayloadView traced = plain;
    traced.attributes.insert(traced.attributes.begin(), {name, "1"});
    EXPECT_EQ(ContentDigest(Encode(traced)), content) << name;
    traced.attributes[1].value = "bob";
    EXPECT_NE(ContentDigest(Encode(traced)), content) << name;
  }
  const std::string provenance = EncodeProvenance({.envelope = {.sender = "app"}});
  const PayloadView bare = {.attributes = {}, .dedup_key = {}, .body = "hello"};
  PayloadView sent = bare;
  sent.provenance = provenance;
  EXPECT_EQ(ContentDigest(Encode(sent)), PayloadDigest(Encode(bare)));
}

}  // namespace
}  // namespace holdfast
