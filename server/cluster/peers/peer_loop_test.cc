#include "server/cluster/peers/peer_loop.h"

#include <memory>
#include <string>

#include "base/testing/simulated_executor.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "replication/transport/peer_transport.h"
#include "server/cluster/peers/peer_liveness.h"
#include "server/engine/routing/forward/forward_server.h"

namespace holdfast {
namespace {

constexpr int64_t kTick = 250'000;
constexpr ShardId kShard(0);
constexpr NodeId kReturned(2);
constexpr NodeId kSilent(3);

// A loop that has heard of no other node for ten seconds.
class PeerLoopTest : public testing::Test {
 protected:
  PeerLoopTest() {
    for (int i = 0; i <= 40; ++i) peers_.Tick(kTick * (i + 1));
  }

  // Runs `what` on the loop.
  void OnLoop(Task what) {
    executor_.Post(std::move(what));
    events_.RunUntilIdle();
  }

  EventQueue events_;
  SimulatedExecutor executor_{&events_, {}};
  PeerLiveness peers_{kTick};
  ForwardServer forwards_{{}, &executor_, nullptr};
  PeerLoop loop_{{},
                 {.executor = &executor_,
                  .shards = {{kShard, {.forwards = &forwards_}}},
                  .peers = &peers_,
                  .on_peer_change = nullptr,
                  .on_node_request = nullptr}};
};

// A node that came back after a long silence was given a job and declared dead at once, because
// only messages counted. The job was then handed out again while its first lease ran.
TEST_F(PeerLoopTest, AForwardedCommandIsASignOfLife) {
  ASSERT_EQ(peers_.SilentFor(kReturned, 0), 40 * kTick);
  bool answered = false;
  OnLoop([&] {
    loop_.OnForward(kReturned, kShard, std::make_shared<const std::string>("no command"),
                    ForwardReply([&](std::shared_ptr<const std::string> reply) {
                      answered = reply != nullptr;
                      return true;
                    }));
  });
  EXPECT_TRUE(answered);
  EXPECT_EQ(peers_.SilentFor(kReturned, 0), 0);
  EXPECT_EQ(peers_.SilentFor(kSilent, 0), 40 * kTick);
}

TEST_F(PeerLoopTest, AnAnswerAboutASnapshotIsASignOfLife) {
  OnLoop([&] { loop_.OnSnapshotAnswer(kReturned, kShard, "of no transfer that is under way"); });
  EXPECT_EQ(peers_.SilentFor(kReturned, 0), 0);
}

}  // namespace
}  // namespace holdfast
