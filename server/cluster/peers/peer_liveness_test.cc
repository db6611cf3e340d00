#include "server/cluster/peers/peer_liveness.h"

#include <set>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr int64_t kTick = 100;
constexpr NodeId kHeard{2};
constexpr NodeId kNever{3};

TEST(PeerLiveness, IsSinceTheNodeWasHeardOrSinceWeListen) {
  PeerLiveness peers(kTick);
  for (int64_t now = 1000; now <= 1500; now += kTick) peers.Tick(now);
  peers.Heard(kHeard);
  const int64_t since = peers.now() - 200;
  EXPECT_EQ(peers.SilentFor(kHeard, since), 0);
  EXPECT_EQ(peers.SilentFor(kNever, since), 200);
  for (int64_t now = 1600; now <= 1900; now += kTick) peers.Tick(now);
  EXPECT_EQ(peers.SilentFor(kHeard, since), 400);
  EXPECT_EQ(peers.SilentFor(kNever, since), 600);
  EXPECT_EQ(peers.SilentFor(kHeard, peers.now()), 0);
}

TEST(PeerLiveness, DoesNotCountWhatWasNotListenedTo) {
  PeerLiveness peers(kTick);
  peers.Tick(1000);
  peers.Heard(kHeard);
  peers.Tick(1'000'000'000);
  EXPECT_EQ(peers.SilentFor(kHeard, 0), kTick) << "this process was stopped meanwhile";
}

TEST(PeerLiveness, AConnectionIsAsOldAsItsLastStart) {
  PeerLiveness peers(kTick);
  EXPECT_FALSE(peers.IsConnected(kHeard));
  peers.Connected(kHeard, 1000);
  EXPECT_TRUE(peers.IsConnectedFor(kHeard, 500, 1500));
  peers.Disconnected(kHeard);
  EXPECT_FALSE(peers.IsConnectedFor(kHeard, 0, 1500));
  peers.Connected(kHeard, 1600);
  EXPECT_FALSE(peers.IsConnectedFor(kHeard, 500, 1700));
  EXPECT_EQ(peers.ConnectedNodes(), std::set<NodeId>{kHeard});
}

constexpr int64_t kSecond = 1'000'000;

// Ticks four times a second; the node is expected to speak if it `speaks_up`.
void Pass(PeerLiveness* peers, int64_t* now, int64_t micros, bool is_expected) {
  for (const int64_t end = *now + micros; *now < end;) {
    *now += kSecond / 4;
    peers->Tick(*now);
    if (is_expected) peers->Expect(kHeard);
  }
}

TEST(PeerLiveness, ANewLeaderDoesNotListenForTheWholeTimeOnceMore) {
  PeerLiveness peers(kSecond);
  int64_t now = kSecond;
  peers.Tick(now);
  Pass(&peers, &now, 5 * kSecond, /*is_expected=*/true);
  peers.Heard(kHeard);
  Pass(&peers, &now, 1 * kSecond, true);   // it leads, and is silent
  Pass(&peers, &now, 2 * kSecond, false);  // an election
  const int64_t leads_since = peers.now();
  Pass(&peers, &now, 4 * kSecond, true);
  EXPECT_EQ(peers.SilentFor(kHeard, leads_since), 7 * kSecond);
}

TEST(PeerLiveness, WhileANodeHasNothingToSayItsSilenceMeansNothing) {
  PeerLiveness peers(kSecond);
  int64_t now = kSecond;
  peers.Tick(now);
  Pass(&peers, &now, 1 * kSecond, true);
  peers.Heard(kHeard);
  Pass(&peers, &now, 60 * kSecond, false);  // followers do not speak to each other
  const int64_t leads_since = peers.now();
  EXPECT_EQ(peers.SilentFor(kHeard, leads_since), 0);
  Pass(&peers, &now, 2 * kSecond, true);
  EXPECT_EQ(peers.SilentFor(kHeard, leads_since), 2 * kSecond);
}

}  // namespace
}  // namespace holdfast
