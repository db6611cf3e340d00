#include "server/services/basic/worker_slots.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Step = WorkerSlots::Step;
using Why = EndedLease::Why;

constexpr LeaseRef kLease = {JobId(7), LeaseToken(1)};

MonotonicTime At(int64_t seconds) { return MonotonicTime() + absl::Seconds(seconds); }

// One slot, taken at 0 by a lease of a minute.
WorkerSlots Taken(absl::Duration run_max = {}, absl::Duration lease = absl::Minutes(1)) {
  WorkerSlots slots(1, run_max);
  slots.Take(kLease, {At(0), lease});
  return slots;
}

void Hear(WorkerSlots* slots, Why why, LeaseToken token = kLease.token) {
  slots->Hear({kLease.job, token, Holder(), why}, At(1));
}

TEST(WorkerSlots, LeaseIsExtendedOnceAtItsHalf) {
  WorkerSlots slots = Taken();
  EXPECT_TRUE(slots.TakeDue(At(29)).touches.empty());
  EXPECT_TRUE(slots.TakeDue(At(30)).touches.contains(absl::Seconds(3570)));
  EXPECT_TRUE(slots.TakeDue(At(3000)).touches.empty());
}

TEST(WorkerSlots, FailedTouchIsRepeatedWithTheSameEnd) {
  WorkerSlots slots = Taken();
  slots.TakeDue(At(30));
  EXPECT_EQ(slots.Failed(kLease, Step::kTouch, At(30), At(30)), absl::ZeroDuration());
  EXPECT_TRUE(slots.TakeDue(At(31)).touches.contains(absl::Seconds(3569)));
}

TEST(WorkerSlots, LeaseBeyondAnHourIsTheRunTime) {
  WorkerSlots slots = Taken({}, absl::Hours(2));
  EXPECT_TRUE(slots.TakeDue(At(7200)).touches.empty());
}

TEST(WorkerSlots, LongerLeaseIsCutOnlyAtTheRunTime) {
  WorkerSlots slots = Taken(absl::Seconds(50));
  EXPECT_TRUE(slots.TakeDue(At(49)).touches.empty());
  WorkerSlots ending = slots;
  EXPECT_TRUE(slots.TakeDue(At(50)).touches.contains(absl::Milliseconds(1)));
  ending.ExtendAll(At(49));
  ending.StopLooking();
  EXPECT_TRUE(ending.TakeDue(At(49)).touches.empty());
  EXPECT_EQ(ending.next_due(), MonotonicTime::InfiniteFuture());
}

TEST(WorkerSlots, OnlyASettlementFreesASlot) {
  for (const Why why : {Why::kExpired, Why::kDeleted, Why::kPurged, Why::kCancelling}) {
    WorkerSlots slots = Taken();
    Hear(&slots, why);
    Hear(&slots, Why::kSettled);
    Hear(&slots, Why::kSettledLate, LeaseToken(2));
    slots.Vanished(kLease);
    EXPECT_EQ(slots.free(), 0u);
    EXPECT_EQ(slots.is_stuck(), why == Why::kExpired);
    Hear(&slots, Why::kSettledLate);
    EXPECT_EQ(slots.free(), 1u);
    EXPECT_EQ(slots.ended(), 0u);
  }
}

TEST(WorkerSlots, LastClosesTheSlot) {
  WorkerSlots slots = Taken();
  Hear(&slots, Why::kLast);
  Hear(&slots, Why::kSettled);
  EXPECT_EQ(slots.taken(), 0u);
  EXPECT_EQ(slots.free(), 0u);
}

TEST(WorkerSlots, LostNoticeOfASettlementIsFoundByALook) {
  WorkerSlots slots = Taken();
  ASSERT_EQ(slots.TakeDue(At(30)).looks.size(), 1u);
  slots.Vanished(kLease);
  EXPECT_EQ(slots.free(), 1u);
}

