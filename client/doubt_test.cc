#include "client/doubt.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/testing/free_address.h"
#include "client/client.h"
#include "client/testing/fake_admin.h"
#include "google/rpc/error_details.pb.h"
#include "grpcpp/grpcpp.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Its default retry delay exceeds the client's timeout, so it ends a call.
grpc::Status LastingRejection(grpc::StatusCode code, const std::string& reason,
                              int retry_after_s = 3600) {
  google::rpc::ErrorInfo info;
  info.set_reason(reason);
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_seconds(retry_after_s);
  google::rpc::Status details;
  details.add_details()->PackFrom(info);
  details.add_details()->PackFrom(retry);
  return {code, "no", details.SerializeAsString()};
}

grpc::Status BrokenConnection() { return {grpc::UNAVAILABLE, "Socket closed"}; }

// Fails one call with each error of its script. Later calls succeed.
class FailingInTurn final : public v1::Holdfast::Service {
 public:
  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest*,
                       v1::EnqueueResponse*) override {
    return Next();
  }
  grpc::Status PauseQueue(grpc::ServerContext*, const v1::PauseQueueRequest*,
                          v1::PauseQueueResponse*) override {
    return Next();
  }
  grpc::Status GetQueue(grpc::ServerContext*, const v1::GetQueueRequest*, v1::Queue*) override {
    return Next();
  }
  grpc::Status Reserve(grpc::ServerContext*, const v1::ReserveRequest* request,
                       v1::ReserveResponse*) override {
    if (!request->give_back()) return Next();
    return grpc::Status::OK;
  }

  void Script(std::vector<grpc::Status> errors) {
    const absl::MutexLock lock(&mutex_);
    errors_ = std::move(errors);
    calls_ = 0;
  }

 private:
  grpc::Status Next() {
    const absl::MutexLock lock(&mutex_);
    return calls_ < errors_.size() ? errors_[calls_++] : grpc::Status::OK;
  }

  absl::Mutex mutex_;
  std::vector<grpc::Status> errors_ ABSL_GUARDED_BY(mutex_);
  size_t calls_ ABSL_GUARDED_BY(mutex_) = 0;
};

class DoubtTest : public ::testing::Test {
 protected:
  DoubtTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    server_ = builder.RegisterService(&node_).RegisterService(&admin_).BuildAndStart();
    client_ = std::make_unique<Client>(
        Client::Options{.endpoint = absl::StrCat("127.0.0.1:", port), .timeout = absl::Minutes(2)});
  }

  absl::Status EnqueueAfter(std::vector<grpc::Status> errors) {
    node_.Script(std::move(errors));
    return client_->EnqueueMany("q", {"a", "b"}).front().status();
  }

  FailingInTurn node_;
  FakeAdmin admin_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<Client> client_;
};

// The error said that nothing was done, although the first attempt had stored the jobs.
TEST_F(DoubtTest, AnEarlyRejectionAfterALostResponseLeavesTheOutcomeUnknown) {
  const std::vector<std::pair<grpc::StatusCode, std::string>> rejections = {
      {grpc::RESOURCE_EXHAUSTED, "IDENTITY_LIMIT"},
      {grpc::RESOURCE_EXHAUSTED, "DISK_FULL"},
      {grpc::RESOURCE_EXHAUSTED, "QUEUE_FULL_JOBS"},
      {grpc::UNAVAILABLE, "NODE_UNAVAILABLE"},
      {grpc::UNAUTHENTICATED, "NOT_AUTHENTICATED"},
      {grpc::PERMISSION_DENIED, "NOT_PERMITTED"},
      {grpc::FAILED_PRECONDITION, "FEATURE_LEVEL_TOO_LOW"}};
  for (const auto& [code, reason] : rejections) {
    const grpc::Status rejection = LastingRejection(code, reason);
    const absl::Status status = EnqueueAfter({BrokenConnection(), rejection});
    EXPECT_TRUE(absl::IsUnknown(status) && !NothingWasDone(status)) << status;
    EXPECT_EQ(DetailsOf(status).reason, "OUTCOME_UNKNOWN");
    EXPECT_TRUE(absl::StrContains(status.message(), reason)) << status;
    EXPECT_EQ(DetailsOf(EnqueueAfter({rejection})).reason, reason);
  }
}

TEST_F(DoubtTest, AFullQueueIsNotRetried) {
  const absl::Status status =
      EnqueueAfter({LastingRejection(grpc::RESOURCE_EXHAUSTED, "QUEUE_FULL_BYTES", 1)});
  EXPECT_TRUE(IsQueueFull(status) && NothingWasDone(status)) << status;
}

TEST_F(DoubtTest, ARememberedRejectionHoldsForAllAttempts) {
  const absl::Status status = EnqueueAfter(
      {BrokenConnection(), LastingRejection(grpc::FAILED_PRECONDITION, "BATCH_CLOSED")});
  EXPECT_EQ(DetailsOf(status).reason, "BATCH_CLOSED");
}

TEST_F(DoubtTest, OnlyCallsThatChangeSomethingAreInDoubt) {
  const std::vector<grpc::Status> errors = {
      BrokenConnection(), LastingRejection(grpc::UNAUTHENTICATED, "NOT_AUTHENTICATED")};
  node_.Script(errors);
  EXPECT_TRUE(absl::IsUnknown(
      client_->Call(&v1::Holdfast::Stub::PauseQueue, v1::PauseQueueRequest()).status()));
  node_.Script(errors);
  EXPECT_TRUE(absl::IsUnknown(client_->Reserve("q").status()));
  node_.Script(errors);
  EXPECT_TRUE(absl::IsUnauthenticated(client_->GetQueue("q").status()));
}

TEST_F(DoubtTest, ARefusedConnectionLeavesNoDoubt) {
  node_.Script({LastingRejection(grpc::UNAUTHENTICATED, "NOT_AUTHENTICATED")});
  Client client({.endpoint = absl::StrCat(FreeAddress(), ",", client_->options().endpoint),
                 .timeout = absl::Minutes(2)});
  const absl::Status status = client.Enqueue("q", "x").status();
  EXPECT_TRUE(absl::IsUnauthenticated(status)) << status;
}

}  // namespace
}  // namespace holdfast
