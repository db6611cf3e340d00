// Every call that takes a request_id for several jobs, when the engine remembers the id for a
// request with another number of them. It ended the node once.

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "server/frontend/grpc/grpc_server_fixture.h"

namespace holdfast {
namespace {

class ReusedRequestIdTest : public GrpcServerFixture {
 protected:
  ReusedRequestIdTest() : GrpcServerFixture(GrpcServerOptions().body_bytes_max) {
    engine_.on_command = [](const DecodedCommand&) {
      ExecuteResult result;
      result.outcome.replayed = true;
      result.outcome.items.resize(3);
      return result;
    };
  }

  template <class Request, class Response>
  using Method = grpc::Status (v1::Holdfast::Stub::*)(grpc::ClientContext*, const Request&,
                                                      Response*);
  template <class Request, class Response>
  google::rpc::Status Call(Method<Request, Response> method, Request request) {
    request.set_request_id("a");
    grpc::ClientContext context;
    Response response;
    google::rpc::Status details;
    const grpc::Status status = (stub_.get()->*method)(&context, request, &response);
    EXPECT_TRUE(details.ParseFromString(status.error_details()));
    return details;
  }
};

template <class Request>
Request TwoLeases() {
  Request request;
  for (const uint64_t id : {1, 2}) {
    auto* const lease = request.add_leases();
    lease->set_job_id(id);
    lease->set_token(1);
  }
  return request;
}

template <class Request>
Request TwoIds() {
  Request request;
  for (const uint64_t id : {1, 2}) request.add_job_ids(id);
  return request;
}

template <class Request>
Request TwoJobs() {
  Request request;
  request.set_queue("q");
  for (int i = 0; i < 2; ++i) request.add_jobs()->set_body("x");
  return request;
}

void ExpectRefusal(const google::rpc::Status& status) {
  EXPECT_EQ(status.code(), grpc::StatusCode::INVALID_ARGUMENT) << status.message();
  EXPECT_NE(status.message().find("Use a new request_id"), std::string::npos) << status.message();
  google::rpc::ErrorInfo info;
  ASSERT_GE(status.details_size(), 1);
  ASSERT_TRUE(status.details(0).UnpackTo(&info));
  EXPECT_EQ(info.reason(), "INVALID_FIELD");
  EXPECT_EQ(info.metadata().at("field"), "request_id");
}

TEST_F(ReusedRequestIdTest, UnaryCallsAreRefused) {
  using Stub = v1::Holdfast::Stub;
  ExpectRefusal(
      Call<v1::EnqueueRequest, v1::EnqueueResponse>(&Stub::Enqueue, TwoJobs<v1::EnqueueRequest>()));
  ExpectRefusal(
      Call<v1::DeleteRequest, v1::DeleteResponse>(&Stub::Delete, TwoLeases<v1::DeleteRequest>()));
  ExpectRefusal(Call<v1::ReleaseRequest, v1::ReleaseResponse>(&Stub::Release,
                                                              TwoLeases<v1::ReleaseRequest>()));
  ExpectRefusal(Call<v1::BuryRequest, v1::BuryResponse>(&Stub::Bury, TwoLeases<v1::BuryRequest>()));
  ExpectRefusal(Call<v1::KickJobsRequest, v1::KickJobsResponse>(&Stub::KickJobs,
                                                                TwoIds<v1::KickJobsRequest>()));
  ExpectRefusal(Call<v1::DeleteJobsRequest, v1::DeleteJobsResponse>(
      &Stub::DeleteJobs, TwoIds<v1::DeleteJobsRequest>()));
}

TEST_F(ReusedRequestIdTest, AMessageOfEnqueueStreamIsRefusedAndTheStreamGoesOn) {
  grpc::ClientContext context;
  const auto stream = stub_->EnqueueStream(&context);
  auto message = TwoJobs<v1::EnqueueStreamRequest>();
  message.set_request_id("a");
  EXPECT_TRUE(stream->Write(message));
  stream->WritesDone();
  int refused = 0;
  v1::EnqueueStreamResponse response;
  while (stream->Read(&response)) {
    for (const auto& acknowledgement : response.acknowledgements()) {
      ++refused;
      ExpectRefusal(acknowledgement.error());
    }
  }
  EXPECT_EQ(refused, 1);
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(ReusedRequestIdTest, ASettlementOfWorkIsRefusedAndTheStreamGoesOn) {
  grpc::ClientContext context;
  const auto stream = stub_->Work(&context);
  v1::WorkRequest request;
  request.mutable_subscribe()->add_queues("q");
  v1::Settlement* const settlement = request.add_settlements();
  *settlement->mutable_delete_jobs() = TwoLeases<v1::DeleteRequest>();
  settlement->mutable_delete_jobs()->set_request_id("a");
  EXPECT_TRUE(stream->Write(request));
  int refused = 0;
  v1::WorkResponse response;
  while (refused == 0 && stream->Read(&response)) {
    for (const auto& result : response.results()) {
      ++refused;
      ExpectRefusal(result.error());
    }
  }
  EXPECT_EQ(refused, 1);
  stream->WritesDone();
  while (stream->Read(&response)) {
  }
  EXPECT_TRUE(stream->Finish().ok());
}

}  // namespace
}  // namespace holdfast
