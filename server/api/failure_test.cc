#include "server/api/failure.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "proto/google/rpc/error_details.pb.h"
#include "proto/google/rpc/status.pb.h"
#include "server/api/message_enqueue.h"

namespace holdfast {
namespace {

// The details of the kind, or nullopt.
template <class Detail>
std::optional<Detail> Find(const grpc::Status& status) {
  google::rpc::Status all;
  EXPECT_TRUE(all.ParseFromString(status.error_details()));
  EXPECT_EQ(all.code(), static_cast<int>(status.error_code()));
  EXPECT_EQ(all.message(), status.error_message());
  Detail detail;
  for (const auto& any : all.details()) {
    if (any.UnpackTo(&detail)) return detail;
  }
  return std::nullopt;
}

std::string ReasonOf(const grpc::Status& status) {
  const auto info = Find<google::rpc::ErrorInfo>(status);
  EXPECT_TRUE(info.has_value() && info->domain() == "holdfast");
  return info.has_value() ? info->reason() : "";
}

TEST(Failure, AStatusKeepsItsCodeAndMessageAndTellsItsReason) {
  const grpc::Status refused = FailureOf(absl::FailedPreconditionError("it is up")).ToGrpc();
  EXPECT_EQ(refused.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_EQ(refused.error_message(), "it is up");
  EXPECT_EQ(ReasonOf(refused), "CLUSTER_CHANGE_REFUSED");
  EXPECT_FALSE(Find<google::rpc::RetryInfo>(refused).has_value());
  const grpc::Status changed = FailureOf(absl::AbortedError("again and again")).ToGrpc();
  EXPECT_EQ(changed.error_code(), grpc::StatusCode::ABORTED);
  EXPECT_EQ(ReasonOf(changed), "CLUSTER_CHANGED");
}

TEST(Failure, WhereWaitingHelpsItTellsForHowLong) {
  const grpc::Status status = FailureOf(absl::UnavailableError("starting")).ToGrpc();
  EXPECT_EQ(ReasonOf(status), "NODE_UNAVAILABLE");
  EXPECT_GT(Find<google::rpc::RetryInfo>(status)->retry_delay().nanos(), 0);
  const grpc::Status told =
      FailureOf(absl::ResourceExhaustedError("full"), absl::Milliseconds(1500)).ToGrpc();
  EXPECT_EQ(Find<google::rpc::RetryInfo>(told)->retry_delay().seconds(), 1);
  EXPECT_EQ(Find<google::rpc::RetryInfo>(told)->retry_delay().nanos(), 500'000'000);
}

TEST(Failure, TooManyIdempotencyKeysNameTheCauseAndTheWayOn) {
  const grpc::Status status = TooManyIdempotencyKeys("mail", LogDuration::Seconds(86'400)).ToGrpc();
  EXPECT_EQ(ReasonOf(status), "REQUEST_TABLE_FULL");
  for (const char* part : {"Idempotency-Key for queue mail", "dedup window of 24h", "dedup_key"}) {
    EXPECT_NE(status.error_message().find(part), std::string::npos) << status.error_message();
  }
}

TEST(Failure, AFieldIsNamed) {
  const grpc::Status status =
      FailureOf(FieldError{.field = "shards", .description = "9 is out of [0, 4)"}).ToGrpc();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_EQ(status.error_message(), "shards: 9 is out of [0, 4).");
  EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
  const auto bad = Find<google::rpc::BadRequest>(status);
  ASSERT_TRUE(bad.has_value());
  EXPECT_EQ(bad->field_violations(0).field(), "shards");
}

TEST(Failure, WithoutAMessageItIsTheSentenceOfTheTable) {
  const grpc::Status status = FailureOf(OutcomeCode::kQueueNotFound).ToGrpc();
  EXPECT_EQ(status.error_message(), AnswerFor(OutcomeCode::kQueueNotFound).sentence);
}

TEST(Failure, AFullQueueTellsWhenToTryAgain) {
  for (const OutcomeCode code : {OutcomeCode::kQueueFullJobs, OutcomeCode::kQueueFullBytes}) {
    const auto retry = Find<google::rpc::RetryInfo>(FailureOf(code).ToGrpc());
    ASSERT_TRUE(retry.has_value()) << static_cast<int>(code);
    EXPECT_EQ(retry->retry_delay().seconds(), 1);
  }
  EXPECT_FALSE(
      Find<google::rpc::RetryInfo>(FailureOf(OutcomeCode::kLeaseInvalid).ToGrpc()).has_value());
}

TEST(Failure, AnOutcomeThatIsNoErrorMakesAnInternalOne) {
  EXPECT_EQ(ReasonOf(FailureOf(OutcomeCode::kPartial).ToGrpc()), "INTERNAL_ERROR");
}

ExecuteResult ResultOf(std::vector<OutcomeCode> items, bool replayed) {
  ExecuteResult result;
  result.outcome.replayed = replayed;
  for (const OutcomeCode code : items) result.outcome.items.emplace_back().code = code;
  if (!items.empty()) result.outcome.code = items.front();
  return result;
}

TEST(WholeFailure, ItemsThatMatchAreToldOneByOne) {
  EXPECT_FALSE(WholeFailure(ResultOf({}, false), 0).has_value());
  EXPECT_FALSE(WholeFailure(ResultOf({OutcomeCode::kJobNotFound}, false), 1).has_value());
  EXPECT_FALSE(WholeFailure(ResultOf({OutcomeCode::kOk, OutcomeCode::kOk}, true), 2).has_value());
}

// It ended the node once.
TEST(WholeFailure, RequestIdReusedForAnotherNumberOfItemsIsRefused) {
  const OutcomeCode ok = OutcomeCode::kOk;
  const OutcomeCode full = OutcomeCode::kQueueFullJobs;
  const std::vector<std::vector<OutcomeCode>> remembered = {
      {ok, ok, ok}, {full, full, full}, {ok, full, full}, {ok}};
  for (const std::vector<OutcomeCode>& items : remembered) {
    for (const size_t asked : {size_t{0}, size_t{2}, size_t{1000}}) {
      const auto failure = WholeFailure(ResultOf(items, true), asked);
      ASSERT_TRUE(failure.has_value());
      const grpc::Status status = failure->ToGrpc();
      EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
      EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
      EXPECT_EQ(Find<google::rpc::BadRequest>(status)->field_violations(0).field(), "request_id");
      EXPECT_FALSE(Find<google::rpc::RetryInfo>(status).has_value());
    }
  }
  EXPECT_EQ(WholeFailure(ResultOf({ok, ok, ok}, true), 2)->ToGrpc().error_message(),
            "request_id: was used before, for a request with 3 items, but this one has 2; nothing "
            "was done. Use a new request_id for each new request.");
}

// A call whose jobs are in several shards: the id was used in one of them for other jobs.
TEST(ItemFailure, AReusedRequestIdIsNamed) {
  const ExecuteResult part = ResultOf({OutcomeCode::kOk, OutcomeCode::kInvalidArgument}, true);
  const grpc::Status status = ItemFailure(part.outcome, part.outcome.items[1]).ToGrpc();
  EXPECT_EQ(ReasonOf(status), "INVALID_FIELD");
  EXPECT_EQ(Find<google::rpc::BadRequest>(status)->field_violations(0).field(), "request_id");
}

TEST(WholeFailure, ItemsThatDoNotMatchWithoutARequestIdAreADefect) {
  const auto failure = WholeFailure(ResultOf({OutcomeCode::kOk}, false), 2);
  ASSERT_TRUE(failure.has_value());
  EXPECT_EQ(ReasonOf(failure->ToGrpc()), "INTERNAL_ERROR");
}

TEST(Failure, AReplayedErrorSaysSo) {
  const auto replayed = [](const Failure& failure) {
    const auto info = Find<google::rpc::ErrorInfo>(failure.ToGrpc());
    return info->metadata().contains("replayed") && info->metadata().at("replayed") == "true";
  };
  ExecuteResult whole;
  whole.outcome.code = OutcomeCode::kTooManyQueues;
  EXPECT_FALSE(replayed(*WholeFailure(whole, 3)));
  whole.outcome.replayed = true;
  EXPECT_TRUE(replayed(*WholeFailure(whole, 3)));
  const ExecuteResult again = ResultOf({OutcomeCode::kQueueFullJobs}, true);
  EXPECT_TRUE(replayed(ItemFailure(again.outcome, again.outcome.items[0])));
  const ExecuteResult first = ResultOf({OutcomeCode::kQueueFullJobs}, false);
  EXPECT_FALSE(replayed(ItemFailure(first.outcome, first.outcome.items[0])));
}

}  // namespace
}  // namespace holdfast
