#include "server/services/jobs/push_budget.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr uint32_t kCreditsMax = 10'000;

Job Leased(uint64_t id, uint64_t token, int64_t lease_seconds = 60) {
  Job job;
  job.id = JobId(id);
  job.token = LeaseToken(token);
  job.current_lease = LogDuration::Seconds(lease_seconds);
  return job;
}

LeaseRef LeaseOf(uint64_t id, uint64_t token) { return {JobId(id), LeaseToken(token)}; }

TEST(PushBudget, EachJobUsesACreditForGood) {
  PushBudget budget = PushBudget::OfCredits(5);
  budget.Reserve(5);
  EXPECT_EQ(budget.free(), 0u);
  budget.Reserved(5, 2);
  EXPECT_EQ(budget.free(), 3u);
  budget.Hold(Leased(1, 1), MonotonicTime());
  budget.Hold(Leased(2, 1), MonotonicTime());
  EXPECT_EQ(budget.held(), 2);
  budget.LetGo(LeaseOf(1, 1));
  EXPECT_EQ(budget.held(), 1);
  EXPECT_EQ(budget.free(), 3u);
}

TEST(PushBudget, CreditsAreCutToTheirBoundWithThoseThatAreOut) {
  PushBudget budget = PushBudget::OfCredits(1000);
  budget.Reserve(1000);
  budget.AddCredits(kCreditsMax);
  EXPECT_EQ(budget.free(), kCreditsMax - 1000);
  budget.Reserved(1000, 0);
  EXPECT_EQ(budget.free(), kCreditsMax);
  budget.AddCredits(1);
  EXPECT_EQ(budget.free(), kCreditsMax);
}

TEST(PushBudget, AJobThatIsLetGoMakesRoomForAnother) {
  PushBudget budget = PushBudget::OfHeldJobs(3);
  EXPECT_EQ(budget.free(), 3u);
  budget.Reserve(2);
  EXPECT_EQ(budget.free(), 1u);
  budget.Reserved(2, 2);
  budget.Hold(Leased(1, 1), MonotonicTime());
  budget.Hold(Leased(2, 1), MonotonicTime());
  EXPECT_EQ(budget.free(), 1u);
  budget.LetGo(LeaseOf(1, 1));
  EXPECT_EQ(budget.free(), 2u);
}

// The engine and the result of the settlement both tell of the same end.
TEST(PushBudget, AnEndThatIsToldTwiceCountsOnce) {
  PushBudget budget = PushBudget::OfHeldJobs(2);
  budget.Hold(Leased(1, 1), MonotonicTime());
  budget.Hold(Leased(2, 1), MonotonicTime());
  budget.LetGo(LeaseOf(1, 1));
  budget.LetGo(LeaseOf(1, 1));
  EXPECT_EQ(budget.held(), 1);
  // Even if the job came back in between.
  budget.Hold(Leased(1, 2), MonotonicTime());
  budget.LetGo(LeaseOf(1, 1));
  EXPECT_EQ(budget.held(), 2);
  EXPECT_EQ(budget.free(), 0u);
}

TEST(PushBudget, ALeaseThatOutlivedItsLengthIsDoubtfulUntilItIsRenewedOrLetGo) {
  PushBudget budget = PushBudget::OfHeldJobs(10);
  const MonotonicTime start;
  budget.Hold(Leased(1, 1, 10), start);
  budget.Hold(Leased(2, 1, 20), start);
  const MonotonicTime after_first = start + absl::Seconds(10) + PushBudget::kPatience;
  EXPECT_TRUE(budget.Doubtful(10, after_first - absl::Microseconds(1)).empty());
  const LeaseRefs doubtful = budget.Doubtful(10, after_first);
  ASSERT_EQ(doubtful.size(), 1u);
  EXPECT_EQ(doubtful[0].job, JobId(1));
  budget.Renew(LeaseOf(1, 1), absl::Seconds(30), after_first);
  EXPECT_TRUE(budget.Doubtful(10, after_first).empty());
  const MonotonicTime later = after_first + absl::Minutes(1);
  EXPECT_EQ(budget.Doubtful(10, later).size(), 2u);
  EXPECT_EQ(budget.Doubtful(1, later).size(), 1u);
  budget.LetGo(LeaseOf(1, 1));
  budget.LetGo(LeaseOf(2, 1));
  EXPECT_TRUE(budget.Doubtful(10, later).empty());
  EXPECT_EQ(budget.free(), 10u);
}

TEST(PushBudget, NothingIsFreeOnceItStops) {
  PushBudget credits = PushBudget::OfCredits(5);
  credits.Reserve(2);
  credits.Stop();
  credits.Reserved(2, 0);
  credits.AddCredits(7);
  EXPECT_EQ(credits.free(), 0u);
  PushBudget held = PushBudget::OfHeldJobs(5);
  held.Stop();
  EXPECT_EQ(held.free(), 0u);
}

// Otherwise a stopping node would end the stream while its worker still has a job.
TEST(PushBudget, LateDeleteOfAnExpiredJobCountsOnce) {
  PushBudget budget = PushBudget::OfCredits(2);
  Job late, running;
  late.id = JobId(1);
  running.id = JobId(2);
  budget.Hold(late, MonotonicTime());
  budget.Hold(running, MonotonicTime());
  budget.Expired({late.id, late.token});
  budget.Settled(late.id);
  EXPECT_EQ(budget.held(), 1);
  budget.Expired({running.id, running.token});
  budget.Hold(running, MonotonicTime());
  budget.Settled(running.id);
  EXPECT_EQ(budget.held(), 0);
}

}  // namespace
}  // namespace holdfast
