#include "client/client.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/duration.h"
#include "client/testing/fake_admin.h"
#include "google/protobuf/descriptor.h"
#include "google/rpc/error_details.pb.h"
#include "grpcpp/grpcpp.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Cannot serve the first two calls, and keeps what it was asked.
class Recorder final : public v1::Holdfast::Service {
 public:
  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest* request,
                       v1::EnqueueResponse* response) override {
    absl::MutexLock lock(&mutex_);
    seen_.push_back(*request);
    if (seen_.size() <= 2) return grpc::Status(grpc::StatusCode::UNAVAILABLE, "starting");
    response->add_results()->set_job_id(7);
    return grpc::Status::OK;
  }

  // Its answer is lost.
  grpc::Status Kick(grpc::ServerContext*, const v1::KickRequest* request,
                    v1::KickResponse*) override {
    absl::MutexLock lock(&mutex_);
    kicks_.push_back(*request);
    return grpc::Status(grpc::StatusCode::UNAVAILABLE, "Socket closed");
  }

  // Its outbox is full for the first request id, and it remembers that answer.
  grpc::Status Complete(grpc::ServerContext*, const v1::CompleteRequest* request,
                        v1::CompleteResponse* response) override {
    const absl::MutexLock lock(&mutex_);
    if (refused_id_.empty()) refused_id_ = request->request_id();
    response->add_results();
    if (request->request_id() != refused_id_) return grpc::Status::OK;
    google::rpc::Status details;
    google::rpc::ErrorInfo info;
    info.set_reason("OUTBOX_FULL");
    details.add_details()->PackFrom(info);
    google::rpc::RetryInfo retry;
    retry.mutable_retry_delay()->set_nanos(1000);
    details.add_details()->PackFrom(retry);
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "full", details.SerializeAsString());
  }

  // It finds its disk damaged, and stops. Then another node serves only the queue "replicated".
  grpc::Status GetQueue(grpc::ServerContext*, const v1::GetQueueRequest* request,
                        v1::Queue*) override {
    const absl::MutexLock lock(&mutex_);
    if (std::exchange(has_stopped_, true)) {
      if (request->name() == "replicated") return grpc::Status::OK;
      return grpc::Status(grpc::StatusCode::UNAVAILABLE, "Connection refused");
    }
    google::rpc::Status details;
    google::rpc::ErrorInfo info;
    info.set_reason("DATA_DAMAGED");
    details.add_details()->PackFrom(info);
    return grpc::Status(grpc::StatusCode::DATA_LOSS, "bad block", details.SerializeAsString());
  }

  std::vector<v1::KickRequest> kicks() const {
    absl::MutexLock lock(&mutex_);
    return kicks_;
  }
  std::vector<v1::EnqueueRequest> seen() const {
    absl::MutexLock lock(&mutex_);
    return seen_;
  }

 private:
  mutable absl::Mutex mutex_;
  bool has_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::string refused_id_ ABSL_GUARDED_BY(mutex_);
  std::vector<v1::EnqueueRequest> seen_ ABSL_GUARDED_BY(mutex_);
  std::vector<v1::KickRequest> kicks_ ABSL_GUARDED_BY(mutex_);
};

class ClientTest : public ::testing::Test {
 protected:
  ClientTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&recorder_).RegisterService(&admin_);
    server_ = builder.BuildAndStart();
    client_ =
        std::make_unique<Client>(Client::Options{.endpoint = absl::StrCat("127.0.0.1:", port)});
    request_.set_queue("q");
    request_.add_jobs()->set_body("x");
    request_.set_per_job_results(true);
  }

  Recorder recorder_;
  FakeAdmin admin_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<Client> client_;
  v1::EnqueueRequest request_;
};

// A client connects only for a call, so nothing is sent here.
TEST(PlaintextToken, CausesAWarningUnlessAllNodesAreLocal) {
  const auto warning = [](const std::string& endpoint, const ClientCredentials& credentials) {
    ::testing::internal::CaptureStderr();
    const Client client({.endpoint = endpoint, .credentials = credentials});
    return ::testing::internal::GetCapturedStderr();
  };
  EXPECT_EQ(
      warning("127.0.0.1:1,node.invalid:1", {.token = "secret"}),
      "holdfast: warning: TLS is off, so the token travels to node.invalid:1 in plain text\n");
  EXPECT_EQ(warning("127.0.0.1:1", {.token = "secret"}), "");
  EXPECT_EQ(warning("node.invalid:1", {}), "");
  EXPECT_EQ(warning("node.invalid:1", {.tls = true, .token = "secret"}), "");
}

