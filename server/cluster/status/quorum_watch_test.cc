#include "server/cluster/status/quorum_watch.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Change = QuorumWatch::Change;
using View = QuorumWatch::View;

constexpr int64_t kStart = 1'000'000'000;
constexpr int64_t kSecond = 1'000'000;

View Without(std::vector<NodeId> nodes) {
  return {.has_leader = false, .voters = 3, .unreached = std::move(nodes)};
}
View Led() { return {.has_leader = true, .voters = 3, .unreached = {}}; }

TEST(QuorumWatch, TellsALostMajorityOnceThenRarelyAndItsEnd) {
  QuorumWatch watch;
  const View lost = Without({NodeId(2), NodeId(3)});
  EXPECT_EQ(watch.Observe(lost, kStart), Change::kNone);
  EXPECT_EQ(watch.loss(), "") << "an election may be under way";
  EXPECT_EQ(watch.Observe(lost, kStart + 2 * kSecond), Change::kLost);
  EXPECT_EQ(watch.loss(), "2 of 3 members cannot be reached (nodes 2, 3)");
  EXPECT_EQ(watch.Observe(lost, kStart + 60 * kSecond), Change::kNone);
  EXPECT_EQ(watch.Observe(lost, kStart + 602 * kSecond), Change::kStillLost);
  EXPECT_EQ(watch.Observe(lost, kStart + 603 * kSecond), Change::kNone);
  EXPECT_EQ(watch.Observe(Without({NodeId(3)}), kStart + 700 * kSecond), Change::kBack);
  EXPECT_EQ(watch.lasted_micros(), 700 * kSecond);
  EXPECT_EQ(watch.loss(), "");
  EXPECT_EQ(watch.Observe(Led(), kStart + 701 * kSecond), Change::kNone);
}

TEST(QuorumWatch, SaysNothingOfElectionsAndOfAMinorityThatIsAway) {
  QuorumWatch watch;
  const View lost = Without({NodeId(2), NodeId(3)});
  for (int64_t i = 0; i < 10; ++i) {
    EXPECT_EQ(watch.Observe(lost, kStart + i * 3 * kSecond), Change::kNone);
    EXPECT_EQ(watch.Observe(Led(), kStart + (i * 3 + 1) * kSecond), Change::kNone);
  }
  const View one_away = {.has_leader = false, .voters = 3, .unreached = {NodeId(2)}};
  EXPECT_EQ(watch.Observe(one_away, kStart + 100 * kSecond), Change::kNone);
  EXPECT_EQ(watch.Observe(one_away, kStart + 200 * kSecond), Change::kNone);
  EXPECT_EQ(watch.loss(), "");
}

TEST(QuorumWatch, OfTwoBothAreNeeded) {
  QuorumWatch watch;
  const View lost = {.has_leader = false, .voters = 2, .unreached = {NodeId(1)}};
  watch.Observe(lost, kStart);
  EXPECT_EQ(watch.Observe(lost, kStart + 5 * kSecond), Change::kLost);
  EXPECT_EQ(watch.loss(), "1 of 2 members cannot be reached (node 1)");
  EXPECT_EQ(QuorumText({.change = Change::kLost,
                        .loss = watch.loss(),
                        .lasted_micros = 0,
                        .since_wall_micros = 1'767'323'045'000'000}),
            "no quorum since 2026-01-02T03:04:05Z: 1 of 2 members cannot be reached (node 1)");
}

TEST(QuorumWatch, ANodeThatKnowsNoVotersYetSaysNothing) {
  QuorumWatch watch;
  watch.Observe({}, kStart);
  EXPECT_EQ(watch.Observe({}, kStart + 60 * kSecond), Change::kNone);
}

}  // namespace
}  // namespace holdfast
