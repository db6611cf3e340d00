// A node that joins through members of which some are gone, over real gRPC on loopback.

#include "server/cluster/peers/join.h"

#include <grpc/grpc.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/testing/free_address.h"
#include "gtest/gtest.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/early_server.h"

namespace holdfast {
namespace {

// A node that answers Join as it is told to.
class Member {
 public:
  explicit Member(absl::StatusOr<std::string> answer) : address_(FreeAddress()) {
    Identity identity;
    identity.node = NodeId(1);
    identity.disk = DiskId(5);
    identity.cluster = *MakeCluster(4, {{NodeId(1), DiskId(5), address_}});
    cluster_id_ = identity.cluster.cluster_id;
    service_ = std::make_unique<BootstrapService>(
        identity, std::vector<InitialNode>(),
        [this, answer = std::move(answer)](NodeId, DiskId, const std::string&, FeatureLevel,
                                           BootstrapService::JoinDone done) {
          ++asked_;
          std::move(done)(answer);
        });
    server_ = EarlyServer::Start(address_, service_.get(), "").value();
  }

  const std::string& address() const { return address_; }
  const std::string& cluster_id() const { return cluster_id_; }
  int asked() const { return asked_; }

 private:
  const std::string address_;
  std::string cluster_id_;
  std::atomic<int> asked_ = 0;
  std::unique_ptr<BootstrapService> service_;
  std::unique_ptr<EarlyServer> server_;
};

class JoinTest : public ::testing::Test {
 protected:
  JoinTest() {
    static const bool kKept = (grpc_init(), true);
    EXPECT_TRUE(kKept);
    std::string path = absl::StrCat(std::getenv("TEST_TMPDIR"), "/join.XXXXXX");
    EXPECT_NE(mkdtemp(path.data()), nullptr);
    auto data = DataDir::Open(
        path + "/data",
        {.node = NodeId(4), .shards = 0, .cluster = DataDir::Wanted::Cluster::kSetLater});
    EXPECT_TRUE(data.ok()) << data.status();
    data_ = *std::move(data);
  }

  absl::Status JoinThrough(std::vector<std::string> members, uint32_t shards = 0) {
    return Join({.members = std::move(members),
                 .address = "127.0.0.1:7404",
                 .shards = shards,
                 .pause = [](absl::Duration) { return false; },
                 .on_waiting = [](const std::string&) {}},
                data_.get());
  }
  static std::string Members() {
    return EncodeMembers(ViewOf({{.node = NodeId(4), .disk = DiskId(7), .address = "a:1"}}));
  }

  std::unique_ptr<DataDir> data_;
};

TEST_F(JoinTest, MembersThatAreGoneOrOfAnotherClusterAreLeftOut) {
  const std::string gone = FreeAddress();
  const Member without_majority(absl::UnavailableError("shard 0 has no leader"));
  const Member other_cluster(absl::FailedPreconditionError("node 4 is no member of the cluster"));
  const Member member(Members());
  const absl::Status status =
      JoinThrough({gone, without_majority.address(), other_cluster.address(), member.address()});
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_EQ(data_->identity().cluster.cluster_id, member.cluster_id());
  EXPECT_EQ(without_majority.asked(), 1);
  EXPECT_EQ(other_cluster.asked(), 1);
}

TEST_F(JoinTest, ARefusalEndsItWhenNobodyElseTakesTheNode) {
  const Member refuses(absl::FailedPreconditionError("node 4 is no member of the cluster"));
  const absl::Status status = JoinThrough({refuses.address(), FreeAddress()});
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(status.message().find(refuses.address()), std::string::npos) << status;
  EXPECT_NE(status.message().find("node 4 is no member"), std::string::npos) << status;
  EXPECT_FALSE(data_->identity().has_cluster());
}

TEST_F(JoinTest, AWrongNumberOfShardsIsRefusedBeforeTheNodeIsTakenIn) {
  const Member member(Members());
  const absl::Status status = JoinThrough({member.address()}, 8);
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(status.message().find("4 shards, not 8"), std::string::npos) << status;
  EXPECT_EQ(member.asked(), 0);
  EXPECT_TRUE(JoinThrough({member.address()}, 4).ok());
}

}  // namespace
}  // namespace holdfast