TEST_F(ClientTest, RepeatsACallUnderOneRequestIdThatOutlivesItsRetries) {
  const auto response = client_->Call(&v1::Holdfast::Stub::Enqueue, request_);
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_EQ(response->results(0).job_id(), 7u);
  const std::vector<v1::EnqueueRequest> seen = recorder_.seen();
  ASSERT_EQ(seen.size(), 3u);
  EXPECT_EQ(seen[0].request_id().find('/'), 32u);
  for (const v1::EnqueueRequest& request : seen) {
    EXPECT_EQ(request.request_id(), seen[0].request_id());
    EXPECT_TRUE(request.request_id_in_slot());
    EXPECT_EQ(FromProto(request.request_id_lifetime()), absl::Minutes(1));
  }
}

TEST_F(ClientTest, LeavesTheCallersRequestIdAlone) {
  request_.set_request_id("mine");
  ASSERT_TRUE(client_->Call(&v1::Holdfast::Stub::Enqueue, request_).ok());
  const std::vector<v1::EnqueueRequest> seen = recorder_.seen();
  ASSERT_EQ(seen.size(), 3u);
  for (const v1::EnqueueRequest& request : seen) {
    EXPECT_EQ(request.request_id(), "mine");
    EXPECT_FALSE(request.has_request_id_lifetime());
    EXPECT_FALSE(request.request_id_in_slot());
  }
}

// A slot would make the server add some of the jobs, and report success.
TEST_F(ClientTest, PutsNoEnqueueOfAllOrNothingIntoASlot) {
  request_.set_per_job_results(false);
  ASSERT_TRUE(client_->Call(&v1::Holdfast::Stub::Enqueue, request_).ok());
  const std::vector<v1::EnqueueRequest> seen = recorder_.seen();
  ASSERT_EQ(seen.size(), 3u);
  EXPECT_EQ(seen[0].request_id().size(), 32u);
  EXPECT_EQ(seen[2].request_id(), seen[0].request_id());
  EXPECT_FALSE(seen[2].request_id_in_slot());
}

// A node of 0.5.0 would take the delayed jobs if none is buried.
TEST_F(ClientTest, KickNamesTheBuriedJobsUnlessItsCallerNamesOthers) {
  v1::KickRequest request;
  request.set_max_jobs(1001);
  client_->Call(&v1::Holdfast::Stub::Kick, request).IgnoreError();
  request.set_from(v1::KICK_FROM_DELAYED);
  client_->Call(&v1::Holdfast::Stub::Kick, request).IgnoreError();
  EXPECT_EQ(recorder_.kicks().at(0).from(), v1::KICK_FROM_BURIED);
  EXPECT_EQ(recorder_.kicks().at(1).from(), v1::KICK_FROM_DELAYED);
}

TEST_F(ClientTest, PutsNoSeriesIntoASlot) {
  request_.set_request_sequence(1);
  ASSERT_TRUE(client_->Call(&v1::Holdfast::Stub::Enqueue, request_).ok());
  EXPECT_FALSE(recorder_.seen().back().request_id_in_slot());
}

// A kick of so many jobs has no request id: the server would refuse it. gRPC's UNAVAILABLE does not
// say whether it was executed, and a second one would kick further jobs.
TEST_F(ClientTest, DoesNotRepeatWhatHasNoIdAndMayHaveBeenDone) {
  v1::KickRequest request;
  request.set_queue("q");
  request.set_max_jobs(1001);
  const auto response = client_->Call(&v1::Holdfast::Stub::Kick, request);
  EXPECT_TRUE(absl::IsUnavailable(response.status())) << response.status();
  ASSERT_EQ(recorder_.kicks().size(), 1u);
  EXPECT_EQ(recorder_.kicks()[0].request_id(), "");
}

TEST_F(ClientTest, RepeatsACallThatFoundADamagedDisk) {
  v1::GetQueueRequest request;
  request.set_name("replicated");
  EXPECT_EQ(client_->Call(&v1::Holdfast::Stub::GetQueue, request).status(), absl::OkStatus());
}

TEST_F(ClientTest, ReportsTheDamageIfNoOtherNodeAnswers) {
  Client client({.endpoint = client_->options().endpoint, .timeout = absl::Seconds(3)});
  const absl::Status status =
      client.Call(&v1::Holdfast::Stub::GetQueue, v1::GetQueueRequest()).status();
  EXPECT_EQ(status.message(), "bad block");
}

TEST_F(ClientTest, HandleKeepsItsLeaseUntilItsFollowUpsAreAccepted) {
  JobHandle job(client_.get(), v1::Job());
  EXPECT_TRUE(
      absl::IsInvalidArgument(job.Settle(Verdict::Done().Then("a", "x", {.group = "\xff"}))));
  EXPECT_EQ(job.Settle(Verdict::Done().Then("a", "x")), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(job.Delete()));
}

class HintingAdmin final : public v1::Admin::Service {
  grpc::Status GetNodeInfo(grpc::ServerContext* context, const v1::GetNodeInfoRequest*,
                           v1::NodeInfo*) override {
    context->AddInitialMetadata("holdfast-leader", "self");
    context->AddInitialMetadata("holdfast-cluster", "c");
    context->AddInitialMetadata("holdfast-shards", "1");
    return grpc::Status::OK;
  }
};

