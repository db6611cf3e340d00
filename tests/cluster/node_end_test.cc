// How a node ends: whatever its clients are in the middle of, it ends soon, with an exit code and a
// last line that say why.

#include <signal.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/beanstalk_connection.h"
#include "tests/cluster/growing_cluster.h"

namespace holdfast {
namespace {

using testing::BeanstalkConnection;

constexpr absl::Duration kEndsWithin = absl::Seconds(30);

// A Work stream that deletes each job that it gets, until it ends.
class BusyWorker {
 public:
  BusyWorker(v1::Holdfast::StubInterface* stub, const std::string& queue)
      : stream_(stub->Work(&context_)), thread_([this, queue] { Run(queue); }) {}
  ~BusyWorker() {
    context_.TryCancel();
    thread_.join();
  }
  // Waits until the stream has ended.
  void Join() {
    thread_.join();
    thread_ = std::thread([] {});
  }
  // After Join.
  bool drained() const { return drained_; }
  const grpc::Status& status() const { return status_; }

 private:
  void Run(const std::string& queue) {
    v1::WorkRequest request;
    request.mutable_subscribe()->add_queues(queue);
    request.mutable_subscribe()->set_credits(1);
    stream_->Write(request);
    v1::WorkResponse response;
    while (stream_->Read(&response)) {
      drained_ |= response.has_drain();
      request.Clear();
      for (const v1::Job& job : response.jobs()) {
        request.set_add_credits(1);
        *request.add_settlements()->mutable_delete_jobs()->add_leases() = job.lease();
      }
      if (request.settlements_size() > 0) stream_->Write(request);
    }
    status_ = stream_->Finish();
  }

  grpc::ClientContext context_;
  const std::unique_ptr<grpc::ClientReaderWriterInterface<v1::WorkRequest, v1::WorkResponse>>
      stream_;
  bool drained_ = false;
  grpc::Status status_;
  std::thread thread_;
};

std::string LastLine(const std::string& log) {
  const size_t end = log.find_last_not_of('\n');
  const size_t begin = log.rfind('\n', end);
  return log.substr(begin == std::string::npos ? 0 : begin + 1, end - begin);
}

class NodeEndTest : public testing::GrowingCluster {
 protected:
  // Waits for the node's end.
  void ExpectEnd(int node, int code, const std::string& last_line) {
    const auto ended = nodes_[node]->Wait(kEndsWithin);
    ASSERT_TRUE(ended.ok()) << ended.status() << nodes_[node]->Log();
    EXPECT_EQ(ended->ToString(), absl::StrCat("exit code ", code));
    EXPECT_TRUE(absl::StrContains(LastLine(nodes_[node]->Log()), last_line)) << nodes_[node]->Log();
  }
};

// While workers are connected, some of their reserves wait for entries that a removed node never
// gets.
TEST_F(NodeEndTest, ARemovedNodeSendsItsClientsAwayAndEnds) {
  const std::string beanstalk = FreeAddress();
  ASSERT_TRUE(Add(0, 1).ok());
  Join(1, "1");
  ASSERT_TRUE(Add(0, 2).ok());
  Launch(2, "2", {"--join", addresses_[0], "--listen-beanstalk", beanstalk});
  Connect(2);
  AwaitLeadersOn({0, 1, 2});
  std::vector<std::unique_ptr<BusyWorker>> workers;
  workers.reserve(4 * kQueues);
  for (int i = 0; i < 4 * kQueues; ++i) {
    workers.push_back(
        std::make_unique<BusyWorker>(connections_[2]->stub(), absl::StrCat("queue-", i % kQueues)));
  }
  const auto client = BeanstalkConnection::Open(beanstalk, kEndsWithin);
  ASSERT_TRUE(client.ok()) << client.status();
  ASSERT_TRUE((*client)->Send("watch other\r\nreserve\r\n"));
  EXPECT_EQ((*client)->ReadLine(), "WATCHING 2");
  EnqueueSome(0, 100);
  ASSERT_TRUE(Remove(0, 2).ok());
  EXPECT_EQ((*client)->ReadLine(), std::nullopt) << "neither an error nor a wait";
  EnqueueSome(0, 200);
  ExpectEnd(2, 1, "node 3 was removed from the cluster");
  int drained = 0;
  for (const auto& worker : workers) {
    worker->Join();
    drained += worker->drained() ? 1 : 0;
    EXPECT_EQ(worker->status().error_code(), grpc::StatusCode::UNAVAILABLE);
  }
  EXPECT_EQ(drained, 4 * kQueues) << "each was told to go elsewhere";
}

TEST_F(NodeEndTest, RemovedNodeExitsWithTheChosenCode) {
  ASSERT_TRUE(Add(0, 1).ok());
  Launch(1, "1", {"--join", addresses_[0], "--removed-exit-code", "78"});
  Connect(1);
  AwaitLeadersOn({0, 1});
  ASSERT_TRUE(Remove(0, 1).ok());
  ExpectEnd(1, 78, "node 2 was removed from the cluster");
}

TEST_F(NodeEndTest, AHangupIsNoReasonToEnd) {
  nodes_[0]->Signal(SIGHUP);
  Await("it says that it ignores the signal",
        [&] { return absl::StrContains(nodes_[0]->Log(), "ignored SIGHUP"); });
  EnqueueSome(0, 1);
  nodes_[0]->Signal(SIGTERM);
  ExpectEnd(0, 0, "stopped");
}

TEST_F(NodeEndTest, ANodeThatWaitsForMembersCanBeStopped) {
  Launch(1, "1", {"--join", absl::StrCat(FreeAddress(), ",", FreeAddress())});
  Await("it says for which", [&] { return absl::StrContains(nodes_[1]->Log(), "waiting for"); });
  nodes_[1]->Signal(SIGTERM);
  ExpectEnd(1, 0, "asked to stop before it joined the cluster");
}

}  // namespace
}  // namespace holdfast
