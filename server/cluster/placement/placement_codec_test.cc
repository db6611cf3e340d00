#include "server/cluster/placement/placement_codec.h"

#include <string>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

PlacementTable TableToEncode() {
  return {.version = 7,
          .settings = {.replicas = 3, .repair_after_micros = 100, .balances = false},
          .nodes = {{NodeId(1), {.zone = "a"}}, {NodeId(4), {.drains = true}}},
          .rows = {{.voters = {NodeId(1), NodeId(2), NodeId(5)},
                    .leader = NodeId(2),
                    .cause = MoveCause::kDrain,
                    .incoming = {NodeId(5)},
                    .outgoing = {NodeId(4)},
                    .pinned = {NodeId(1)},
                    .version = 6,
                    .closed_at = LogIndex(9),
                    .generation = 1}}};
}

std::string WithPlacementChecksum(std::string body) {
  PutFixed32(&body, Crc32c(body));
  return body;
}

TEST(PlacementCodec, StoredBytesStayTheSame) {
  const std::string bytes = WithPlacementChecksum(
      absl::HexStringToBytes("0107036400020101610004000101030101030203010501040101060901"));
  EXPECT_EQ(EncodePlacement(TableToEncode()), bytes);
  EXPECT_EQ(DecodePlacement(bytes).value(), TableToEncode());
  EXPECT_EQ(DecodePlacement(EncodePlacement({})).value(), PlacementTable());
}

TEST(PlacementCodec, RefusesDamageAndLaterFormats) {
  const std::string bytes = EncodePlacement(TableToEncode());
  const std::string body = bytes.substr(0, bytes.size() - 4);
  for (size_t i = 0; i < body.size(); ++i) {
    std::string flipped = bytes;
    flipped[i] ^= 2;
    EXPECT_TRUE(absl::IsDataLoss(DecodePlacement(flipped).status())) << i;
    EXPECT_FALSE(DecodePlacement(WithPlacementChecksum(body.substr(0, i))).ok()) << i;
  }
  EXPECT_FALSE(DecodePlacement(WithPlacementChecksum(body + "x")).ok());
  EXPECT_TRUE(absl::IsUnimplemented(DecodePlacement(WithPlacementChecksum("\2")).status()));
}

TEST(PlacementCodec, RefusesBrokenInvariants) {
  using Break = void (*)(PlacementTable&);
  int number = 0;
  for (const Break apply : std::initializer_list<Break>{
           [](PlacementTable& t) { t.settings.replicas = 4; },
           [](PlacementTable& t) { t.settings.repair_after_micros = -1; },
           [](PlacementTable& t) { t.nodes[NodeId(1)].zone.resize(kZoneBytesMax + 1); },
           [](PlacementTable& t) { t.rows.resize(kPlacementRowsMax + 1, t.rows[0]); },
           [](PlacementTable& t) { t.rows[0] = {}; },
           [](PlacementTable& t) {
             t.rows[0].pinned = {NodeId(2), NodeId(1)};
           },
           [](PlacementTable& t) {
             t.rows[0].pinned = {NodeId(1), NodeId(1)};
           },
           [](PlacementTable& t) { t.rows[0].pinned = {NodeId()}; },
           [](PlacementTable& t) { t.rows[0].leader = NodeId(4); },
           [](PlacementTable& t) { t.rows[0].cause = MoveCause::kNone; },
           [](PlacementTable& t) { t.rows[0].incoming = {NodeId(3)}; },
           [](PlacementTable& t) { t.rows[0].outgoing = {NodeId(1)}; },
           [](PlacementTable& t) { t.rows[0].version = 8; }}) {
    PlacementTable table = TableToEncode();
    apply(table);
    EXPECT_TRUE(absl::IsDataLoss(DecodePlacement(EncodePlacement(table)).status())) << number;
    ++number;
  }
}

}  // namespace
}  // namespace holdfast