// Holds calls for the queue "slow". Others get the milliseconds to their deadline as a job id.
class DeadlineEcho final : public v1::Holdfast::Service {
  grpc::Status Enqueue(grpc::ServerContext* context, const v1::EnqueueRequest* request,
                       v1::EnqueueResponse* response) override {
    while (request->queue() == "slow" && !context->IsCancelled())
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
    const absl::Duration left = absl::FromChrono(context->deadline()) - absl::Now();
    response->add_results()->set_job_id(static_cast<uint64_t>(absl::ToInt64Milliseconds(left)));
    return grpc::Status::OK;
  }
};

TEST_F(ClientTest, LeaderNeverGetsTheWholeTimeout) {
  HintingAdmin admin;
  DeadlineEcho jobs;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  const auto server = builder.RegisterService(&admin).RegisterService(&jobs).BuildAndStart();
  const std::string address = absl::StrCat("127.0.0.1:", port);
  Client client({.endpoint = address, .timeout = absl::Seconds(3)});
  client.routes()->Learn("q", {.address = address, .cluster = "c", .shards = 1});
  EXPECT_FALSE(client.Enqueue("slow", "x").ok());
  ASSERT_NE(client.routes()->Find("q"), nullptr);
  EXPECT_LT(client.Enqueue("q", "x").value_or(3000), 2500u);
}

TEST_F(ClientTest, ReplacesAConnectionAfterThreeForeignErrorsInARow) {
  Node* const node = client_->nodes()->current();
  const absl::Status foreign = FromGrpc({grpc::UNAVAILABLE, "no healthy upstream"});
  for (const absl::Status& status : {foreign, absl::OkStatus(), foreign, foreign})
    node->Record(status);
  EXPECT_EQ(node->Connection()->channel(), node->channel());
  node->Record(foreign);
  EXPECT_NE(node->Connection()->channel(), node->channel());
  EXPECT_EQ(client_->Enqueue("q", "x").value_or(0), 7u);
}

TEST_F(ClientTest, SaysWhatIsWrongWithItsEndpoint) {
  Client client({.endpoint = "http://127.0.0.1:7400"});
  const auto response = client.Call(&v1::Holdfast::Stub::Enqueue, request_);
  EXPECT_TRUE(absl::IsInvalidArgument(response.status())) << response.status();
  EXPECT_NE(response.status().message().find("write 127.0.0.1:7400"), std::string::npos);
  grpc::ClientContext context;
  v1::EnqueueResponse none;
  EXPECT_FALSE(client.stub()->Enqueue(&context, request_, &none).ok());
}

// Client::Call repeats all of them when an answer is lost.
TEST(Methods, HaveARequestIdOrMayBeRepeated) {
  const std::set<std::string> harmless = {"Touch",
                                          "ReportLeases",
                                          "PauseQueue",
                                          "ResumeQueue",
                                          "UpdateQueue",
                                          "UpdateGroup",
                                          "PutSubscriber",
                                          "DeleteSubscriber",
                                          "CancelBatch",
                                          "UpdateQueueDefaults",  // as they document
                                          "WaitForJob",
                                          "Peek",
                                          "ListJobs",
                                          "ListSteps",
                                          "GetQueue",
                                          "GetQueueDefaults",
                                          "ListGroups",
                                          "GetBatch",
                                          "ListBatches",
                                          "ListQueues",  // reads
                                          "GetCluster",
                                          "AddMember",
                                          "RemoveMember",
                                          "ReplaceMember",
                                          "PromoteMember",
                                          "DemoteMember",
                                          "UpdateMemberAddress",
                                          "RaiseFeatureLevel",
                                          "TransferLeadership"};
  const auto* const pool = v1::EnqueueRequest::descriptor()->file()->pool();
  int methods = 0;
  for (const char* name : {"holdfast.v1.Holdfast", "holdfast.v1.Cluster"}) {
    const auto* const service = pool->FindServiceByName(name);
    ASSERT_NE(service, nullptr) << name;
    for (int i = 0; i < service->method_count(); ++i) {
      const auto* const method = service->method(i);
      if (method->client_streaming()) continue;
      ++methods;
      const bool has_id = method->input_type()->FindFieldByName("request_id") != nullptr;
      EXPECT_NE(has_id, harmless.contains(method->name())) << method->full_name();
    }
  }
  EXPECT_GT(methods, 20);
}

TEST(RequestIdLifetime, IsTwiceTheTimeoutAndHalfAMinute) {
  EXPECT_EQ(RequestIdLifetime(absl::ZeroDuration()), absl::Seconds(30));
  EXPECT_EQ(RequestIdLifetime(absl::Seconds(15)), absl::Seconds(60));
  EXPECT_EQ(RequestIdLifetime(absl::Hours(1)), absl::Minutes(5));
  EXPECT_EQ(RequestIdLifetime(absl::InfiniteDuration()), absl::Minutes(5));
}

}  // namespace
}  // namespace holdfast
