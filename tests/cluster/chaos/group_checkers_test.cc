#include "tests/cluster/chaos/group_checkers.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {
namespace {

using GroupRuleNames = std::vector<std::string>;
using enum LeaseEnding;

// A lease that was certainly valid from `begin` until the worker ended it at `end`.
GroupHandOut HeldFor(uint64_t token, int64_t begin, int64_t end, LeaseEnding ending) {
  return {token, begin, end, ending, end};
}

GroupRuleNames BrokenInGroup(const JobsOfGroup& jobs) {
  GroupRuleNames rules;
  for (const Violation& found : CheckOrderedGroups({{"q/a", jobs}})) rules.push_back(found.rule);
  return rules;
}

TEST(GroupCheckers, RetriesBeforeTheNextJobAreInOrder) {
  JobsOfGroup jobs;
  jobs[1] = {HeldFor(1, 10, 20, kFailed), HeldFor(2, 30, 40, kDropped),
             HeldFor(4, 50, 60, kDeleted)};
  jobs[2] = {HeldFor(1, 60, 70, kDeleted)};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames());
}

TEST(GroupCheckers, DifferentGroupsRunInParallel) {
  GroupHistory history;
  history["q/a"][1] = {HeldFor(1, 20, 40, kDeleted)};
  history["q/b"][2] = {HeldFor(1, 10, 30, kDeleted)};
  EXPECT_TRUE(CheckOrderedGroups(history).empty());
}

// With kDeleted, the outcome was unknown, and the second hand-out shows that nothing was done.
TEST(GroupCheckers, NoJobMayPassOneThatComesBack) {
  for (const LeaseEnding ending : {kFailed, kDropped, kDeleted, kDeleteRefused}) {
    JobsOfGroup jobs;
    jobs[1] = {HeldFor(2, 50, 60, kDeleted), HeldFor(1, 10, 20, ending)};
    jobs[2] = {HeldFor(1, 30, 40, kDeleted)};
    EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupOrderRule}));
  }
}

TEST(GroupCheckers, EachJobThatPassesIsReported) {
  JobsOfGroup jobs;
  jobs[1] = {HeldFor(1, 50, 60, kDeleted)};
  jobs[2] = {HeldFor(1, 10, 20, kDeleted)};
  jobs[3] = {HeldFor(1, 30, 40, kDeleted)};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupOrderRule, kGroupOrderRule}));
}

TEST(GroupCheckers, OnlyADeleteFinishesAJob) {
  JobsOfGroup jobs;
  jobs[1] = {};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupFinishRule}));
  jobs[2] = {HeldFor(1, 30, 40, kDeleted)};
  for (const LeaseEnding ending : {kFailed, kDropped, kDeleteRefused}) {
    jobs[1] = {HeldFor(1, 10, 20, ending)};
    EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupFinishRule, kGroupOrderRule}));
  }
}

TEST(GroupCheckers, LeasesOfOneGroupMustNotOverlap) {
  JobsOfGroup jobs;
  jobs[1] = {HeldFor(1, 10, 90, kDropped), HeldFor(2, 20, 30, kDeleted)};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupLeaseRule}));
  jobs[2] = {HeldFor(1, 40, 50, kDeleted)};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames({kGroupLeaseRule, kGroupLeaseRule}));
}

TEST(GroupCheckers, LateAnswerWithAnExpiredLeaseBreaksNoRule) {
  JobsOfGroup jobs;
  jobs[1] = {HeldFor(2, 30, 40, kDeleted), {1, 55, 20, kDeleted, 58}};
  jobs[2] = {HeldFor(1, 50, 60, kDeleted)};
  EXPECT_EQ(BrokenInGroup(jobs), GroupRuleNames());
}

}  // namespace
}  // namespace holdfast::testing
