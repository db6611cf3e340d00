#include "tests/cluster/chaos/travel_checkers.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {
namespace {

using TravelRules = std::set<std::string>;

// Starts with a correct run: a chain, a letter, a moved job and a batch of two.
class TravelCheckers : public ::testing::Test {
 protected:
  TravelCheckers() {
    history_.started_micros = {{"chain/1", 10}, {"letter/1", 10}, {"moved/1", 10}};
    for (int step = 0; step < kLastChainStep; ++step) {
      history_.steps[{"chain/1", step}] = {{static_cast<uint64_t>(step) + 1}, {{20, true}}};
    }
    history_.steps[{"letter/1", 0}].job_ids = {20, 21};
    history_.steps[{"member/a", 0}] = {{30}, {{40, true}}};
    history_.steps[{"member/b", 0}] = {{31}, {{50, true}}};
    history_.steps[{"end/b", 0}] = {{32}, {{70, true}}};
    const MemberCounts counts = {.total = 2, .done = 1, .failed = 1};
    batch() = {.members = {"member/a", "member/b"},
               .planned = counts,
               .last_call_micros = 30,
               .is_certain = true,
               .follow_ups = {{60, counts}}};
    census_.batches["b"] = {true, counts};
    census_.jobs = {{{"chain/1", kLastChainStep}, 9},
                    {{"letter/1"}, 22},
                    {{"moved/1"}, 40},
                    {{"end/b", 1}, 33}};
  }

  BatchStory& batch() { return history_.batches["b"]; }
  StepStory& second_step() { return history_.steps[{"chain/1", 1}]; }
  static TravelRules RulesOf(const std::vector<Violation>& violations) {
    TravelRules rules;
    for (const Violation& violation : violations) rules.insert(violation.rule);
    return rules;
  }
  TravelRules Broken() const { return RulesOf(CheckFinishedTravels(history_, census_)); }

  TravelHistory history_;
  TravelCensus census_;
};

TEST_F(TravelCheckers, UnknownOutcomesAndRefusedLeasesAreLegal) {
  EXPECT_EQ(Broken(), TravelRules());
  second_step().endings = {{20, false, true}, {21}, {22}};
  history_.started_micros["chain/2"] = INT64_MAX;
  history_.started_micros["moved/1"] = INT64_MAX;
  history_.batches["abandoned"].members = {"member/c"};
  EXPECT_EQ(Broken(), TravelRules());
}

TEST_F(TravelCheckers, StepWithTwoIdsIsFound) {
  second_step().job_ids.insert(99);
  EXPECT_EQ(Broken(), TravelRules{kStepOnceRule});
}

TEST_F(TravelCheckers, StepMustBeCompletedExactlyOnce) {
  second_step().endings = {{20, true}, {21, true}};
  EXPECT_EQ(Broken(), TravelRules{kStepOnceRule});
  second_step().endings = {{20, false, true}};
  EXPECT_EQ(Broken(), TravelRules{kStepOnceRule});
  second_step().endings = {{20, true, true}};
  EXPECT_EQ(Broken(), TravelRules{kCompleteRepeatRule});
}

TEST_F(TravelCheckers, StuckChainIsFound) {
  census_.jobs[0] = {{"chain/1", 1}, 2};
  EXPECT_EQ(Broken(), TravelRules{kStepOnceRule});
}

TEST_F(TravelCheckers, LostOrDoubledJobOfEachKindIsFound) {
  const std::vector<TravelCensus::Job> all = census_.jobs;
  for (const TravelCensus::Job& job : all) {
    const TravelRules rules = {job.step.name == "end/b" ? kFollowUpOnceRule : kOnePlaceRule};
    census_.jobs = all;
    census_.jobs.push_back(job);
    EXPECT_EQ(Broken(), rules) << job.step.name;
    std::erase_if(census_.jobs, [&](const TravelCensus::Job& one) { return one.id == job.id; });
    EXPECT_EQ(Broken(), rules) << job.step.name;
  }
}

TEST_F(TravelCheckers, BuriedLetterAndInventedJobAreFound) {
  census_.jobs[1].is_buried = true;
  EXPECT_EQ(Broken(), TravelRules{kOnePlaceRule});
  census_.jobs[1].is_buried = false;
  census_.jobs.push_back({{"moved/2"}, 50});
  EXPECT_EQ(Broken(), TravelRules{kOnePlaceRule});
}

TEST_F(TravelCheckers, FollowUpBeforeTheCloseOrAMemberIsEarly) {
  batch().last_call_micros = 61;
  EXPECT_EQ(Broken(), TravelRules{kFollowUpEarlyRule});
  batch().last_call_micros = 30;
  history_.steps[{"member/b", 0}].endings = {{50, false, true}, {61, true}};
  EXPECT_EQ(Broken(), TravelRules{kFollowUpEarlyRule});
}

TEST_F(TravelCheckers, MissingFollowUpAndFalseSuccessAreFound) {
  census_.jobs.push_back({{"success/b"}, 50});
  EXPECT_EQ(Broken(), TravelRules{kFollowUpOnceRule});
  census_.jobs.pop_back();
  batch().follow_ups.clear();
  EXPECT_EQ(Broken(), TravelRules{kFollowUpOnceRule});
}

TEST_F(TravelCheckers, CancelExcusesOnlyMembersThatWereNotSettled) {
  batch().follow_ups[0].counts = {.total = 2, .done = 1, .cancelled = 1};
  EXPECT_EQ(Broken(), TravelRules{kBatchCountsRule});
  batch().is_cancelled = true;
  EXPECT_EQ(Broken(), TravelRules{kBatchCountsRule});
  history_.steps.erase({"member/b", 0});
  EXPECT_EQ(Broken(), TravelRules());
}

TEST_F(TravelCheckers, BackupMayLackOnlyLaterJobs) {
  census_.jobs.erase(census_.jobs.begin());
  EXPECT_EQ(RulesOf(CheckTravelPlaces(history_, census_, 5)), TravelRules());
  EXPECT_EQ(RulesOf(CheckTravelPlaces(history_, census_, 15)), TravelRules{kOnePlaceRule});
}

TEST_F(TravelCheckers, RunningBatchInABackupHasItsMembersAndNoFollowUp) {
  census_.batches["b"] = {false, {.total = 2, .done = 1}};
  EXPECT_EQ(RulesOf(CheckTravelPlaces(history_, census_, 15)),
            (TravelRules{kFollowUpOnceRule, kBatchCountsRule}));
  census_.jobs.back() = {{"member/b"}, 31, "q", "b"};
  EXPECT_EQ(RulesOf(CheckTravelPlaces(history_, census_, 15)), TravelRules());
}

}  // namespace
}  // namespace holdfast::testing
