#include "tests/cluster/chaos/takeover_checkers.h"

#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace holdfast::testing {
namespace {

// Call 2 has adopted the first hand-out, and yet gets the job again.
class TakeoverCheckers : public ::testing::Test {
 protected:
  std::string BrokenRules() const {
    std::string rules;
    for (const Violation& found : CheckTakeovers("7", {second_, first_})) rules += found.rule;
    return rules;
  }

  BasicHandOut first_ = {.token = 1, .attempt = 1, .call = 1, .adopting_call = 2};
  BasicHandOut second_ = {
      .token = 2, .attempt = 2, .call = 2, .arrival = MonotonicTime() + absl::Seconds(5)};
};

TEST_F(TakeoverCheckers, AdoptedJobIsNotHandedOutAgain) {
  EXPECT_EQ(BrokenRules(), kBasicNamedLeaseRule);
}

TEST_F(TakeoverCheckers, LeaseMayEndBeforeItsAdoption) {
  first_.adopting_call = 0;
  EXPECT_EQ(BrokenRules(), "");
  first_.adopting_call = 3;
  EXPECT_EQ(BrokenRules(), "");
  first_.adopting_call = 2;
  second_.token = 3;
  EXPECT_EQ(BrokenRules(), "");
}

TEST_F(TakeoverCheckers, AdoptedLeaseMayFail) {
  first_.settlement_begin = MonotonicTime() + absl::Seconds(4);
  EXPECT_EQ(BrokenRules(), "");
}

TEST_F(TakeoverCheckers, AdoptedLeaseMayRunOut) {
  second_.arrival = MonotonicTime() + absl::Seconds(30);
  EXPECT_EQ(BrokenRules(), "");
}

TEST_F(TakeoverCheckers, JobThatArrivedKeepsItsAttempt) {
  first_.adopting_call = 0;
  second_.attempt = 1;
  EXPECT_EQ(BrokenRules(), kBasicNamedLeaseRule);
}

TEST_F(TakeoverCheckers, OnlyTheLatestLeaseFinishesAJob) {
  first_.adopting_call = 0;
  second_.has_finished_job = true;
  EXPECT_EQ(BrokenRules(), "");
  std::swap(first_.has_finished_job, second_.has_finished_job);
  EXPECT_EQ(BrokenRules(), kBasicOneLeaseRule);
}

TEST_F(TakeoverCheckers, TokenIsNotUsedAgain) {
  second_.token = 1;
  EXPECT_EQ(BrokenRules(), kBasicOneLeaseRule);
}

}  // namespace
}  // namespace holdfast::testing
