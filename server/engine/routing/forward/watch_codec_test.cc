#include "server/engine/routing/forward/watch_codec.h"

#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "server/engine/routing/forward/forward_codec.h"

namespace holdfast {
namespace {

// `bytes` are those of FORMAT.md, decode to what encodes to them, and take no byte more or less.
template <class Decode, class Encode>
void ExpectWatchBytes(const std::string& bytes, const char* hex, Decode decode, Encode encode) {
  EXPECT_EQ(absl::BytesToHexString(bytes), hex);
  const auto decoded = decode(bytes);
  ASSERT_TRUE(decoded.ok()) << hex;
  EXPECT_EQ(encode(*decoded), bytes);
  EXPECT_FALSE(decode(bytes + '\0').ok()) << hex;
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode(bytes.substr(0, size)).ok()) << hex << " cut to " << size;
  }
}

TEST(WatchCodec, BytesAreThoseOfTheFormat) {
  WatchRequest request = {
      .node = NodeId(7), .epoch = 300, .sequence = 2, .changes = {{"a", 5}, {"b", 0}}};
  ExpectWatchBytes(EncodeWatchRequest(request), "1807ac020202016105016200", DecodeWatchRequest,
                   EncodeWatchRequest);
  request.is_cancel = true;
  ExpectWatchBytes(EncodeWatchRequest(request), "1907ac02", DecodeWatchRequest, EncodeWatchRequest);
  ExpectWatchBytes(EncodeWatchReply({.is_ended = true, .offers = {{"a", 3}}}), "180101016103",
                   DecodeWatchReply, EncodeWatchReply);
  EndedLease lease = {.job = JobId(21),
                      .token = LeaseToken(2),
                      .holder = {.node = NodeId(7), .incarnation = 9, .n = 4},
                      .why = EndedLease::Why::kPurged};
  ExpectWatchBytes(EncodeLeaseNotice({.node = NodeId(7), .lost_incarnation = 8, .leases = {lease}}),
                   "1a0708011502090402", DecodeLeaseNotice, EncodeLeaseNotice);
  lease.why = EndedLease::Why::kCancelling;
  ExpectWatchBytes(EncodeLeaseNotice({.node = NodeId(7), .lost_incarnation = 8, .leases = {lease}}),
                   "1a0708011502090405", DecodeLeaseNotice, EncodeLeaseNotice);
}

TEST(WatchCodec, ValuesOutOfRangeAreRefused) {
  EXPECT_FALSE(DecodeWatchRequest(EncodeWatchRequest({})).ok());
  const WatchedQueue too_long = {.queue = std::string(kQueueNameBytesMax + 1, 'q')};
  EXPECT_FALSE(DecodeWatchReply(EncodeWatchReply({.offers = {too_long}})).ok());
  EXPECT_FALSE(DecodeWatchReply(absl::HexStringToBytes("180200")).ok());
  EXPECT_FALSE(DecodeLeaseNotice(absl::HexStringToBytes("1a0708011502090408")).ok());
  const LeaseNotice never = {.node = NodeId(7), .lost_incarnation = kNeverLost};
  EXPECT_FALSE(DecodeLeaseNotice(EncodeLeaseNotice(never)).ok());
}

TEST(WatchCodec, CommandsOfAPlacedClusterNameTheAskerAndGetItsFacts) {
  const std::string request =
      EncodeForwardRequest(true, "", {}, {.sender = 300, .chain = 2, .position = 9}, NodeId(7));
  EXPECT_EQ(absl::BytesToHexString(request), "030307ac020209");
  EXPECT_EQ(DecodeForwardRequest(request)->asker, NodeId(7));
  EXPECT_FALSE(DecodeForwardRequest(absl::HexStringToBytes("030000000000")).ok());
  EXPECT_FALSE(DecodeForwardRequest(absl::HexStringToBytes("030007010000")).ok());

  ExecuteResult result;
  result.now = LogTime::FromMicros(300);
  const std::string reply =
      EncodeForwardReply(result, {.level = FeatureLevel(6), .lost_incarnation = 8});
  EXPECT_EQ(reply, absl::HexStringToBytes("030608ac02") + EncodeForwardReply(result).substr(1));
  ShardFacts facts;
  EXPECT_EQ(DecodeForwardReply(std::make_shared<const std::string>(reply), &facts)->now,
            result.now);
  EXPECT_EQ(facts.level, FeatureLevel(6));
  EXPECT_EQ(facts.lost_incarnation, 8u);
}

}  // namespace
}  // namespace holdfast
