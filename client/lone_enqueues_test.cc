#include "client/lone_enqueues.h"

#include <atomic>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/grpc_deadline.h"
#include "client/client.h"
#include "client/status.h"
#include "client/testing/fake_admin.h"
#include "google/rpc/error_details.pb.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

grpc::Status QuotaIsFull() {
  google::rpc::ErrorInfo info;
  info.set_reason("IDENTITY_LIMIT");
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_seconds(3600);
  google::rpc::Status details;
  details.set_code(grpc::RESOURCE_EXHAUSTED);
  details.add_details()->PackFrom(info);
  details.add_details()->PackFrom(retry);
  return {grpc::RESOURCE_EXHAUSTED, "nothing was done", details.SerializeAsString()};
}

// A job's id shows its way: 1 for a call, 2 for a stream. Its request id tells the stream what to
// do. In the queue "quota", the first streamed job fills the quota, and its response is lost.
class TwoWayNode final : public v1::Holdfast::Service {
 public:
  TwoWayNode() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(this).RegisterService(&admin_);
    server_ = builder.BuildAndStart();
  }

  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest* request,
                       v1::EnqueueResponse* response) override {
    Note("call:" + request->request_id());
    if (is_full_) return QuotaIsFull();
    response->add_results()->set_job_id(1);
    return grpc::Status::OK;
  }

  grpc::Status EnqueueStream(grpc::ServerContext*,
                             grpc::ServerReaderWriter<v1::EnqueueStreamResponse,
                                                      v1::EnqueueStreamRequest>* stream) override {
    Note("open");
    stream->Write({});
    for (v1::EnqueueStreamRequest request; stream->Read(&request);) {
      Note(request.request_id());
      if (request.queue() == "quota") is_full_ = true;
      if (is_full_ || request.request_id() == "break") return {grpc::UNAVAILABLE, "stopping"};
      if (request.request_id() == "silent") continue;
      v1::EnqueueStreamResponse response;
      v1::EnqueueAcknowledgement* const result = response.add_acknowledgements();
      result->add_results()->set_job_id(2);
      if (request.request_id() == "warn") result->add_warnings();
      if (request.request_id() == "reject") {
        google::rpc::ErrorInfo info;
        info.set_reason("DISK_FULL");
        result->mutable_error()->set_code(grpc::RESOURCE_EXHAUSTED);
        result->mutable_error()->add_details()->PackFrom(info);
      }
      stream->Write(response);
    }
    return grpc::Status::OK;
  }

  std::string endpoint() const { return absl::StrCat("127.0.0.1:", port_); }
  std::string seen() {
    const absl::MutexLock lock(&mutex_);
    return seen_;
  }

 private:
  void Note(const std::string& event) {
    const absl::MutexLock lock(&mutex_);
    absl::StrAppend(&seen_, seen_.empty() ? "" : " ", event);
  }

  absl::Mutex mutex_;
  std::string seen_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> is_full_ = false;
  int port_ = 0;
  FakeAdmin admin_;
  std::unique_ptr<grpc::Server> server_;
};

class LoneEnqueuesTest : public ::testing::Test {
 protected:
  absl::Status Send(const std::string& id, const Node* node = nullptr) {
    if (lone_ == nullptr) lone_ = std::make_unique<LoneEnqueues>(limits_);
    v1::EnqueueRequest request;
    request.set_request_id(id);
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(absl::Minutes(2)));
    if (node == nullptr) node = &node_;
    return FromGrpc(lone_->Send(*node, &context, request, &response_, [&] {
      return node->holdfast()->Enqueue(&context, request, &response_);
    }));
  }

  TwoWayNode server_;
  TwoWayNode other_server_;
  Node node_{server_.endpoint(), {}};
  LoneEnqueueLimits limits_ = {.streak_min = 2,
                               .gap_max = absl::Hours(1),
                               .silence_max = absl::Hours(1),
                               .rest_after_failure = absl::Hours(1)};
  std::unique_ptr<LoneEnqueues> lone_;
  v1::EnqueueResponse response_;
};

TEST_F(LoneEnqueuesTest, ASteadyProducerKeepsOneStreamAndStillCallsForHints) {
  limits_.jobs_per_hint = 3;
  limits_.time_per_hint = absl::ZeroDuration();
  for (const char* id : {"a", "b", "c", "d", "e", "warn"}) EXPECT_TRUE(Send(id).ok());
  EXPECT_EQ(server_.seen(), "call:a call:b open c d call:e warn");
  EXPECT_EQ(response_.warnings_size(), 1);
}

TEST_F(LoneEnqueuesTest, ABrokenStreamsJobIsRepeatedWithItsIdAndCallsFollow) {
  for (const char* id : {"a", "b", "break", "c"}) EXPECT_TRUE(Send(id).ok());
  EXPECT_EQ(server_.seen(), "call:a call:b open break call:break call:c");
}

TEST_F(LoneEnqueuesTest, ASilentStreamsJobIsRepeated) {
  limits_.silence_max = absl::Milliseconds(50);
  for (const char* id : {"a", "b", "silent"}) EXPECT_TRUE(Send(id).ok());
  EXPECT_NE(server_.seen().find("call:silent"), std::string::npos);
}

TEST_F(LoneEnqueuesTest, ARejectionKeepsItsDetailsAndItsRetryIsACall) {
  for (const char* id : {"a", "b"}) EXPECT_TRUE(Send(id).ok());
  EXPECT_EQ(DetailsOf(Send("reject")).reason, "DISK_FULL");
  EXPECT_TRUE(Send("reject").ok());
  EXPECT_EQ(server_.seen(), "call:a call:b open reject call:reject");
}

TEST_F(LoneEnqueuesTest, EachNodeHasItsOwnStream) {
  const Node other(other_server_.endpoint(), {});
  for (const char* id : {"a", "b", "c"}) EXPECT_TRUE(Send(id).ok());
  EXPECT_TRUE(Send("d", &other).ok());
  EXPECT_EQ(other_server_.seen(), "open d");
}

TEST_F(LoneEnqueuesTest, AClientUsesTheStream) {
  Client client({.endpoint = server_.endpoint()});
  bool was_streamed = false;
  for (int i = 0; i < 100'000 && !was_streamed; ++i)
    was_streamed = client.Enqueue("q", "x").value_or(0) == 2;
  EXPECT_TRUE(was_streamed);
}

// The stream's job had filled the quota, but its retry reported that nothing was done.
TEST_F(LoneEnqueuesTest, ALimitAfterABrokenStreamLeavesTheOutcomeUnknown) {
  Client client({.endpoint = server_.endpoint()});
  absl::Status status;
  for (int i = 0; i < 100'000 && status.ok(); ++i) status = client.Enqueue("quota", "x").status();
  EXPECT_TRUE(absl::IsUnknown(status) && !NothingWasDone(status)) << status;
}

}  // namespace
}  // namespace holdfast
