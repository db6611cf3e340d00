// The orders of events that a real node does not produce on request.

#include "client/runs.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class RunsTest : public ::testing::Test {
 protected:
  // The token is also the hand-out time, in seconds.
  void Add(uint64_t id, uint64_t token = 1) {
    v1::Job job;
    job.set_queue("q");
    job.set_group("g");
    job.mutable_lease()->set_job_id(id);
    job.mutable_lease()->set_token(token);
    job.mutable_lease_expire_time()->set_seconds(static_cast<int64_t>(token + id));
    job.mutable_lease_remaining()->set_seconds(static_cast<int64_t>(id));
    runs_.Add(job, now_);
  }
  void Respond(const absl::StatusOr<bool>& has_runs) {
    ASSERT_EQ(runs_.TakeQuestions(now_), std::vector<std::string>{"q"});
    EXPECT_TRUE(runs_.TakeQuestions(now_).empty());
    runs_.Learn("q", has_runs, now_);
  }
  // "+1": job 1 starts. "-2": job 2 goes back.
  std::string Decided() {
    const Runs::Decisions decisions = runs_.TakeDecisions();
    std::string text;
    for (const LeaseKey lease : decisions.start) absl::StrAppend(&text, "+", lease.job);
    for (const LeaseKey lease : decisions.give_back) absl::StrAppend(&text, "-", lease.job);
    return text;
  }

  Runs runs_;
  MonotonicTime now_ = MonotonicTime::Now();
};

TEST_F(RunsTest, LatePartOfABrokenRunGoesBackButTheRetryStarts) {
  Add(1);
  Add(2);
  Respond(true);
  EXPECT_EQ(Decided(), "+1");
  Add(1, 2);
  runs_.Break({1, 1}, now_);
  Add(3);
  EXPECT_EQ(Decided(), "+1-2-3");
  EXPECT_EQ(runs_.followers(), 0U);
}

TEST_F(RunsTest, FailureBeforeTheOptionIsKnownReturnsNothingInAPlainQueue) {
  Add(1);
  Add(2);
  runs_.Break({1, 1}, now_);
  EXPECT_EQ(Decided(), "+1");
  Respond(false);
  EXPECT_EQ(Decided(), "+2");
}

TEST_F(RunsTest, OrderIsKeptUntilTheOptionCanBeRead) {
  for (uint64_t id = 1; id <= 4; ++id) Add(id);
  Respond(absl::UnavailableError("no leader"));
  runs_.Pass({1, 1});
  EXPECT_EQ(Decided(), "+1+2");
  EXPECT_EQ(runs_.followers(), 0U);
  now_ = now_ + absl::Seconds(1);
  Respond(false);
  EXPECT_EQ(Decided(), "+3+4");
}

TEST_F(RunsTest, OptionThatIsTurnedOnCountsAfterASecond) {
  Add(1);
  Add(2);
  Respond(false);
  Add(3);
  EXPECT_EQ(Decided(), "+1+2+3");
  now_ = now_ + absl::Seconds(1);
  Add(4, 2);
  Add(5, 2);
  Respond(true);
  EXPECT_EQ(Decided(), "+4");
  EXPECT_TRUE(runs_.HasFollower({4, 2}));
}

}  // namespace
}  // namespace holdfast
