// Three real processes as one cluster: whoever is killed, what was acknowledged is there, once, and
// the clients of the others see no error.

#include <signal.h>

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/client.h"
#include "gtest/gtest.h"
#include "tests/cluster/connection.h"
#include "tests/harness/static_cluster.h"

namespace holdfast {
namespace {

using testing::Connection;
using testing::StaticCluster;

constexpr int kNodes = StaticCluster::kNodes;
constexpr absl::Duration kAnswerWithin = absl::Seconds(20);

class ClusterTest : public ::testing::Test {
 protected:
  ClusterTest() {
    connections_.resize(kNodes);
    for (int i = 0; i < kNodes; ++i) Connect(i);
  }

  void Connect(int node) {
    auto connection = Connection::Open(cluster_.address(node));
    ASSERT_TRUE(connection.ok()) << connection.status() << cluster_.node(node).Log();
    connections_[node] = *std::move(connection);
  }
  void Restart(int node) {
    cluster_.Launch(node);
    Connect(node);
  }

  grpc::Status Enqueue(int node, const std::string& queue, const std::string& body) {
    v1::EnqueueRequest request;
    v1::EnqueueResponse response;
    request.set_queue(queue);
    request.add_jobs()->set_body(body);
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kAnswerWithin));
    return connections_[node]->stub()->Enqueue(&context, request, &response);
  }
  // Some jobs through that node, in several queues and so shards. None may fail.
  void EnqueueSome(int node, int count) {
    for (int i = 0; i < count; ++i) {
      const std::string body = absl::StrCat("job-", ++jobs_);
      const grpc::Status status = Enqueue(node, absl::StrCat("queue-", jobs_ % kQueues), body);
      ASSERT_TRUE(status.ok()) << status.error_code() << " " << status.error_message();
      expected_.insert(body);
    }
  }
  // All that is left, reserved and deleted through that node.
  std::multiset<std::string> Drain(int node) {
    std::multiset<std::string> bodies;
    v1::ReserveRequest reserve;
    reserve.set_max_jobs(100);
    for (int i = 0; i < kQueues; ++i) reserve.add_queues(absl::StrCat("queue-", i));
    for (;;) {
      v1::ReserveResponse reserved;
      grpc::ClientContext context;
      context.set_deadline(absl::ToChronoTime(absl::Now() + kAnswerWithin));
      const grpc::Status status = connections_[node]->stub()->Reserve(&context, reserve, &reserved);
      EXPECT_TRUE(status.ok()) << status.error_message();
      if (reserved.jobs().empty()) return bodies;
      v1::DeleteRequest remove;
      for (const auto& job : reserved.jobs()) {
        bodies.insert(job.body());
        *remove.add_leases() = job.lease();
      }
      v1::DeleteResponse removed;
      grpc::ClientContext again;
      again.set_deadline(absl::ToChronoTime(absl::Now() + kAnswerWithin));
      EXPECT_TRUE(connections_[node]->stub()->Delete(&again, remove, &removed).ok());
    }
  }

  static constexpr int kQueues = 8;
  StaticCluster cluster_;
  std::vector<std::unique_ptr<Connection>> connections_;
  int jobs_ = 0;
  std::multiset<std::string> expected_;
};

TEST_F(ClusterTest, EachIsKilledInTurnAndTheOthersServe) {
  EnqueueSome(0, 50);
  for (int node = 0; node < kNodes; ++node) {
    cluster_.node(node).Kill();
    EnqueueSome((node + 1) % kNodes, 40);
    EnqueueSome((node + 2) % kNodes, 40);
    Restart(node);
    EnqueueSome(node, 20);
  }
  EXPECT_EQ(Drain(1), expected_);
}

TEST_F(ClusterTest, AllAreKilledAtOnceAndNothingIsLost) {
  for (int node = 0; node < kNodes; ++node) EnqueueSome(node, 40);
  for (int node = 0; node < kNodes; ++node) cluster_.node(node).Signal(SIGKILL);
  for (int node = 0; node < kNodes; ++node) cluster_.node(node).Kill();
  for (int node = 0; node < kNodes; ++node) cluster_.Launch(node);
  for (int node = 0; node < kNodes; ++node) Connect(node);
  EXPECT_EQ(Drain(2), expected_);
}

TEST_F(ClusterTest, ARollingRestartIsNoErrorToAnybody) {
  for (int node = 0; node < kNodes; ++node) {
    EnqueueSome((node + 1) % kNodes, 20);
    cluster_.node(node).Signal(SIGTERM);
    EnqueueSome((node + 1) % kNodes, 40);
    const auto ended = cluster_.node(node).Wait(absl::Seconds(20));
    ASSERT_TRUE(ended.ok()) << ended.status();
    EXPECT_EQ(ended->code, 0) << cluster_.node(node).Log();
    Restart(node);
  }
  EXPECT_EQ(Drain(0), expected_);
}

// Each of them cancelled the calls that it had taken last.
TEST_F(ClusterTest, ARollingRestartIsNoErrorToClientsOfTheNodeThatStops) {
  std::atomic<bool> stop{false};
  std::vector<std::thread> threads;
  std::vector<std::multiset<std::string>> enqueued(8);
  for (size_t i = 0; i < enqueued.size(); ++i) {
    threads.emplace_back([this, i, &stop, bodies = &enqueued[i]] {
      Client client({.endpoint = cluster_.endpoints(static_cast<int>(i))});
      while (!stop.load()) {
        v1::EnqueueRequest request;
        request.set_queue(absl::StrCat("queue-", i % kQueues));
        request.add_jobs()->set_body(absl::StrCat("job-", i, "-", bodies->size()));
        const auto answer = client.Call(&v1::Holdfast::Stub::Enqueue, request);
        ASSERT_TRUE(answer.ok()) << answer.status();
        bodies->insert(request.jobs(0).body());
      }
    });
  }
  for (int node = 0; node < kNodes; ++node) {
    EnqueueSome((node + 1) % kNodes, 20);
    cluster_.node(node).Signal(SIGTERM);
    const auto ended = cluster_.node(node).Wait(absl::Seconds(20));
    EXPECT_TRUE(ended.ok()) << ended.status();
    Restart(node);
    cluster_.AwaitServing(node);
  }
  stop.store(true);
  for (std::thread& thread : threads) thread.join();
  for (const auto& bodies : enqueued) expected_.insert(bodies.begin(), bodies.end());
  EXPECT_EQ(Drain(0), expected_);
}

TEST_F(ClusterTest, AWipedDiskUnderAnOldIdIsRefusedAndSaysWhatToDo) {
  EnqueueSome(0, 10);
  cluster_.node(2).Kill();
  cluster_.Launch(2, "empty");
  const auto ended = cluster_.node(2).Wait(absl::Seconds(20));
  ASSERT_TRUE(ended.ok()) << ended.status();
  EXPECT_EQ(ended->code, 1);
  EXPECT_NE(cluster_.node(2).Log().find("Start the node with its old --data-dir"),
            std::string::npos)
      << cluster_.node(2).Log();
  EnqueueSome(1, 10);
  EXPECT_EQ(Drain(0), expected_);
}

}  // namespace
}  // namespace holdfast
