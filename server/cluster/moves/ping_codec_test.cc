#include "server/cluster/moves/ping_codec.h"

#include <string>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {
namespace {

Ping PingToEncode() {
  const ReplicaFacts replica = {.shard = ShardId(3),
                                .leading = true,
                                .term = Term(4),
                                .applied_term = Term(3),
                                .applied = LogIndex(10),
                                .voters = {NodeId(0), NodeId(1), NodeId(2)},
                                .learners = {NodeId(4)},
                                .is_changing = true,
                                .caught_up = {NodeId(1)},
                                .bytes = 11,
                                .commands_per_second = 12};
  return {.incarnation = 2,
          .sequence = 3,
          .plans = true,
          .zone = "a",
          .client_address = "h:1",
          .disk = {9, 8, 7},
          .placement_version = 6,
          .members_version = 5,
          .leads = {{ShardId(1), Term(4)}, {ShardId(3), Term(4)}},
          .report = ReplicaReport{.version = 6, .replicas = {replica}}};
}

TEST(PingCodec, BytesStayTheSame) {
  const std::string bytes = absl::HexStringToBytes(
      "20050203016103683a3109080706050201040304060103050403"
      "0a03000101010401010b0c");
  EXPECT_EQ(EncodePing(PingToEncode()), bytes);
  EXPECT_EQ(DecodePing(bytes, 4), PingToEncode());
  EXPECT_EQ(EncodeTablesRequest({1, 2}), "\x21\1\2");
  EXPECT_EQ(DecodeTablesRequest("\x21\1\2"), TablesRequest({1, 2}));
  EXPECT_EQ(EncodeTablesReply({"x", "yz"}), "\x21\1x\2yz");
  EXPECT_EQ(DecodeTablesReply("\x21\1x\2yz"), TablesReply({"x", "yz"}));
}

TEST(PingCodec, RefusesWhatIsCutOrOutOfBounds) {
  std::string bytes = EncodePing(PingToEncode());
  for (size_t i = 0; i < bytes.size(); ++i) EXPECT_FALSE(DecodePing(bytes.substr(0, i), 4)) << i;
  EXPECT_FALSE(DecodePing(bytes + "x", 4));
  EXPECT_FALSE(DecodePing(bytes, 3));
  bytes[1] |= 8;
  EXPECT_FALSE(DecodePing(bytes, 4));
  EXPECT_FALSE(DecodePing(EncodePing({.zone = std::string(kZoneBytesMax + 1, 'z')}), 4));
  EXPECT_FALSE(DecodePing(EncodePing({.leads = {{ShardId(1)}, {ShardId(1)}}}), 4));
}

}  // namespace
}  // namespace holdfast
