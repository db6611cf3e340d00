#include "server/services/jobs/stream_key.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(StreamKey, NamesEachKindOfHolder) {
  const std::string secret = NewStreamSecret();
  const uint64_t digest = DigestOfStreamSecret(secret).value();
  const Holder stream = {NodeId(3), Holder::OutlivingIncarnation(2),
                         Holder::ReportableNumber(digest)};
  Holder hearing = stream;
  hearing.HearAllEnds();
  Holder call = {stream.node, stream.incarnation, Holder::NumberWithSlots(digest)};
  call.GiveSlots();
  for (const Holder& holder : {stream, hearing, call}) {
    std::string key = StreamKeyOf(secret, holder);
    EXPECT_EQ(HolderOfStreamKey(key), holder);
    key.back() = 3;
    EXPECT_FALSE(HolderOfStreamKey(key).has_value());
  }
}

// The text of a basic lease cannot hold the number 0.
TEST(StreamKey, NumberOfACallIsNeverZero) {
  EXPECT_NE(Holder::NumberWithSlots(uint64_t{1} << 63), 0u);
}

}  // namespace
}  // namespace holdfast
