// A node whose disk has less room than it is to keep refuses producers, and everybody else goes on.

#include <grpcpp/grpcpp.h>

#include <string>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "tests/cluster/growing_cluster.h"
#include "tests/cluster/rpc_outcome.h"

namespace holdfast {
namespace {

class DiskReserveTest : public testing::GrowingCluster {
 protected:
  grpc::Status Enqueue(const std::string& queue) {
    v1::EnqueueRequest request;
    v1::EnqueueResponse response;
    request.set_queue(queue);
    request.add_jobs()->set_body("job");
    grpc::ClientContext context;
    return connections_[0]->stub()->Enqueue(&context, request, &response);
  }
  v1::ReserveResponse Reserve(const std::string& queue) {
    v1::ReserveRequest request;
    v1::ReserveResponse response;
    request.add_queues(queue);
    grpc::ClientContext context;
    EXPECT_TRUE(connections_[0]->stub()->Reserve(&context, request, &response).ok());
    return response;
  }
};

TEST_F(DiskReserveTest, OnlyProducersAreRefused) {
  ASSERT_TRUE(Enqueue("mail").ok());
  nodes_[0]->Kill();
  Launch(0, "0", {"--min-free-bytes", "500TiB"});
  Connect(0);
  Await("new jobs are refused", [&] {
    const grpc::Status status = Enqueue("mail");
    return status.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED &&
           absl::StrContains(status.error_message(), "nearly full") &&
           testing::JudgeCall(status).reason == "DISK_FULL";
  });
  EXPECT_TRUE(absl::StrContains(nodes_[0]->Log(), "new jobs are refused"));
  const v1::ClusterView view = View(0);
  ASSERT_EQ(view.warnings_size(), 1) << view.DebugString();
  EXPECT_TRUE(absl::StartsWith(view.warnings(0), "node 1 refuses new jobs")) << view.warnings(0);

  const v1::ReserveResponse reserved = Reserve("mail");
  ASSERT_GE(reserved.jobs_size(), 1);
  v1::DeleteRequest done;
  v1::DeleteResponse deleted;
  *done.add_leases() = reserved.jobs(0).lease();
  grpc::ClientContext context;
  EXPECT_TRUE(connections_[0]->stub()->Delete(&context, done, &deleted).ok());
}

}  // namespace
}  // namespace holdfast
