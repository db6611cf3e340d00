// A steady producer of the C++ library sends its jobs on kept streams. Each job is stored once,
// also if the stream's node or the queue's leader fails meanwhile.

#include <signal.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/testing/wait.h"
#include "client/client.h"
#include "gtest/gtest.h"
#include "tests/harness/static_cluster.h"

namespace holdfast {
namespace {

class KeptStreamsTest : public ::testing::Test {
 protected:
  // Calls `fail` while a producer has a stream to `node`.
  void ProduceAcross(int node, const std::function<void()>& fail) {
    // Streams begin after ten jobs.
    constexpr uint64_t kJobsPerPhase = 30;
    Client client({.endpoint = cluster_.endpoints(node),
                   .timeout = testing::kWaitPatience,
                   .follow_leaders = false});
    std::atomic<bool> stops = false;
    const std::jthread producer([&] {
      while (!stops) {
        const absl::StatusOr<uint64_t> id = client.Enqueue("q", "x");
        EXPECT_GT(id.value_or(0), last_id_) << id.status();
        last_id_ = id.value_or(last_id_);
        ++sent_;
      }
    });
    const auto await_jobs = [&] {
      const uint64_t goal = sent_ + kJobsPerPhase;
      EXPECT_TRUE(testing::WaitUntil([&] { return sent_ >= goal; }));
    };
    await_jobs();
    fail();
    await_jobs();
    stops = true;
  }

  void ExpectEachJobOnce(int node) {
    Client client({.endpoint = cluster_.address(node), .timeout = testing::kWaitPatience});
    const absl::StatusOr<v1::Queue> queue = client.GetQueue("q");
    ASSERT_TRUE(queue.ok()) << queue.status();
    EXPECT_EQ(queue->counts().ready(), sent_.load());
  }

  testing::StaticCluster cluster_;
  std::atomic<uint64_t> sent_ = 0;
  uint64_t last_id_ = 0;
};

// Every node has its turn, so the queue's leader is among them.
TEST_F(KeptStreamsTest, EachJobIsStoredOnceAcrossKills) {
  for (int node = 0; node < testing::StaticCluster::kNodes; ++node) {
    ProduceAcross(node, [&] { cluster_.node(node).Kill(); });
    cluster_.Launch(node);
    ExpectEachJobOnce(node);
  }
}

TEST_F(KeptStreamsTest, EachJobIsStoredOnceAcrossAStopAndASilence) {
  ProduceAcross(0, [&] {
    cluster_.node(0).Signal(SIGTERM);
    EXPECT_TRUE(cluster_.node(0).Wait(testing::kWaitPatience).ok());
  });
  cluster_.Launch(0);
  ExpectEachJobOnce(0);
  // The node wakes with a job on its stream that another node has stored since.
  ProduceAcross(1, [&] { cluster_.Pause(1); });
  cluster_.node(1).Signal(SIGCONT);
  ExpectEachJobOnce(1);
}

}  // namespace
}  // namespace holdfast
