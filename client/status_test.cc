#include "client/status.h"

#include "google/rpc/error_details.pb.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

google::rpc::Status Overloaded() {
  google::rpc::Status status;
  status.set_code(8);
  status.set_message("too much in flight");
  google::rpc::ErrorInfo info;
  info.set_reason("OVERLOADED");
  status.add_details()->PackFrom(info);
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_nanos(50'000'000);
  status.add_details()->PackFrom(retry);
  return status;
}

TEST(Status, KeepsCodeMessageAndDetailsOfACall) {
  const absl::Status status =
      FromGrpc(grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "too much in flight",
                            Overloaded().SerializeAsString()));
  EXPECT_TRUE(absl::IsResourceExhausted(status));
  EXPECT_EQ(status.message(), "too much in flight");
  EXPECT_EQ(DetailsOf(status).reason, "OVERLOADED");
  EXPECT_EQ(DetailsOf(status).retry_after, absl::Milliseconds(50));
}

TEST(Status, KeepsTheSameOfOneJobsError) {
  const absl::Status status = FromRpcStatus(Overloaded());
  EXPECT_TRUE(absl::IsResourceExhausted(status));
  EXPECT_EQ(DetailsOf(status).reason, "OVERLOADED");
}

TEST(Status, OfNoErrorIsOk) {
  EXPECT_TRUE(FromGrpc(grpc::Status::OK).ok());
  EXPECT_TRUE(FromRpcStatus({}).ok());
}

TEST(Status, WithoutOrWithDamagedDetailsHasNone) {
  const ErrorDetails none = DetailsOf(absl::UnavailableError("no answer"));
  EXPECT_EQ(none.reason, "");
  EXPECT_EQ(none.retry_after, absl::ZeroDuration());
  const absl::Status damaged = FromGrpc(grpc::Status(
      grpc::StatusCode::INTERNAL, "The call ended without a request.", "\xff\xff not a message"));
  EXPECT_TRUE(absl::IsInternal(damaged));
  EXPECT_EQ(DetailsOf(damaged).reason, "");
}

// gRPC's own UNAVAILABLE was once taken for a promise, and jobs were enqueued twice.
TEST(Status, OnlyTheServersReasonSaysThatNothingWasDone) {
  google::rpc::Status draining;
  draining.set_code(14);
  google::rpc::ErrorInfo info;
  info.set_reason("NODE_UNAVAILABLE");
  draining.add_details()->PackFrom(info);
  EXPECT_TRUE(NothingWasDone(FromRpcStatus(draining)));
  EXPECT_TRUE(NothingWasDone(FromRpcStatus(Overloaded())));
  draining.set_code(2);
  EXPECT_FALSE(NothingWasDone(FromRpcStatus(draining)));
  EXPECT_FALSE(NothingWasDone(absl::UnavailableError("Socket closed")));
  EXPECT_FALSE(NothingWasDone(absl::OkStatus()));
}

TEST(Status, ResetStreamHasAnUnknownOutcome) {
  for (const auto code : {grpc::INTERNAL, grpc::RESOURCE_EXHAUSTED, grpc::PERMISSION_DENIED}) {
    EXPECT_TRUE(absl::IsUnknown(FromGrpc({code, "Received RST_STREAM with error code 11"})));
  }
}

TEST(Status, ForeignErrorIsTemporaryWhateverItsCode) {
  for (int code = grpc::UNKNOWN; code <= grpc::UNAUTHENTICATED; ++code) {
    for (const char* text :
         {"", "Received message larger than max (1752460652 vs. 134217728)", "RBAC: access denied",
          "upstream connect error: Connection reset",
          "failed to connect to all addresses; last error: Trying to connect an http1.x server"}) {
      const absl::Status status = FromGrpc({static_cast<grpc::StatusCode>(code), text});
      EXPECT_TRUE(IsForeign(status) && IsPassing(status) && !NothingWasDone(status)) << status;
    }
  }
}

TEST(Status, ForeignErrorNamesTheEndpointAndStaysShort) {
  EXPECT_EQ(
      FromGrpcAt("a:1", {grpc::UNIMPLEMENTED, "Received http2 header with status: 404"}).message(),
      "a:1 responded, but not as Holdfast (HTTP 404). Check the address, and any proxy in front of "
      "it.");
  const absl::Status status = FromGrpc({grpc::INTERNAL, "\n" + std::string(9000, 'x')});
  EXPECT_LT(status.message().size(), 300u);
  EXPECT_EQ(status.message().find('\n'), std::string::npos);
}

TEST(Status, ErrorOfATransportIsUnchanged) {
  for (const grpc::Status& own :
       {grpc::Status(grpc::UNIMPLEMENTED, "This node has no such method."),
        grpc::Status(grpc::RESOURCE_EXHAUSTED, "Sent message larger than max (9 vs. 8)"),
        grpc::Status(grpc::DEADLINE_EXCEEDED, "Deadline Exceeded"),
        grpc::Status(grpc::UNAVAILABLE, "failed to connect to all addresses")}) {
    EXPECT_EQ(FromGrpc(own),
              absl::Status(static_cast<absl::StatusCode>(own.error_code()), own.error_message()));
  }
}

TEST(Status, PassesWhereTheSameRequestMayWorkLater) {
  EXPECT_TRUE(IsPassing(FromRpcStatus(Overloaded())));
  EXPECT_TRUE(IsPassing(absl::UnavailableError("no leader")));
  EXPECT_TRUE(IsPassing(absl::UnknownError("the connection broke")));
  EXPECT_TRUE(IsPassing(absl::CancelledError("the node stops")));
  EXPECT_FALSE(IsPassing(absl::OkStatus()));
  EXPECT_FALSE(IsPassing(absl::ResourceExhaustedError("the queue is full")));
  EXPECT_FALSE(IsPassing(absl::InvalidArgumentError("no queue")));
  EXPECT_FALSE(IsPassing(absl::DeadlineExceededError("too late")));
  EXPECT_FALSE(IsPassing(absl::DataLossError("the job kept no record")));
}

}  // namespace
}  // namespace holdfast
