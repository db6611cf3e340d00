// Requests to the service holdfast.v1.Cluster that make no sense: the answer names the field.

#include <cstdint>
#include <limits>
#include <string>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "tests/cluster/growing_cluster.h"

namespace holdfast {
namespace {

constexpr uint64_t kTooLarge = uint64_t{1} << 63;
constexpr char kGoodAddress[] = "10.0.0.4:7400";

class ClusterRequestsTest : public testing::GrowingCluster {
 protected:
  using Stub = v1::Cluster::Stub;
  // The call is refused with the code, for the field, and the message has the value in it.
  template <class Request>
  void ExpectRefused(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                  v1::ClusterView*),
                     uint64_t node, const std::string& address, const std::string& field,
                     const std::string& value,
                     grpc::StatusCode code = grpc::StatusCode::INVALID_ARGUMENT) {
    Request request;
    request.set_node_id(node);
    if constexpr (requires { request.set_address(address); }) request.set_address(address);
    v1::ClusterView view;
    const grpc::Status status = Call(0, method, request, &view);
    EXPECT_EQ(status.error_code(), code) << status.error_message();
    EXPECT_TRUE(absl::StrContains(status.error_message(), value)) << status.error_message();
    google::rpc::Status details;
    ASSERT_TRUE(details.ParseFromString(status.error_details()));
    std::string refused;
    for (const auto& detail : details.details()) {
      google::rpc::BadRequest bad;
      if (detail.UnpackTo(&bad)) refused = bad.field_violations(0).field();
    }
    EXPECT_EQ(refused, field) << details.DebugString();
  }
};

TEST_F(ClusterRequestsTest, NodeIdsThatNoNodeCanHaveAreRefused) {
  for (const uint64_t node : {uint64_t{0}, kTooLarge, std::numeric_limits<uint64_t>::max()}) {
    const std::string value = absl::StrCat(node);
    ExpectRefused(&Stub::AddMember, node, kGoodAddress, "node_id", value);
    ExpectRefused(&Stub::RemoveMember, node, "", "node_id", value);
    ExpectRefused(&Stub::ReplaceMember, node, "", "node_id", value);
    ExpectRefused(&Stub::PromoteMember, node, "", "node_id", value);
    ExpectRefused(&Stub::DemoteMember, node, "", "node_id", value);
    ExpectRefused(&Stub::UpdateMemberAddress, node, kGoodAddress, "node_id", value);
    ExpectRefused(&Stub::TransferLeadership, node, "", "node_id", value);
  }
}

TEST_F(ClusterRequestsTest, AddressesThatLeadNowhereAreRefused) {
  for (const std::string address :
       {"", "10.0.0.4", "10.0.0.4:0", "0.0.0.0:7400", "[::]:7400", "fd00::4:7400", "a b:7400"}) {
    ExpectRefused(&Stub::AddMember, 4, address, "address", address);
    ExpectRefused(&Stub::UpdateMemberAddress, 1, address, "address", address);
    if (!address.empty()) ExpectRefused(&Stub::ReplaceMember, 1, address, "address", address);
  }
  ExpectRefused(&Stub::AddMember, 4, addresses_[0], "address", "the address of node 1",
                grpc::StatusCode::FAILED_PRECONDITION);
}

}  // namespace
}  // namespace holdfast
