#include "server/cluster/peers/missing_disk.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <string>
#include <thread>

#include "absl/synchronization/notification.h"
#include "base/testing/free_address.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "replication/transport/greeting.h"

namespace holdfast {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

bool Pause(absl::Duration pause) {
  absl::Notification().WaitForNotificationWithTimeout(pause);
  return false;
}

TEST(MissingDiskTest, ANodeThatNobodyDialsMayStart) {
  EXPECT_TRUE(ListenForMembers({.listen = FreeAddress(),
                                .data_dir = "/data",
                                .listen_for = absl::Milliseconds(100),
                                .pause = Pause})
                  .ok());
}

TEST(MissingDiskTest, AMemberThatDialsIsNamed) {
  const std::string address = FreeAddress();
  std::thread member([&address] {
    const PeerIdentity self = {.cluster_id = "0123456789abcdef0123456789abcdef",
                               .node = NodeId(2),
                               .replica = ReplicaId(22),
                               .shards = 16,
                               .incarnation = 1,
                               .address = "10.0.0.2:7400"};
    peer::v1::PeerFrame frame;
    *frame.mutable_hello() = MakeHello(self, NodeId(3), 1);
    const auto stub =
        peer::v1::Peer::NewStub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
    grpc::ClientContext context;
    context.set_wait_for_ready(true);
    const auto stream = stub->Control(&context);
    EXPECT_TRUE(stream->Write(frame));
    EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  });
  const absl::Status status = ListenForMembers(
      {.listen = address, .data_dir = "/data", .listen_for = absl::Minutes(1), .pause = Pause});
  member.join();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()),
              AllOf(HasSubstr("node 3 of cluster 0123456789abcdef"), HasSubstr("/data"),
                    HasSubstr("holdfast cluster replace 3"), HasSubstr("--join 10.0.0.2:7400")));
}

TEST(MissingDiskTest, AStopWhileListeningIsCancelled) {
  EXPECT_EQ(ListenForMembers({.listen = FreeAddress(),
                              .data_dir = "/data",
                              .listen_for = absl::Minutes(1),
                              .pause = [](absl::Duration) { return true; }})
                .code(),
            absl::StatusCode::kCancelled);
}

}  // namespace
}  // namespace holdfast
