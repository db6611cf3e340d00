// Two of three nodes are gone: the one that is left says so in its log, to its operator and to its
// clients, and when there is a quorum again.

#include <grpcpp/grpcpp.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/cluster/growing_cluster.h"

namespace holdfast {
namespace {

constexpr char kLoss[] = "2 of 3 members cannot be reached (nodes 2, 3)";

class NoQuorumTest : public testing::GrowingCluster {
 protected:
  static size_t Count(const std::string& text, const std::string& part) {
    size_t count = 0;
    for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) {
      ++count;
    }
    return count;
  }
  grpc::Status Enqueue() {
    v1::EnqueueRequest request;
    v1::EnqueueResponse response;
    request.set_queue("queue-1");
    request.add_jobs()->set_body("job");
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(60)));
    return connections_[0]->stub()->Enqueue(&context, request, &response);
  }
  grpc::Status ListQueues() {
    v1::ListQueuesResponse response;
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(60)));
    return connections_[0]->stub()->ListQueues(&context, {}, &response);
  }
  void ExpectNamesTheCause(const grpc::Status& status) {
    EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
    EXPECT_TRUE(absl::StrContains(status.error_message(), kLoss)) << status.error_message();
  }
};

TEST_F(NoQuorumTest, TheNodeThatIsLeftSaysWhyAndWhenItIsOver) {
  GrowToThree();
  nodes_[1]->Kill();
  nodes_[2]->Kill();
  Await("the log says so", [&] {
    return absl::StrContains(nodes_[0]->Log(), absl::StrCat("error no quorum since 2")) &&
           absl::StrContains(nodes_[0]->Log(), kLoss);
  });
  ExpectNamesTheCause(Enqueue());
  ExpectNamesTheCause(ListQueues());
  const v1::ClusterView view = View(0);
  ASSERT_GE(view.warnings_size(), 1) << view.DebugString();
  EXPECT_TRUE(absl::StartsWith(view.warnings(0), "no quorum since 2")) << view.warnings(0);
  EXPECT_TRUE(absl::StrContains(view.warnings(0), kLoss)) << view.warnings(0);
  ASSERT_EQ(view.shards_size(), kShards);
  for (const v1::ShardStatus& shard : view.shards()) {
    EXPECT_EQ(shard.health(), v1::SHARD_HEALTH_NO_LEADER);
  }
  Launch(1, "1", {});
  Await("it is over",
        [&] { return absl::StrContains(nodes_[0]->Log(), "info the quorum is back after "); });
  // Shard 0 speaks for the node. The others find their leaders a moment earlier or later.
  Await("every shard answers", [&] { return ListQueues().ok(); });
  EnqueueSome(0, 8);
  EXPECT_EQ(View(0).warnings_size(), 0);
  EXPECT_EQ(Count(nodes_[0]->Log(), "no quorum since"), 1u) << nodes_[0]->Log();
}

}  // namespace
}  // namespace holdfast
