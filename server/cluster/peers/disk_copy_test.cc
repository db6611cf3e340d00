#include "server/cluster/peers/disk_copy.h"

#include <string>

#include "base/testing/free_address.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "rpc/service.h"
#include "server/cluster/peers/early_server.h"

namespace holdfast {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr char kCluster[] = "0123456789abcdef0123456789abcdef";

class Reporter final : public rpc::Service {
 public:
  Reporter() : Service("holdfast.peer.v1.Report", rpc::Audience::kNodes) {
    Serve("GetReport", &Reporter::GetReport);
  }
  void GetReport(rpc::Call* call, const peer::v1::GetReportRequest*, peer::v1::NodeReport* report) {
    report->set_cluster_id(kCluster);
    report->set_node_id(3);
    report->set_disk_id(33);
    call->Finish(grpc::Status::OK);
    return;
  }
};

absl::Status Check(const std::string& address, DiskId disk) {
  return CheckOriginalIsDown({.cluster_id = kCluster,
                              .node = NodeId(3),
                              .disk = disk,
                              .address = address,
                              .data_dir = "/copy",
                              .patience = absl::Minutes(1)});
}

TEST(DiskCopy, ANodeWhoseAddressIsSilentMayStart) {
  EXPECT_TRUE(Check(FreeAddress(), DiskId(33)).ok());
}

TEST(DiskCopy, ACopyOfARunningNodeIsRefused) {
  const std::string address = FreeAddress();
  Reporter reporter;
  const auto server = EarlyServer::Start(address, &reporter, "not served");
  ASSERT_TRUE(server.ok()) << server.status();
  const absl::Status status = Check(address, DiskId(33));
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(status.message()),
              AllOf(HasSubstr("node 3 already runs at " + address), HasSubstr("/copy is a copy"),
                    HasSubstr("holdfast cluster recover")));
  EXPECT_TRUE(Check(address, DiskId(34)).ok()) << "another node may have the address by now";
}

}  // namespace
}  // namespace holdfast
