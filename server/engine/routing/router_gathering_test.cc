// What the answers of several shards say together.

#include "server/engine/routing/router_gathering.h"

#include <utility>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

ExecuteResult Part(std::initializer_list<OutcomeCode> items) {
  ExecuteResult part;
  for (const OutcomeCode code : items) part.outcome.items.emplace_back().code = code;
  return part;
}

ExecuteResult Failed(const absl::Status& status) {
  ExecuteResult part;
  part.status = status;
  part.retry_after = absl::Milliseconds(7);
  return part;
}

// Items 0 and 2 are of the first part, 1 of the second.
ExecuteResult Gathered(const ExecuteResult& first, const ExecuteResult& second) {
  ExecuteResult whole;
  int answers = 0;
  Gathering gathering(2, 3, [&](ExecuteResult result) {
    whole = std::move(result);
    ++answers;
  });
  gathering.Add({0, 2}, first);
  EXPECT_EQ(answers, 0);
  gathering.Add({1}, second);
  EXPECT_EQ(answers, 1);
  return whole;
}

OutcomeCode CodeOf(const ExecuteResult& result, size_t item) {
  return result.outcome.items.at(item).code;
}

constexpr OutcomeCode kOk = OutcomeCode::kOk;
constexpr OutcomeCode kGone = OutcomeCode::kJobNotFound;

TEST(Gathering, PutsItemsAndTheirTimesInTheirPlaces) {
  ExecuteResult first = Part({kOk, kGone});
  first.now = LogTime::FromMicros(5);
  ExecuteResult second = Part({kOk});
  second.now = LogTime::FromMicros(6);
  const ExecuteResult whole = Gathered(first, second);
  EXPECT_TRUE(whole.status.ok());
  EXPECT_EQ(CodeOf(whole, 0), kOk);
  EXPECT_EQ(CodeOf(whole, 1), kOk);
  EXPECT_EQ(CodeOf(whole, 2), kGone);
  EXPECT_EQ(whole.TimeOf(1), LogTime::FromMicros(6));
  EXPECT_EQ(whole.TimeOf(2), LogTime::FromMicros(5));
  EXPECT_FALSE(whole.outcome.replayed);
}

// It stayed false.
TEST(Gathering, IsReplayedIfAnyPartIs) {
  ExecuteResult second = Part({kOk});
  second.outcome.replayed = true;
  EXPECT_TRUE(Gathered(Part({kOk, kOk}), second).outcome.replayed);
}

// The items of a refused part were answered as done.
TEST(Gathering, ARefusedPartRefusesItsItems) {
  ExecuteResult refused;
  refused.outcome.code = OutcomeCode::kRequestTableFull;
  const ExecuteResult whole = Gathered(refused, Part({kOk}));
  EXPECT_EQ(CodeOf(whole, 0), OutcomeCode::kRequestTableFull);
  EXPECT_EQ(CodeOf(whole, 1), kOk);
  EXPECT_EQ(CodeOf(whole, 2), OutcomeCode::kRequestTableFull);
}

TEST(Gathering, ARememberedAnswerForOtherItemsIsNoAnswerForThese) {
  ExecuteResult reused = Part({kOk});
  reused.outcome.replayed = true;
  const ExecuteResult whole = Gathered(reused, Part({kOk}));
  EXPECT_EQ(CodeOf(whole, 0), OutcomeCode::kInvalidArgument);
  EXPECT_EQ(CodeOf(whole, 1), kOk);
  EXPECT_EQ(CodeOf(whole, 2), OutcomeCode::kInvalidArgument);
}

// "Certainly not executed" was said of a request of which one shard had done its part.
TEST(Gathering, OnlyWhatWasNotDoneAnywhereIsCertainlyNotDone) {
  const ExecuteResult unavailable = Failed(absl::UnavailableError("no leader"));
  const ExecuteResult busy = Failed(absl::ResourceExhaustedError("busy"));
  const ExecuteResult unknown = Failed(absl::UnknownError("lost"));
  const ExecuteResult done = Part({kOk});
  EXPECT_EQ(Gathered(unavailable, done).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Gathered(Part({kOk, kOk}), busy).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Gathered(unavailable, unknown).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Gathered(unknown, unavailable).status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(Gathered(unavailable, busy).status.code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Gathered(busy, unavailable).retry_after, absl::Milliseconds(7));
}

}  // namespace
}  // namespace holdfast
