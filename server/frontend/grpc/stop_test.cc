// What clients see while the server drains, closes and stops.

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "server/frontend/grpc/grpc_server_fixture.h"

namespace holdfast {
namespace {

constexpr int kServing = 1;
constexpr int kNotServing = 2;

class StopTest : public GrpcServerFixture {
 protected:
  static MonotonicTime In(absl::Duration delay) { return MonotonicTime::Now() + delay; }

  // As grpc.health.v1 tells it.
  int Health(const std::string& service) {
    grpc::GenericStub stub(channel_);
    grpc::ClientContext context;
    grpc::CompletionQueue queue;
    // HealthCheckRequest.service is field 1.
    const grpc::Slice bytes(std::string("\x0a") + static_cast<char>(service.size()) + service);
    const grpc::ByteBuffer request(&bytes, 1);
    const auto call =
        stub.PrepareUnaryCall(&context, "/grpc.health.v1.Health/Check", request, &queue);
    call->StartCall();
    grpc::ByteBuffer answer;
    grpc::Status status;
    call->Finish(&answer, &status, &queue);
    void* tag = nullptr;
    bool ok = false;
    EXPECT_TRUE(queue.Next(&tag, &ok) && status.ok()) << status.error_message();
    grpc::Slice told;
    EXPECT_TRUE(answer.DumpToSingleSlice(&told).ok());
    EXPECT_EQ(told.size(), 2u) << "field 1 of HealthCheckResponse";
    return told.size() == 2 ? told.begin()[1] : 0;
  }

  v1::NodeInfo Info() {
    grpc::ClientContext context;
    v1::NodeInfo info;
    const grpc::Status status = admin_->GetNodeInfo(&context, {}, &info);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return info;
  }

  grpc::Status Enqueue() {
    grpc::ClientContext context;
    v1::EnqueueRequest request;
    request.set_queue("a");
    request.add_jobs()->set_body("b");
    v1::EnqueueResponse response;
    return stub_->Enqueue(&context, request, &response);
  }

  // Subscribes to a queue, is granted a job, and reads it.
  std::unique_ptr<grpc::ClientReaderWriter<v1::WorkRequest, v1::WorkResponse>> WorkOnAJob() {
    auto stream = stub_->Work(&context_);
    v1::WorkRequest request;
    request.mutable_subscribe()->add_queues("a");
    request.mutable_subscribe()->set_credits(1);
    EXPECT_TRUE(stream->Write(request));
    v1::WorkResponse response;
    EXPECT_TRUE(stream->Read(&response));  // the window
    engine_.Grant("a", {{1, "x"}});
    EXPECT_TRUE(stream->Read(&response));
    EXPECT_EQ(response.jobs_size(), 1);
    return stream;
  }

  grpc::ClientContext context_;
};

TEST_F(StopTest, HealthIsServingFromReadyToDrain) {
  EXPECT_EQ(Health(""), kNotServing);
  EXPECT_EQ(Health("alive"), kServing);
  EXPECT_FALSE(Info().ready());
  server_->SetReady();
  EXPECT_EQ(Health(""), kServing);
  EXPECT_EQ(Health("holdfast.v1.Holdfast"), kServing);
  EXPECT_TRUE(Info().ready());
  server_->Drain(In(absl::Seconds(5)));
  server_->SetReady();
  EXPECT_EQ(Health(""), kNotServing);
  EXPECT_EQ(Health("holdfast.v1.Holdfast"), kNotServing);
  EXPECT_EQ(Health("alive"), kServing);
  EXPECT_FALSE(Info().ready());
}

TEST_F(StopTest, EndsAWaitingReserveAsUnavailable) {
  v1::ReserveRequest request;
  request.add_queues("a");
  request.mutable_wait()->set_seconds(600);
  std::thread stopper([this] {
    engine_.WaitForReserves(1);
    server_->Stop(In(absl::Seconds(30)));
  });
  v1::ReserveResponse response;
  const grpc::Status status = stub_->Reserve(&context_, request, &response);
  stopper.join();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(ReasonOf(status), "NODE_UNAVAILABLE");
}

TEST_F(StopTest, AClosedServerRefusesCommandsAndStillTellsHowTheNodeIs) {
  engine_.Hold();
  v1::EnqueueRequest request;
  request.set_queue("a");
  request.add_jobs()->set_body("b");
  v1::EnqueueResponse response;
  grpc::Status status;
  absl::Notification ended;
  stub_->async()->Enqueue(&context_, &request, &response, [&](grpc::Status told) {
    status = std::move(told);
    ended.Notify();
  });
  engine_.WaitForCommands(1);
  server_->Close(In(absl::Seconds(30)));
  const grpc::Status refused = Enqueue();
  EXPECT_EQ(refused.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(ReasonOf(refused), "NODE_UNAVAILABLE");
  EXPECT_TRUE(Info().draining());
  EXPECT_FALSE(ended.HasBeenNotified());
  engine_.Release();
  ended.WaitForNotification();
  EXPECT_TRUE(status.ok()) << status.error_message();
}

// gRPC's shutdown, which refuses every call, began with the stop.
TEST_F(StopTest, ItTellsHowTheNodeIsForAsLongAsAWorkerHoldsAJob) {
  const auto stream = WorkOnAJob();
  std::thread stopper([this] { server_->Stop(In(absl::Seconds(60))); });
  v1::WorkResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_TRUE(response.has_drain());
  EXPECT_TRUE(Info().draining());
  stream->WritesDone();
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_TRUE(stream->Finish().ok());
  stopper.join();
}

// gRPC cancelled it: the worker was not told why.
TEST_F(StopTest, AWorkStreamThatIsOpenAtTheDeadlineEndsWithTheReason) {
  const auto stream = WorkOnAJob();
  std::thread stopper([this] { server_->Stop(In(absl::Milliseconds(50))); });
  v1::WorkResponse response;
  while (stream->Read(&response)) {
  }
  const grpc::Status status = stream->Finish();
  stopper.join();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE) << status.error_message();
  EXPECT_EQ(ReasonOf(status), "NODE_UNAVAILABLE");
}

TEST_F(StopTest, JobsGrantedDuringAStopAreBackWhenTheStreamsHaveEnded) {
  const auto stream = stub_->Work(&context_);
  v1::WorkRequest request;
  request.mutable_subscribe()->add_queues("a");
  request.mutable_subscribe()->set_credits(1);
  ASSERT_TRUE(stream->Write(request));
  engine_.Hold();
  engine_.Grant("a", {{8, "x"}});
  server_->Close(In(absl::ZeroDuration()));
  server_->AwaitStreams(In(absl::ZeroDuration()));
  std::thread releaser([this] { engine_.Release(); });
  server_->AbortStreams(In(absl::Seconds(60)));
  EXPECT_EQ(engine_.undelivered().size(), 1u);
  EXPECT_EQ(engine_.closed().size(), 1u);
  releaser.join();
  for (v1::WorkResponse response; stream->Read(&response);) EXPECT_EQ(response.jobs_size(), 0);
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace holdfast
