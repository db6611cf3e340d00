// Reserve over a real channel: waiting, request ids, and what is left of leases.

#include "server/services/jobs/reserve_call.h"

#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "server/frontend/grpc/grpc_server_fixture.h"

namespace holdfast {
namespace {

// When the leases of FakeEngine's jobs end.
constexpr LogTime kDue = LogTime::FromMicros(1'700'000'060'000'001);
constexpr LogTime Before(int64_t seconds) {
  return LogTime::FromMicros(kDue.micros() - static_cast<uint64_t>(seconds) * 1'000'000);
}

std::string ReasonOfFirstDetail(const grpc::Status& status) {
  google::rpc::Status details;
  google::rpc::ErrorInfo info;
  const bool told = details.ParseFromString(status.error_details()) && details.details_size() > 0 &&
                    details.details(0).UnpackTo(&info);
  return told ? info.reason() : "(none)";
}

class ReserveCallTest : public GrpcServerFixture {
 protected:
  ReserveCallTest() : GrpcServerFixture(GrpcServerOptions().body_bytes_max) {}

  static v1::ReserveRequest Request(const std::string& request_id = "") {
    v1::ReserveRequest request;
    request.add_queues("a");
    request.mutable_wait()->set_seconds(60);
    request.set_request_id(request_id);
    return request;
  }
  static ExecuteResult Granted(LogTime now) {
    ExecuteResult result;
    FakeEngine::AddGrant("a", 5, "x", &result);
    result.now = now;
    return result;
  }
  static ExecuteResult NothingReady() {
    ExecuteResult result;
    result.outcome.code = OutcomeCode::kNothingReady;
    return result;
  }
  // The answer to a reserve that the engine answers so.
  grpc::Status Reserve(const v1::ReserveRequest& request, const ExecuteResult& result) {
    std::thread engine([&] { engine_.AnswerReserve("a", result); });
    grpc::ClientContext context;
    response_.Clear();
    const grpc::Status status = stub_->Reserve(&context, request, &response_);
    engine.join();
    return status;
  }
  // Lets the engine grant a job to a call that is cancelled meanwhile, and waits until the call has
  // ended on both sides.
  void ReserveAndCancel(const v1::ReserveRequest& request, ExecuteResult result) {
    grpc::ClientContext context;
    std::thread canceller([&] {
      engine_.WaitForReserves(1);
      engine_.Hold();
      engine_.AnswerReserve("a", std::move(result));
      context.TryCancel();
    });
    EXPECT_EQ(stub_->Reserve(&context, request, &response_).error_code(),
              grpc::StatusCode::CANCELLED);
    canceller.join();
    // The server learns of it before anything that the client sends afterwards.
    grpc::ClientContext second;
    v1::DeleteRequest invalid;
    v1::DeleteResponse refused;
    EXPECT_FALSE(stub_->Delete(&second, invalid, &refused).ok());
    engine_.Release();
  }

  v1::ReserveResponse response_;
};

// The engine ends waits when it drains, and may do so before the frontend does. Clients were told
// that no job was ready.
TEST_F(ReserveCallTest, AWaitThatEndsEarlyIsUnavailable) {
  const grpc::Status status = Reserve(Request(), NothingReady());
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(ReasonOfFirstDetail(status), "NODE_UNAVAILABLE");
}

TEST_F(ReserveCallTest, AWaitThatIsOverAnswersOkWithoutJobs) {
  v1::ReserveRequest request = Request();
  request.mutable_wait()->set_seconds(0);
  request.mutable_wait()->set_nanos(1000);
  EXPECT_TRUE(Reserve(request, NothingReady()).ok());
  EXPECT_EQ(response_.jobs_size(), 0);
}

TEST_F(ReserveCallTest, TellsWhatIsLeftOfTheLease) {
  ASSERT_TRUE(Reserve(Request(), Granted(Before(42))).ok());
  EXPECT_EQ(response_.jobs(0).lease_remaining().seconds(), 42);
  EXPECT_EQ(response_.jobs(0).lease_remaining().nanos(), 0);
  ASSERT_TRUE(Reserve(Request(), Granted(Before(-3))).ok());
  EXPECT_TRUE(response_.jobs(0).has_lease_remaining());
  EXPECT_EQ(response_.jobs(0).lease_remaining().seconds(), 0) << "never less than nothing";
}

TEST_F(ReserveCallTest, SoDoPeekListJobsAndTouch) {
  engine_.on_query = [](const Query&) {
    ExecuteResult granted = Granted(Before(42));
    QueryResult result;
    result.now = granted.now;
    result.jobs.push_back({granted.outcome.grants[0].job, "a", granted.payloads[0]});
    return result;
  };
  engine_.on_command = [](const DecodedCommand&) {
    ExecuteResult result;
    for (const int64_t seconds : {30, 20}) {  // of shards whose clocks differ
      ItemOutcome item;
      item.state = JobState::kReserved;
      item.due = kDue;
      result.outcome.items.push_back(item);
      result.times.push_back(Before(seconds));
    }
    return result;
  };
  v1::PeekRequest peek;
  peek.set_job_id(5);
  v1::PeekResponse peeked;
  v1::ListJobsRequest list;
  list.set_queue("a");
  list.set_state(v1::JOB_STATE_RESERVED);
  v1::ListJobsResponse listed;
  v1::TouchRequest touch;
  for (const uint64_t id : {5, 6}) {
    touch.add_leases()->set_job_id(id);
    touch.mutable_leases(touch.leases_size() - 1)->set_token(1);
  }
  v1::TouchResponse touched;
  grpc::ClientContext contexts[3];
  ASSERT_TRUE(stub_->Peek(&contexts[0], peek, &peeked).ok());
  ASSERT_TRUE(stub_->ListJobs(&contexts[1], list, &listed).ok());
  ASSERT_TRUE(stub_->Touch(&contexts[2], touch, &touched).ok());
  EXPECT_EQ(peeked.job().lease_remaining().seconds(), 42);
  EXPECT_EQ(listed.jobs(0).lease_remaining().seconds(), 42);
  EXPECT_EQ(touched.results(0).lease_remaining().seconds(), 30);
  EXPECT_EQ(touched.results(1).lease_remaining().seconds(), 20);
}

TEST_F(ReserveCallTest, WorkTellsItToo) {
  grpc::ClientContext context;
  const auto stream = stub_->Work(&context);
  v1::WorkRequest request;
  request.mutable_subscribe()->add_queues("a");
  request.mutable_subscribe()->set_credits(1);
  ASSERT_TRUE(stream->Write(request));
  engine_.AnswerReserve("a", Granted(Before(42)));
  v1::WorkResponse response;
  while (response.jobs_size() == 0) ASSERT_TRUE(stream->Read(&response));
  // The time until the write is taken off.
  EXPECT_GT(response.jobs(0).lease_remaining().seconds(), 30);
  EXPECT_LE(response.jobs(0).lease_remaining().seconds(), 42);
  stream->WritesDone();
  while (stream->Read(&response)) {
  }
  EXPECT_TRUE(stream->Finish().ok());
}

// --- Request ids.

TEST_F(ReserveCallTest, ARequestIdNamesTheSameReserveWhateverTheOrderOfItsQueues) {
  const auto digest = [this](const std::vector<std::string>& queues, const std::string& id) {
    v1::ReserveRequest request;
    for (const std::string& queue : queues) request.add_queues(queue);
    request.set_request_id(id);
    grpc::ClientContext context;
    EXPECT_TRUE(stub_->Reserve(&context, request, &response_).ok());
    const RequestIdentity identity = engine_.reserves().back().request;
    return std::pair(identity.digest_high, identity.digest_low);
  };
  const auto first = digest({"a", "b"}, "1");
  EXPECT_EQ(digest({"b", "a", "b"}, "1"), first);
  EXPECT_NE(digest({"a", "b"}, "2"), first);
  EXPECT_NE(digest({"a", "c"}, "1"), first);
  EXPECT_EQ(digest({"a", "b"}, ""), std::pair(uint64_t{0}, uint64_t{0}));
}

TEST_F(ReserveCallTest, ARepeatSaysSo) {
  ExecuteResult again = Granted(Before(42));
  again.outcome.replayed = true;
  ASSERT_TRUE(Reserve(Request("1"), again).ok());
  EXPECT_TRUE(response_.replayed());
  EXPECT_EQ(response_.jobs_size(), 1);
  ExecuteResult ended = NothingReady();
  ended.outcome.replayed = true;
  ASSERT_TRUE(Reserve(Request("1"), ended).ok()) << "not taken for a node that drains";
  EXPECT_TRUE(response_.replayed());
}

// A repeat may have been given them already: the log decides, by the identity.
TEST_F(ReserveCallTest, JobsOfACancelledCallGoBackUnderTheIdentityOfTheirDelivery) {
  RequestIdentity seen;
  engine_.on_command = [&](const DecodedCommand& decoded) {
    seen = decoded.command.request;
    return ExecuteResult();
  };
  ReserveAndCancel(Request("1"), Granted(Before(42)));
  const auto commands = engine_.WaitForCommands(1);
  ASSERT_TRUE(std::holds_alternative<ReturnUndeliveredCommand>(commands[0]));
  server_->Stop(MonotonicTime::Now() + absl::Seconds(5));
  const RequestIdentity expected = DeliveryOf(engine_.reserves().at(0).request);
  EXPECT_TRUE(expected.has_digest());
  EXPECT_EQ(seen.digest_high, expected.digest_high);
  EXPECT_EQ(seen.digest_low, expected.digest_low);
}

TEST_F(ReserveCallTest, JobsOfACancelledRepeatStayWithTheFirstCall) {
  ExecuteResult again = Granted(Before(42));
  again.outcome.replayed = true;
  ReserveAndCancel(Request("1"), again);
  server_->Stop(MonotonicTime::Now() + absl::Seconds(5));
  EXPECT_TRUE(engine_.undelivered().empty());
}

TEST_F(ReserveCallTest, GiveBackNeedsARequestIdAndDoesNotWait) {
  v1::ReserveRequest request = Request("1");
  request.set_give_back(true);
  {
    grpc::ClientContext context;
    EXPECT_TRUE(stub_->Reserve(&context, request, &response_).ok());
  }
  EXPECT_TRUE(engine_.reserves().at(0).give_back);
  EXPECT_EQ(engine_.reserves().at(0).wait, absl::ZeroDuration());
  request.clear_request_id();
  grpc::ClientContext context;
  const grpc::Status status = stub_->Reserve(&context, request, &response_);
  EXPECT_EQ(ReasonOfFirstDetail(status), "INVALID_FIELD");
  EXPECT_EQ(status.error_message(), "give_back: requires a request_id.");
}

}  // namespace
}  // namespace holdfast
