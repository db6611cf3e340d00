// A GrpcServer on a free port, its engine and a client: for the tests of what clients see.
//
// Thread-safety: as its parts.

#ifndef HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_FIXTURE_H_
#define HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_FIXTURE_H_

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "server/engine/testing/fake_engine.h"
#include "server/frontend/grpc/grpc_server.h"

namespace holdfast {

// The detail of this type that an error carries; empty if there is none.
template <class Detail>
Detail DetailOf(const google::rpc::Status& error) {
  Detail detail;
  for (const auto& any : error.details()) {
    if (any.UnpackTo(&detail)) break;
  }
  return detail;
}

// An error as the trailers of a call have it.
inline google::rpc::Status ErrorOf(const grpc::Status& status) {
  google::rpc::Status error;
  EXPECT_TRUE(error.ParseFromString(status.error_details()));
  EXPECT_EQ(error.code(), static_cast<int>(status.error_code()));
  return error;
}

inline std::string ReasonOf(const google::rpc::Status& error) {
  return DetailOf<google::rpc::ErrorInfo>(error).reason();
}
inline std::string ReasonOf(const grpc::Status& status) { return ReasonOf(ErrorOf(status)); }

class GrpcServerFixture : public testing::Test {
 protected:
  static constexpr size_t kMessageBytesMax = 100'000;

  GrpcServerFixture() : GrpcServerFixture(1000, kMessageBytesMax) {}
  // The limits are those of GrpcServerOptions.
  explicit GrpcServerFixture(size_t body_bytes_max, size_t message_bytes_max = 0) {
    // Each Work stream reads its queues, to warn of a worker on a topic.
    engine_.on_query = [](const Query&) { return QueryResult(); };
    GrpcServerOptions options;
    options.listen = "127.0.0.1:0";
    options.body_bytes_max = body_bytes_max;
    options.message_bytes_max = message_bytes_max;
    auto server = GrpcServer::Start(options, &engine_);
    EXPECT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    channel_ = grpc::CreateChannel(server_->address(), grpc::InsecureChannelCredentials());
    stub_ = v1::Holdfast::NewStub(channel_);
    admin_ = v1::Admin::NewStub(channel_);
  }
  ~GrpcServerFixture() override { server_->Stop(MonotonicTime::Now() + absl::Seconds(5)); }

  FakeEngine engine_;
  std::unique_ptr<GrpcServer> server_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<v1::Holdfast::Stub> stub_;
  std::unique_ptr<v1::Admin::Stub> admin_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_GRPC_GRPC_SERVER_FIXTURE_H_
