#include "tests/cluster/chaos/feature_checkers.h"

#include <cstdint>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {
namespace {

using RuleNames = std::vector<std::string>;

constexpr int64_t kOneSecond = 1'000'000;

RuleNames RulesOf(const std::vector<Violation>& violations) {
  RuleNames rules;
  for (const Violation& violation : violations) rules.push_back(violation.rule);
  return rules;
}

RuleNames BrokenBy(const Observations& seen) {
  return RulesOf(CheckFeatures(seen, {.jobs_per_second = 5, .burst = 2}));
}

TEST(FeatureCheckers, IdsMustRiseOnlyWithinOneStream) {
  Observations seen;
  seen.streamed = {{.stream = 1, .sequence = 3, .job_id = 24},
                   {.stream = 2, .sequence = 2, .job_id = 1},
                   {.stream = 1, .sequence = 1, .job_id = 16}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.streamed.push_back({.stream = 1, .sequence = 2, .job_id = 32});
  EXPECT_EQ(BrokenBy(seen), RuleNames{kStreamOrderRule});
}

TEST(FeatureCheckers, RevokedStreamMayGetOnlyJobsFromBeforeTheDeadline) {
  Observations seen;
  seen.token_streams = {{1, {.token_name = "old"}}, {2, {.token_name = "new"}}};
  seen.revoked_micros["old"] = 10 * kOneSecond;
  seen.received = {{.stream = 1, .job_id = 1, .sent_micros = 16 * kOneSecond},
                   {.stream = 2, .job_id = 2, .sent_micros = 20 * kOneSecond},
                   {.stream = 3, .job_id = 3, .sent_micros = 20 * kOneSecond}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.received[0].sent_micros += 1;
  EXPECT_EQ(BrokenBy(seen), RuleNames{kRevokedStreamRule});
}

TEST(FeatureCheckers, PendingJobsMustFollowTheirTransactions) {
  Observations seen;
  seen.transactions = {
      {.committed = 2, .abandoned = 3, .ready_while_open = {3}, .ready_at_end = {3, 2}}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.transactions[0].ready_while_open = {2, 3};
  seen.transactions[0].ready_at_end = {3};
  seen.transactions[0].delayed_at_end = {1};
  EXPECT_EQ(BrokenBy(seen), RuleNames(3, kTransactionRule));
}

TEST(FeatureCheckers, LossIsBlamedOnRevocationOnlyWithoutAnotherCause) {
  Observations seen;
  seen.token_streams[1] = {.token_name = "old", .ended_unauthenticated = true};
  seen.received = {{.stream = 1, .job_id = 7, .lease_token = 2, .charges = 1},
                   {.stream = 2, .job_id = 7, .lease_token = 3, .charges = 1}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.received[1].charges = 2;
  EXPECT_EQ(BrokenBy(seen), RuleNames{kRevocationChargeRule});
  seen.received[1].lease_token = 4;
  EXPECT_EQ(BrokenBy(seen), RuleNames{}) << "an unseen hand-out may have been lost";
  seen.received[1].lease_token = 3;
  seen.token_streams[1].ended_unauthenticated = false;
  EXPECT_EQ(BrokenBy(seen), RuleNames{}) << "the connection may have broken";
}

TEST(FeatureCheckers, TickMayBeDeliveredTwiceButNotEnqueuedTwice) {
  Observations seen;
  seen.ticks = {{"a", "12:00", 1}, {"a", "12:00", 1}, {"a", "12:01", 2}, {"b", "12:00", 3}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.ticks.push_back({"a", "12:01", 4});
  EXPECT_EQ(BrokenBy(seen), RuleNames{kTickRule});
}

TEST(FeatureCheckers, FullRateAfterBurstPassesAndExtraBurstFails) {
  Observations seen;
  seen.kept.push_back({0, 0});
  for (int64_t i = 0; i < 100; ++i) seen.kept.push_back({i * kOneSecond / 5, i * kOneSecond / 5});
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
  seen.kept.insert(seen.kept.end(), 2, {kOneSecond, kOneSecond});
  EXPECT_EQ(BrokenBy(seen), RuleNames{kRateRule});
}

TEST(FeatureCheckers, LateAnswersThatArriveTogetherDoNotBreakTheRate) {
  Observations seen;
  for (int64_t i = 0; i < 20; ++i) seen.kept.push_back({i * kOneSecond / 5, 4 * kOneSecond});
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
}

TEST(FeatureCheckers, KeyIsFreeOnceItsDeleteWasSent) {
  Observations seen;
  // The answer about the older job arrives last.
  seen.key_sightings = {{"k", 2, 25}, {"k", 2, 20}, {"k", 1, 30}, {"other", 3, 5}};
  EXPECT_EQ(BrokenBy(seen), RuleNames{kUniqueKeyRule});
  seen.delete_sent_micros[1] = 21;
  EXPECT_EQ(BrokenBy(seen), RuleNames{kUniqueKeyRule});
  seen.delete_sent_micros[1] = 19;
  EXPECT_EQ(BrokenBy(seen), RuleNames{});
}

TEST(FeatureCheckers, GiveBackLeavesNoAttemptChargeOrLostKey) {
  Observations seen;
  seen.given_back = {{.job_id = 1},
                     {.job_id = 2, .attempts = 1},
                     {.job_id = 3, .charges = 1},
                     {.job_id = 4, .has_key = false}};
  EXPECT_EQ(BrokenBy(seen), RuleNames(3, kGiveBackRule));
}

TEST(FeatureCheckers, ReservedLeftoversAndExpiredLeasesAreStranded) {
  Observations seen;
  seen.received = {{.job_id = 1, .lease_token = 3}};
  seen.expired_leases["q"] = 0;
  EXPECT_EQ(RulesOf(CheckNoJobPays(seen)), RuleNames{});
  seen.leftovers = {{.queue = "q", .job_id = 2}};
  seen.expired_leases["q"] = 2;
  EXPECT_EQ(RulesOf(CheckNoJobPays(seen)), RuleNames(3, kStrandedRule));
}

TEST(FeatureCheckers, EachChargedOrBuriedJobIsReportedOnce) {
  Observations seen;
  seen.received = {{.job_id = 1, .charges = 1}, {.job_id = 2, .charges = 1}};
  seen.leftovers = {{.queue = "q", .job_id = 2, .is_buried = true, .charges = 2},
                    {.queue = "q", .job_id = 3, .is_buried = true}};
  EXPECT_EQ(RulesOf(CheckNoJobPays(seen)), RuleNames(3, kChargedRule));
}

}  // namespace
}  // namespace holdfast::testing