TEST(WorkerSlots, EndedJobIsOverdueAnHourAfterItsRunTime) {
  WorkerSlots slots = Taken();
  Hear(&slots, Why::kPurged);
  EXPECT_EQ(slots.TakeDue(At(7180)).overdue, JobId());
  EXPECT_EQ(slots.TakeDue(At(7200)).overdue, kLease.job);
}

TEST(WorkerSlots, FailuresAddUpUntilTheShardResponds) {
  WorkerSlots slots = Taken();
  slots.Failed(kLease, Step::kLook, At(20), At(25));
  EXPECT_EQ(slots.Failed(kLease, Step::kTouch, At(30), At(32)), absl::Seconds(12));
  slots.Found(kLease);
  EXPECT_EQ(slots.Failed(kLease, Step::kLook, At(40), At(41)), absl::Seconds(1));
}

TEST(WorkerSlots, LapsedLeaseIsResumedOnlyWithinItsRunTime) {
  WorkerSlots slots = Taken(absl::Minutes(5));
  slots.TakeDue(At(30));
  WorkerSlots late = slots;
  slots.Lapsed(kLease, At(100));
  EXPECT_TRUE(slots.TakeDue(At(100)).touches.contains(absl::Seconds(200)));
  WorkerSlots refused = slots;
  slots.Kept(kLease, At(300));
  EXPECT_EQ(slots.ended(), 0u);
  refused.Refused(kLease);
  EXPECT_EQ(refused.ended(), 1u);
  EXPECT_FALSE(refused.is_stuck());
  late.Lapsed(kLease, At(300));
  EXPECT_TRUE(late.TakeDue(At(300)).touches.empty());
  EXPECT_TRUE(late.is_stuck());
}

TEST(WorkerSlots, NamedLeasesTakeSlotsUnlessTheyAreRefused) {
  constexpr LeaseRef kOther = {JobId(8), LeaseToken(1)};
  WorkerSlots slots(1, {});
  slots.Name(kLease, At(0));
  slots.Name(kOther, At(0));
  EXPECT_EQ(slots.free(), 0u);
  EXPECT_EQ(slots.TakeDue(At(0)).named.size(), 2u);
  slots.Kept(kLease, At(100));
  slots.Refused(kOther);
  EXPECT_EQ(slots.taken(), 1u);
  Hear(&slots, Why::kPurged);
  EXPECT_EQ(slots.free(), 1u);
}

TEST(WorkerSlots, EndedCallAdoptsNothingMore) {
  WorkerSlots slots(1, {});
  slots.Name(kLease, At(0));
  slots.TakeDue(At(0));
  slots.ExtendAll(At(1));
  slots.Failed(kLease, Step::kTouch, At(0), At(2));
  EXPECT_EQ(slots.taken(), 0u);
}

TEST(WorkerSlots, ExpectedSettlementAllowsAReserveButNoJob) {
  WorkerSlots slots = Taken();
  slots.ExpectSettlement(kLease);
  slots.ExpectSettlement(kLease);
  EXPECT_EQ(slots.soon_free(), 1u);
  EXPECT_EQ(slots.free(), 0u);
  WorkerSlots failed = slots;
  failed.ExpectNoSettlement();
  EXPECT_EQ(failed.soon_free(), 0u);
  Hear(&slots, Why::kSettled);
  EXPECT_EQ(slots.soon_free(), 1u);
}

TEST(WorkerSlots, JobIsInDoubtUntilItIsSentAndAfterASettlement) {
  WorkerSlots slots = Taken();
  EXPECT_EQ(slots.RunningAt(At(9)).in_doubt.size(), 1u);
  slots.Sent(kLease, At(0));
  EXPECT_EQ(slots.RunningAt(At(0)).arrived.size(), 1u);
  Hear(&slots, Why::kSettled);
  slots.Take(kLease, {At(1), absl::Minutes(1)});
  slots.Sent(kLease, At(1));
  EXPECT_EQ(slots.RunningAt(At(5)).in_doubt.size(), 1u);
  EXPECT_EQ(slots.RunningAt(At(6)).arrived.size(), 1u);
}

}  // namespace
}  // namespace holdfast
