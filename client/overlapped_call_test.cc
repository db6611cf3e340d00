// Calls of a client whose first node holds them.

#include "client/overlapped_call.h"

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/testing/fake_admin.h"
#include "google/rpc/error_details.pb.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Lets a function decide each Enqueue, Delete and Touch, and keeps their request ids.
class DecidingNode final : public v1::Holdfast::Service {
 public:
  using Decide = std::function<grpc::Status(grpc::ServerContext*)>;

  explicit DecidingNode(Decide decide) : decide_(std::move(decide)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    server_ = builder.RegisterService(this).RegisterService(&admin_).BuildAndStart();
  }

  grpc::Status Enqueue(grpc::ServerContext* context, const v1::EnqueueRequest* request,
                       v1::EnqueueResponse* response) override {
    response->add_results()->set_job_id(port());
    return Take(request->request_id(), context);
  }
  grpc::Status Delete(grpc::ServerContext* context, const v1::DeleteRequest* request,
                      v1::DeleteResponse* response) override {
    response->add_results();
    return Take(request->request_id(), context);
  }
  grpc::Status Touch(grpc::ServerContext* context, const v1::TouchRequest*,
                     v1::TouchResponse*) override {
    return Take("", context);
  }

  uint64_t port() const { return static_cast<uint64_t>(port_); }
  std::string endpoint() const { return absl::StrCat("127.0.0.1:", port_); }
  std::vector<std::string> ids() const {
    const absl::MutexLock lock(&mutex_);
    return ids_;
  }

 private:
  grpc::Status Take(const std::string& id, grpc::ServerContext* context) {
    {
      const absl::MutexLock lock(&mutex_);
      ids_.push_back(id);
    }
    return decide_(context);
  }

  const Decide decide_;
  mutable absl::Mutex mutex_;
  std::vector<std::string> ids_ ABSL_GUARDED_BY(mutex_);
  int port_ = 0;
  FakeAdmin admin_;
  std::unique_ptr<grpc::Server> server_;
};

grpc::Status HoldUntilCancelled(grpc::ServerContext* context) {
  while (!context->IsCancelled()) {
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
  }
  return grpc::Status::CANCELLED;
}

grpc::Status AcceptAtOnce(grpc::ServerContext*) { return grpc::Status::OK; }

grpc::Status ErrorOfNode(grpc::StatusCode code, const std::string& reason) {
  google::rpc::ErrorInfo info;
  info.set_reason(reason);
  google::rpc::Status details;
  details.add_details()->PackFrom(info);
  return {code, reason, details.SerializeAsString()};
}

Client::Options OptionsOfPair(const DecidingNode& first, const DecidingNode& second) {
  return {.endpoint = first.endpoint() + "," + second.endpoint(), .timeout = absl::Minutes(1)};
}

TEST(OverlappedCall, ACopyWithTheSameIdWinsAndTheOriginalIsCancelled) {
  absl::Notification cancelled;
  const DecidingNode silent([&](grpc::ServerContext* context) {
    grpc::Status status = HoldUntilCancelled(context);
    cancelled.Notify();
    return status;
  });
  const DecidingNode next(AcceptAtOnce);
  Client client(OptionsOfPair(silent, next));
  EXPECT_EQ(client.Enqueue("q", "x").value_or(0), next.port());
  ASSERT_TRUE(cancelled.WaitForNotificationWithTimeout(absl::Seconds(30)));
  EXPECT_EQ(silent.ids(), next.ids());
  EXPECT_EQ(client.nodes()->current()->endpoint(), next.endpoint());
}

TEST(OverlappedCall, ASettlementPassesTwoSilentNodes) {
  const DecidingNode first(HoldUntilCancelled);
  const DecidingNode second(HoldUntilCancelled);
  const DecidingNode third(AcceptAtOnce);
  Client::Options options = OptionsOfPair(first, second);
  options.endpoint += "," + third.endpoint();
  Client client(options);
  EXPECT_EQ(client.Call(&v1::Holdfast::Stub::Delete, v1::DeleteRequest()).status(),
            absl::OkStatus());
}

TEST(OverlappedCall, TemporaryErrorsOfCopiesDoNotEndTheOriginal) {
  absl::Notification failed_twice;
  std::atomic<int> failures = 0;
  const DecidingNode slow([&](grpc::ServerContext*) {
    EXPECT_TRUE(failed_twice.WaitForNotificationWithTimeout(absl::Seconds(30)));
    return grpc::Status::OK;
  });
  const DecidingNode failing([&](grpc::ServerContext*) {
    if (++failures == 2) failed_twice.Notify();
    return ErrorOfNode(grpc::UNAVAILABLE, "NODE_UNAVAILABLE");
  });
  Client client(OptionsOfPair(slow, failing));
  EXPECT_EQ(client.Enqueue("q", "x").value_or(0), slow.port());
  EXPECT_EQ(slow.ids().size(), 1u);
  EXPECT_EQ(client.nodes()->current()->endpoint(), slow.endpoint());
}

// The first node is a follower that loses its leader, and the copy has gone to that leader.
TEST(OverlappedCall, ASilentCopyDoesNotHoldUpTheRetryOfTheOriginal) {
  absl::Notification copied;
  std::atomic<int> calls = 0;
  const DecidingNode follower([&](grpc::ServerContext*) {
    if (++calls > 1) return grpc::Status::OK;
    EXPECT_TRUE(copied.WaitForNotificationWithTimeout(absl::Seconds(30)));
    return ErrorOfNode(grpc::UNKNOWN, "OUTCOME_UNKNOWN");
  });
  const DecidingNode frozen([&](grpc::ServerContext* context) {
    copied.Notify();
    return HoldUntilCancelled(context);
  });
  Client client(OptionsOfPair(follower, frozen));
  EXPECT_EQ(client.Enqueue("q", "x").value_or(0), follower.port());
}

TEST(OverlappedCall, ARejectionBesideAnOpenCopyLeavesTheOutcomeUnknown) {
  const DecidingNode silent(HoldUntilCancelled);
  const DecidingNode rejecting(
      [](grpc::ServerContext*) { return ErrorOfNode(grpc::PERMISSION_DENIED, "NOT_PERMITTED"); });
  Client client(OptionsOfPair(silent, rejecting));
  EXPECT_EQ(DetailsOf(client.Enqueue("q", "x").status()).reason, "OUTCOME_UNKNOWN");
}

TEST(OverlappedCall, ALargeRequestGetsNoCopy) {
  const DecidingNode silent(HoldUntilCancelled);
  const DecidingNode next(AcceptAtOnce);
  Client::Options options = OptionsOfPair(silent, next);
  options.timeout = absl::Seconds(2);
  Client client(options);
  EXPECT_FALSE(client.Enqueue("q", std::string(size_t{1} << 20, 'x')).ok());
  EXPECT_TRUE(next.ids().empty());
}

TEST(OverlappedCall, ProgressGetsNoCopy) {
  const DecidingNode silent(HoldUntilCancelled);
  const DecidingNode next(AcceptAtOnce);
  Client::Options options = OptionsOfPair(silent, next);
  options.timeout = absl::Seconds(2);
  Client client(options);
  v1::TouchRequest request;
  request.mutable_progress()->set_text("half");
  EXPECT_FALSE(client.Call(&v1::Holdfast::Stub::Touch, request).ok());
  EXPECT_TRUE(next.ids().empty());
}

}  // namespace
}  // namespace holdfast
