#include "client/server_check.h"

#include <atomic>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "client/client.h"
#include "client/testing/fake_admin.h"
#include "client/worker.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Counts the calls and streams that reach it, other than GetNodeInfo.
class VersionedNode final : public v1::Holdfast::Service {
 public:
  // Empty `version`: it lacks GetNodeInfo, like a proxy without a route.
  explicit VersionedNode(const std::string& version) : admin(version) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    if (!version.empty()) builder.RegisterService(&admin);
    server_ = builder.RegisterService(this).BuildAndStart();
  }

  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest*,
                       v1::EnqueueResponse* response) override {
    ++calls;
    absl::Notification().WaitForNotificationWithTimeout(absl::Seconds(enqueue_seconds.load()));
    response->add_results()->set_job_id(7);
    return grpc::Status::OK;
  }
  grpc::Status Kick(grpc::ServerContext*, const v1::KickRequest*, v1::KickResponse*) override {
    return Count();
  }
  grpc::Status ResumeQueue(grpc::ServerContext*, const v1::ResumeQueueRequest*,
                           v1::ResumeQueueResponse*) override {
    return Count();
  }
  grpc::Status Work(grpc::ServerContext*,
                    grpc::ServerReaderWriter<v1::WorkResponse, v1::WorkRequest>*) override {
    ++calls;
    return {grpc::UNIMPLEMENTED, "This node has no such method."};
  }

  std::string endpoint() const { return absl::StrCat("127.0.0.1:", port_); }

  FakeAdmin admin;
  std::atomic<int> calls = 0;
  std::atomic<int> enqueue_seconds = 0;

 private:
  grpc::Status Count() {
    ++calls;
    return grpc::Status::OK;
  }

  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

bool IsServerTooOld(const absl::Status& status) {
  return absl::IsUnimplemented(status) && DetailsOf(status).reason == "SERVER_TOO_OLD";
}

// It has no request id, so the client repeats it only if it was certainly not sent.
absl::Status KickOnce(Client* client) {
  v1::KickRequest request;
  request.set_max_jobs(5000);
  return client->Call(&v1::Holdfast::Stub::Kick, request).status();
}

TEST(ServerCheck, ComparesVersionsByTheirNumbers) {
  const auto passes = [](const char* version) {
    v1::NodeInfo info;
    info.set_version(version);
    return ServerCheck().Judge(info).ok();
  };
  for (const char* version : {"0.1.0", "0.4.0", "0.4.12"}) EXPECT_FALSE(passes(version)) << version;
  for (const char* version : {"0.5.0", "0.10.0", "1.0.0"}) EXPECT_TRUE(passes(version)) << version;
}

TEST(ServerCheck, AnOldNodeGetsNoCallAndNoStream) {
  VersionedNode node("0.4.0");
  Client client({.endpoint = node.endpoint()});
  EXPECT_EQ(client.GetNodeInfo().value().version(), "0.4.0");
  const absl::Status status = client.Enqueue("q", "x").status();
  EXPECT_TRUE(IsServerTooOld(status) && NothingWasDone(status)) << status;
  EXPECT_EQ(status.message(),
            "the node has version 0.4.0, but this client needs 0.5.0 or later. Upgrade the "
            "servers first");
  Worker worker(&client, {.queues = {"q"}}, [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_TRUE(IsServerTooOld(worker.Run()));
  EXPECT_EQ(node.calls, 0);
}

TEST(ServerCheck, ANodeIsAskedOnceEvenIfItIsBeingRaised) {
  VersionedNode node("0.6.0");
  node.admin.level = 7;
  Client client({.endpoint = node.endpoint()});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(KickOnce(&client), absl::OkStatus());
  EXPECT_EQ(node.admin.calls, 1);
}

TEST(ServerCheck, ACallOfLevel10AsksAgainUntilTheClusterHasIt) {
  VersionedNode node("0.6.0");
  Client client({.endpoint = node.endpoint()});
  v1::ResumeQueueRequest request;
  request.set_only_holds(true);
  const auto resume = [&] {
    return client.Call(&v1::Holdfast::Stub::ResumeQueue, request).status();
  };
  for (const uint32_t level : {0, 9}) {
    node.admin.level = level;
    const absl::Status status = resume();
    EXPECT_TRUE(IsServerTooOld(status) && absl::StrContains(status.message(), "level 10"))
        << status;
  }
  EXPECT_EQ(node.calls, 0);
  node.admin.level = 10;
  EXPECT_EQ(resume(), absl::OkStatus());
  EXPECT_EQ(resume(), absl::OkStatus());
  EXPECT_EQ(node.admin.calls, 3);
}

TEST(ServerCheck, AFailedCheckMovesAnyCallToTheNextNode) {
  VersionedNode proxy("");
  VersionedNode frozen("0.5.0");
  frozen.admin.Delay(absl::Hours(1));
  VersionedNode next("0.5.0");
  Client client(
      {.endpoint = absl::StrCat(proxy.endpoint(), ",", frozen.endpoint(), ",", next.endpoint()),
       .timeout = absl::Minutes(1)});
  EXPECT_EQ(KickOnce(&client), absl::OkStatus());
  EXPECT_EQ(proxy.calls + frozen.calls, 0);
  EXPECT_EQ(next.calls, 1);
}

TEST(ServerCheck, ACopyOfASlowCallSkipsAnOldNode) {
  VersionedNode slow("0.5.0");
  slow.enqueue_seconds = 3;
  VersionedNode old("0.4.0");
  Client client({.endpoint = slow.endpoint() + "," + old.endpoint(), .timeout = absl::Minutes(1)});
  EXPECT_EQ(client.Enqueue("q", "x").value_or(0), 7u);
  EXPECT_GT(old.admin.calls, 0);
  EXPECT_EQ(old.calls, 0);
}

}  // namespace
}  // namespace holdfast
